// The plain assigner beside stock kafkajs, with default options, while partitions move to other brokers. kafkajs then
// joins again from within a fetch. docs/maintainers/plans-only.md says when that starts a rebalance.
import type { PartitionAssigner } from 'kafkajs'
import type { AssignorOptions, RebalanceReport } from '../../../../src'
import type { ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { atMost, range, sleep } from '../helpers'
import { costOf, grow, type Maintenance, moveAtOnce, moveOneByOne } from '../maintenance'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const plain = { assignor: { plansOnly: true } }
const cluster: Setup = {
  brokers: 3,
  partitions: 6,
  assigner: 'sticky',
  breaks: { repeatedWithoutCause: "kafkajs' loop repeats records when it joins from within a fetch" },
}

const costsAsWithStock =
  (pods: number, maintenance: Maintenance): Script =>
  async testbed => {
    const sim = testbed({ ...cluster, partitions: 3 * pods, initialDelay: 3000 })
    await Promise.all(range(pods).map(() => sim.start({}, plain)))
    const { rebalances, meanWaitMs } = await costOf(sim, maintenance)
    sim.check('rebalances', rebalances, atMost(1.5, 2))
    sim.check('mean wait', meanWaitMs, atMost(1.5, 200))
    sim.expect({ unhandled: 0, duplicates: atMost(1.5, 10) })
  }

const deploy: Maintenance = async sim => {
  for (const old of [...sim.services]) {
    await sim.start({}, plain)
    await sleep(5000)
    await old.consumer.disconnect()
  }
}

const moveInDeploy: Maintenance = sim => Promise.all([deploy(sim), moveOneByOne(sim)])

/** Starts a leader and a follower, with traffic. */
async function startPair(sim: Testbed, options: ServiceOptions = plain, ofFollower = options) {
  await sim.start({}, options)
  const follower = await sim.start({}, ofFollower)
  const end = sim.stream(200)
  await sleep(10_000)
  const { generation } = sim.group
  return {
    follower,
    rebalances: () => sim.group.generation - generation,
    /** Moves some of the follower's partitions, and gives the group time to settle. */
    move(count = 1) {
      for (const id of follower.assigned.slice(0, count)) sim.reassign(sim.partition(id))
      sim.cluster.publish(0)
      return sleep(20_000)
    },
    async expectAllHandled() {
      end()
      await sleep(30_000)
      sim.expect({ unhandled: 0, crashes: 0 })
    },
  }
}

const keepsGeneration =
  (options: ServiceOptions): Script =>
  async testbed => {
    const sim = testbed(cluster)
    const { follower, move, rebalances, expectAllHandled } = await startPair(sim, options)
    const since = sim.now
    await move()
    await move(3)
    sim.check('joins of the follower', follower.emitted('GROUP_JOIN', since).length, joins => joins >= 2)
    sim.check('rebalances', rebalances(), 0)
    await expectAllHandled()
  }

/** Without traffic, no commit fails while the coordinator loads. Failing commits crash stock kafkajs too. */
const coordinatorLoads =
  (syncError: number, broker: number): Script =>
  async testbed => {
    const sim = testbed(cluster)
    sim.group.syncErrorWhileLoading = syncError
    const { move, expectAllHandled } = await startPair(sim)
    await expectAllHandled()
    sim.cluster.moveCoordinator(broker, 16_000)
    await move()
    sim.fill(5)
    await expectAllHandled()
  }

/** The coordinator answers nothing from the first request with which the follower joins again. */
const coordinatorFreezes: Script = async testbed => {
  const sim = testbed(cluster)
  const { follower, move, expectAllHandled } = await startPair(sim)
  await expectAllHandled()
  void move()
  await new Promise(resolve => follower.atNext('FindCoordinator', resolve))
  follower.onRequest = (api, link) => /Group|Heartbeat/.test(api) && (link.respond = () => {})
  await sleep(100)
  const ms = await sim.time(follower.consumer.disconnect(), 300_000)
  sim.check('disconnect() has waited for a timeout', ms > 30_000, true)
  // The simulation checks kafkajs' timeouts once a second.
  sim.check('disconnect()', ms, atMost(1, 1000))
}

const scaleOut: Script = async testbed => {
  // With one broker, kafkajs has one fetcher, and so logs one refused heartbeat for each member and rebalance.
  const sim = testbed({ ...cluster, brokers: 1 })
  for (const _ of range(5)) await sim.start({}, plain).then(() => sleep(10_000))
  const lines = sim.services.flatMap(({ lines }) => lines).filter(({ label }) => label === 'ERROR')
  sim.check('errors', lines.length, atMost(1))
}

const reportsOnlyRebalances: Script = async testbed => {
  const sim = testbed(cluster)
  const [calls, measured, reports]: [string[], string[], RebalanceReport[]] = [[], [], []]
  const measure = (name: string) => () => void measured.push(name)
  const assignor: AssignorOptions = {
    plansOnly: true,
    onPartitionsAssigned: () => calls.push('assigned'),
    onPartitionsRevoked: () => sleep(200).then(() => calls.push('revoked')),
    onPartitionsLost: () => calls.push('lost'),
    onRebalance: report => reports.push(report),
    stormWatch: { rebalances: 2, moves: 2 },
    metrics: {
      rebalanced: measure('rebalanced'),
      stormed: measure('stormed'),
      ended: measure('ended'),
      callbackFailed: measure('callbackFailed'),
    },
  }
  const { follower, move } = await startPair(sim, plain, { assignor })
  const { length } = follower.lines
  for (const count of [1, 1, 3, 3]) await move(count)
  sim.check('reports', reports.length, 1)
  sim.check('metrics', [...measured], ['rebalanced'])
  sim.check('lines of the package', follower.lines.slice(length).filter(({ event }) => event).length, 0)
  sim.check('callbacks are paired', /^assigned(,revoked,assigned){4,}$/.test(calls.join()), true)

  await sim.start({}, plain)
  await sleep(10_000)
  sim.check('moved next', sim.services[0]!.lines.findLast(({ event }) => event === 'rebalance')!.moved, 2)
}

const userDataChanges: Script = async testbed => {
  const sim = testbed(cluster)
  const { MemberMetadata } = sim.modules.kafkajs.AssignerProtocol
  let userData = Buffer.from('before')
  const wrap =
    (create: PartitionAssigner): PartitionAssigner =>
    config => {
      const assigner = create(config)
      const { name, version } = assigner
      if (name === 'Foreign')
        assigner.protocol = ({ topics }) => ({ name, metadata: MemberMetadata.encode({ version, topics, userData }) })
      return assigner
    }
  const { move, rebalances } = await startPair(sim, { ...plain, alsoLists: ['foreign'], wrap })
  const counts = [await move().then(rebalances)]
  userData = Buffer.from('after')
  counts.push(await move().then(rebalances), await move().then(rebalances))
  sim.check('rebalances', counts, [0, 1, 1])
}

const loneSyncIsRefused =
  (error: number): Script =>
  async testbed => {
    const sim = testbed(cluster)
    const { refusals } = sim.cluster
    const { follower, move, expectAllHandled } = await startPair(sim, { ...plain, retry: { retries: 0 } })
    refusals.sync = error
    follower.atNext('JoinGroup', () => (refusals.sync = 0))
    await move()
    sim.check('has joined', refusals.sync === 0, true)
    await expectAllHandled()
  }

const loneSyncIsEmpty: Script = async testbed => {
  const sim = testbed(cluster)
  const { move, expectAllHandled } = await startPair(sim)
  for (const member of sim.group.all) member.assignment = Buffer.alloc(0)
  await move()
  await expectAllHandled()
}

/** A pod joins, and the follower meets a former leader before a heartbeat has told it of that rebalance. */
const movesInRebalance: Script = async testbed => {
  const sim = testbed(cluster)
  const { follower, move, rebalances, expectAllHandled } = await startPair(sim)
  await expectAllHandled()
  await new Promise(resolve => follower.on('HEARTBEAT', resolve))
  const before = follower.assigned
  void sim.start({}, plain)
  await sim.until(() => sim.group.state === 'preparing')
  await move()
  sim.check('refused SyncGroup', follower.hasLogged(/Response SyncGroup/), true)
  sim.check('kept', follower.assigned, before.slice(0, 2))
  sim.check('rebalances', rebalances(), 1)
  sim.fill(5)
  await expectAllHandled()
}

const followersTopicGrows: Script = async testbed => {
  const sim = testbed(cluster)
  await sim.start({}, plain)
  sim.createTopic('payments', 2)
  const follower = await sim.start({}, { ...plain, metadataMaxAge: 10_000 })
  await sleep(10_000)
  sim.createTopic('payments', 4)
  await sleep(40_000)
  sim.check('payments', follower.emitted('GROUP_JOIN').at(-1)!.memberAssignment.payments, range(4))
}

const scripts: Scripts = {
  '4 pods rebalance as rarely as with stock while partitions move one by one': costsAsWithStock(4, moveOneByOne),
  '12 pods rebalance as rarely as with stock while partitions move one by one': costsAsWithStock(12, moveOneByOne),
  '12 pods rebalance as rarely as with stock if all partitions move at once': costsAsWithStock(12, moveAtOnce),
  '12 pods rebalance as rarely as with stock in a deploy': costsAsWithStock(12, deploy),
  '12 pods rebalance as rarely as with stock in a deploy while partitions move': costsAsWithStock(12, moveInDeploy),
  '12 pods that have started together rebalance as rarely as with stock if the topic grows': costsAsWithStock(12, grow),
  "a follower's partitions move without a rebalance": keepsGeneration(plain),
  "a follower's partitions move without a rebalance under the emergency switch": keepsGeneration({ plansOnly: true }),
  "a follower's partitions move without a rebalance in a fallback": keepsGeneration({ alsoLists: ['foreign'] }),
  'nobody crashes if a new coordinator of Kafka 3 loads for 16 s': coordinatorLoads(errors.rebalanceInProgress, 2),
  'nobody crashes if a new coordinator of Kafka 4 loads for 16 s': coordinatorLoads(errors.loadInProgress, 2),
  'nobody crashes if the same coordinator loads for 16 s': coordinatorLoads(errors.rebalanceInProgress, 1),
  'disconnect() takes no longer than with stock if the coordinator freezes': coordinatorFreezes,
  'a scale-out logs no more errors than with stock': scaleOut,
  'only rebalances are reported, and the callbacks stay paired': withoutStock(reportsOnlyRebalances),
  "the group rebalances if a custom assigner's userData has changed": userDataChanges,
  'a follower joins if a SyncGroup without a JoinGroup gets no partitions': withoutStock(loneSyncIsEmpty),
  'a follower whose partition moves during a rebalance keeps its share': withoutStock(movesInRebalance),
  'new partitions of a topic that the leader does not read get an owner': withoutStock(followersTopicGrows),
}
const { rebalanceInProgress, illegalGeneration, unknownMemberId } = errors
for (const [name, code] of Object.entries({ rebalanceInProgress, illegalGeneration, unknownMemberId, unknown: -1 }))
  scripts[`a follower joins if a SyncGroup without a JoinGroup gets the error ${name}`] = loneSyncIsRefused(code)

export default Object.fromEntries(Object.entries(scripts).map(([name, script]) => [`reassignments: ${name}`, script]))
