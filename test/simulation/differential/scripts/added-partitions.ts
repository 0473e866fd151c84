// With `fromBeginning: false`, a partition that is younger than its group is read from its first record, and no other.
import { rebalanceEvents } from '../../driver/events'
import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

/** Each of the first partitions has this many records from before the group's start. */
const older = 10
const setupOf = (setup?: Setup): Setup => ({ brokers: 3, partitions: 4, records: older, ...setup })

/** Resolves outside the pod's process, so that the script's timers survive a kill of that process. */
async function startPod(sim: Testbed, run: (service: Service) => RunOptions = () => ({}), options?: ServiceOptions) {
  const service = sim.service({ fromBeginning: false, ...options }, rebalanceEvents)
  let hasStarted = false
  void sim.spawn(service, run(service), service.name).then(() => (hasStarted = true))
  await sim.until(() => hasStarted)
  return service
}

const stop = ({ process, consumer }: Service) => new Promise(done => process.run(() => done(consumer.disconnect())))

/** Adds partitions, each with five records. */
function grow(sim: Testbed, to: number) {
  const from = sim.cluster.topics.get(topic)!.length
  sim.createTopic(topic, to)
  for (const id of range(to - from, from)) sim.send(id, 5)
}

/** Expects every record of the partitions from `size` on, and none of the older records of the others. */
function expectAdded(sim: Testbed, size = 4) {
  const added = sim.handled.filter(({ partition }) => partition >= size)
  const due = sim.cluster.topics
    .get(topic)!
    .slice(size)
    .reduce((sum, { end }) => sum + end, 0)
  sim.check('skipped', due - new Set(added.map(({ partition, offset }) => `${partition}@${offset}`)).size, 0)
  sim.check('older', sim.handled.filter(({ partition, offset }) => partition < size && offset < older).length, 0)
}

const commitsByHand =
  (metadata?: string) =>
  (service: Service): RunOptions => ({
    autoCommit: false,
    eachMessage: ({ partition, message }) => {
      const offset = String(Number(message.offset) + 1)
      return service.consumer.commitOffsets([{ topic, partition, offset, ...(metadata && { metadata }) }])
    },
  })

/** Only partition 3 ever gets a record. All pods stop, the topic grows, and new pods start. */
const allAreDown =
  (pods: number, setup?: Setup, run?: (service: Service) => RunOptions): Script =>
  async testbed => {
    const sim = testbed(setupOf({ difference: 'no skipped records', ...setup }))
    const startAll = () => Promise.all(range(pods).map(i => sleep(300 * i).then(() => startPod(sim, run))))
    const first = await startAll()
    await sleep(20_000).then(() => sim.send(3))
    await sleep(10_000).then(() => Promise.all(first.map(stop)))
    grow(sim, 14)
    await sleep(3_600_000).then(startAll)
    await sleep(30_000)
    expectAdded(sim)
  }

/** The next pod never reads the added partitions, but overwrites the commits of all others before it is killed. */
const evidenceIsOverwritten: Script = async testbed => {
  const sim = testbed(setupOf())
  const first = await startPod(sim)
  await sleep(10_000).then(() => stop(first))
  grow(sim, 6)
  for (const id of range(4)) sim.send(id)
  const pausesAdded = (service: Service) => {
    service.on('GROUP_JOIN', () => service.consumer.pause([{ topic, partitions: [4, 5] }]))
    return {}
  }
  const second = await startPod(sim, pausesAdded)
  await sleep(10_000).then(() => sim.kill(second))
  sim.expect({ committed: [11, 11, 11, 11, -1, -1] })
  grow(sim, 8)
  await startPod(sim)
  await sleep(60_000)
  expectAdded(sim)
}

/** Stock kafkajs has committed only partition 0. The others are quiet and have no commit. */
const comesFromStock =
  (pods: number): Script =>
  async testbed => {
    const sim = testbed(setupOf({ partitions: 12 }))
    const { assigner } = sim
    sim.assigner = 'stock'
    let old = await Promise.all(range(pods).map(() => startPod(sim)))
    sim.assigner = assigner
    await sleep(10_000).then(() => sim.send(0))
    await sleep(10_000)
    for (const _ of range(2)) {
      const next = []
      for (const each of old) {
        next.push(await startPod(sim))
        await sleep(1000).then(() => stop(each))
      }
      old = next
    }
    await sleep(20_000).then(() => Promise.all(old.map(stop)))
    grow(sim, 14)
    await startPod(sim)
    await sleep(20_000)
    expectAdded(sim, 12)
  }

/** A load of 3 s comes between the member's two lookups of the committed offsets, and responses omit partitions. */
const commitsAreHardToRead: Script = async testbed => {
  const sim = testbed(setupOf())
  const first = await startPod(sim)
  await sleep(10_000).then(() => stop(first))
  grow(sim, 6)
  sim.group.offsets.incompleteUntil = sim.now + 10_000
  const assignor = { onPartitionsAssigned: () => sleep(3000) }
  await Promise.all(range(3).map(() => startPod(sim, undefined, { assignor })))
  await sleep(60_000)
  expectAdded(sim)
}

/** A pod that has started after the growth gets the added partition, and the leader does not know its topic. */
const leaderReadsAnotherTopic: Script = async testbed => {
  const sim = testbed(setupOf({ partitions: 1 }))
  sim.createTopic('payments', 1)
  for (const name of ['payments', topic, topic]) {
    if (sim.services.length === 2) await sleep(10_000).then(() => grow(sim, 2))
    const service = sim.service({ fromBeginning: false })
    await service.consumer.connect()
    await service.consumer.subscribe({ topics: [name] })
    await service.run()
  }
  await sleep(20_000)
  expectAdded(sim, 1)
}

/** A new group's topic grows between `subscribe()` and `run()`. Later pods find a commit only for partition 0. */
const growsBeforeRun: Script = async testbed => {
  const sim = testbed(setupOf({ initialDelay: 3000 }))
  const first = range(3).map(() => sim.service({ fromBeginning: false }, rebalanceEvents))
  await Promise.all(first.map(service => service.subscribe()))
  grow(sim, 8)
  await sleep(10_000)
  await Promise.all(first.map(service => service.run(commitsByHand()(service))))
  await sleep(10_000).then(() => sim.send(0))
  await sleep(10_000).then(() => Promise.all(first.map(({ consumer }) => consumer.disconnect())))
  await startPod(sim)
  await sleep(20_000)
  sim.expect({ offsets: [older] })
}

/** While a new group starts, a broker that is neither its coordinator nor its seed has yet to learn of a growth. */
const brokerLags: Script = async testbed => {
  const sim = testbed(setupOf({ initialDelay: 3000 }))
  const broker = sim.cluster.brokers.find(({ id }) => id !== 1 && id !== sim.cluster.coordinator)!
  const { image } = broker
  grow(sim, 8)
  const current = await sleep(1000).then(() => broker.image)
  broker.image = image
  const client = { brokers: [`${sim.cluster.broker(1).host}:${sim.cluster.broker(1).port}`] }
  const starting = Promise.all(range(6).map(() => startPod(sim, commitsByHand(), { client })))
  await sleep(15_000).then(() => (broker.image = current))
  const first = await starting
  await sleep(10_000)
  for (const id of range(4)) sim.send(id)
  await sleep(10_000).then(() => Promise.all(first.map(stop)))
  await startPod(sim)
  await sleep(20_000)
  sim.expect({ offsets: range(4).fill(older) })
}

/** The topic grows just after a new group's first round, while `onPartitionsAssigned` runs. */
const growsDuringFirstLoad: Script = async testbed => {
  const sim = testbed(setupOf())
  void sleep(1000).then(() => grow(sim, 6))
  await startPod(sim, undefined, { assignor: { onPartitionsAssigned: () => sleep(3000) }, metadataMaxAge: 30_000 })
  await sleep(60_000)
  expectAdded(sim)
}

const keepsOwnMetadata: Script = async testbed => {
  const sim = testbed(setupOf({ partitions: 1 }))
  await startPod(sim, commitsByHand('mine'))
  await sleep(1000).then(() => sim.send(0))
  await sleep(20_000)
  sim.check('metadata', sim.group.offsets.metadataOf(`${topic}-0`), 'mine')
}

const brokerAllowsNoMetadata: Script = async testbed => {
  const sim = testbed(setupOf({ partitions: 2 }))
  sim.group.offsets.maxMetadataBytes = 0
  await startPod(sim)
  await sleep(1000).then(() => sim.fill(1))
  await sleep(20_000)
  sim.expect({ committed: [11, 11], crashes: 0 })
}

const scripts: Scripts = {
  'the only pod is down meanwhile': allAreDown(1),
  'ten pods are down meanwhile': allAreDown(10),
  'three eager pods are down meanwhile': allAreDown(3, { assigner: 'sticky' }),
  'three pods that commit by hand are down meanwhile': allAreDown(3, {}, commitsByHand()),
  'the leader reads another topic': withoutStock(leaderReadsAnotherTopic),
  'later commits do not hide it': withoutStock(evidenceIsOverwritten),
  'the commits are hard to read': withoutStock(commitsAreHardToRead),
  'three pods come from stock kafkajs, and get no older records': withoutStock(comesFromStock(3)),
  'ten pods come from stock kafkajs, and get no older records': withoutStock(comesFromStock(10)),
  'one that comes between subscribe() and run() is older than the group': growsBeforeRun,
  'one that a lagging broker lacks is older than the group': withoutStock(brokerLags),
  'one that comes during the first load is younger than the group': withoutStock(growsDuringFirstLoad),
  "a service's commit metadata stay its own": keepsOwnMetadata,
  'commits succeed on a broker that allows no metadata': brokerAllowsNoMetadata,
}

export default Object.fromEntries(Object.entries(scripts).map(([name, script]) => [`added partition: ${name}`, script]))
