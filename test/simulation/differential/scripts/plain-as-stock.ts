// The bare stickyAssignor() in situations where its claims could make it do worse than stock kafkajs.
import type { Batch } from 'kafkajs'
import type { AssignorOptions } from '../../../../src'
import type { Assigner, RunOptions, Service } from '../../driver/service'
import { atMost, range, sleep, topic } from '../helpers'
import { costOf, grow } from '../maintenance'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

const bare = { defaultLoop: true }
const repeats = "kafkajs' loop repeats records when it joins from within a fetch"
const cluster: Setup = { brokers: 3, assigner: 'sticky', initialDelay: 3000, breaks: { repeatedWithoutCause: repeats } }
const next = (batch: Batch) => ({
  topics: [{ topic, partitions: [{ partition: batch.partition, offset: `${Number(batch.lastOffset()) + 1}` }] }],
})

/** While all pods pause, the topic comes back on other brokers, with more records than before. */
const recreatedInPause =
  (pods: number): Script =>
  async testbed => {
    const why = 'kafkajs keeps the positions of a recreated topic until it joins'
    const breaks = { ...cluster.breaks, skipped: why, lost: why }
    const sim = testbed({ ...cluster, partitions: 2 * pods, records: 20, breaks })
    await Promise.all(range(pods).map(() => sim.start({}, bare)))
    await sleep(15_000)
    for (const pod of sim.services) pod.consumer.pause([{ topic }])
    await sleep(6000)
    const leaders = sim.cluster.partitions.map(({ leader }) => leader)
    sim.recorder.topicDeleted(topic)
    sim.cluster.deleteTopic(topic)
    await sleep(2500)
    sim.cluster.grow(topic, leaders.length)
    sim.recorder.topicCreated(topic)
    for (const each of sim.cluster.partitions) sim.reassign(Object.assign(each, { leader: leaders[each.id]! }))
    sim.handled.length = 0
    sim.fill(30)
    await sleep(3000)
    for (const pod of sim.services) pod.consumer.resume([{ topic }])
    await sleep(60_000)
    // Whether one partition's commit comes before the join is chance, with stock kafkajs too.
    sim.expect({ unhandled: atMost(1, 40) })
  }

/** An unclean election cuts off records after the last commit, and the log grows past the paused pod's position. */
const truncatedInPause: Script = async testbed => {
  const sim = testbed(cluster)
  sim.fill(5, { batches: 4 })
  sim.commit(0, 10)
  const pod = await sim.start({ autoCommit: false }, bare)
  await sleep(10_000)
  pod.consumer.pause([{ topic }])
  await sleep(6000)
  const log = sim.partition()
  log.replicas.splice(0, log.replicas.length, (log.leader % 3) + 1)
  sim.cluster.truncate(log, 15, log.replicas[0])
  sim.handled.length = 0
  sim.fill(10)
  pod.consumer.resume([{ topic }])
  await sleep(30_000)
  sim.check('skipped', range(10, 15).filter(offset => !sim.offsets.includes(offset)).length, 0)
}

/** Each batch ends in a transaction. Again and again, all partitions move to other brokers at once. */
const transactionsInMoves: Script = async testbed => {
  const sim = testbed({
    ...cluster,
    partitions: 12,
    latency: 15,
    breaks: { ...cluster.breaks, repeatedAfterCommit: 'the script counts that itself' },
  })
  const stored: string[] = []
  const start = (pod: Service) =>
    pod.start({
      autoCommit: false,
      async eachBatch({ batch }) {
        await sleep(500 + 1000 * Math.random())
        await pod.transact(next(batch))
        for (const { offset } of batch.messages) stored.push(`${batch.partition}@${offset}`)
      },
    })
  await Promise.all(range(3).map(() => start(sim.service(bare))))
  const end = sim.stream(250)
  for (const _ of range(40)) {
    await sleep(25_000 + 4000 * Math.random())
    for (const each of sim.cluster.partitions) for (const _ of range(Math.random() < 0.5 ? 1 : 2)) sim.reassign(each)
  }
  await sleep(25_000).then(end)
  await sleep(25_000)
  sim.check('lost', sim.sent - new Set(stored).size, 0)
  sim.check('doubled', stored.length - new Set(stored).size, atMost(2, 10))
}

/** Writes in the background, and then commits. The partition's next batch waits for that, and so gets its error. */
function pipelined(pod: Service): RunOptions {
  const pending = new Map<number, Promise<void>>()
  return {
    autoCommit: false,
    async eachBatch({ batch, commitOffsetsIfNecessary }) {
      const { partition } = batch
      const earlier = pending.get(partition)
      pending.delete(partition)
      await earlier
      const write = sleep(1500 + 3000 * Math.random()).then(async () => {
        if (pod.assigned.includes(partition)) await commitOffsetsIfNecessary(next(batch))
      })
      write.catch(() => {})
      pending.set(partition, write)
    },
  }
}

const rethrowsRefusals: Script = async testbed => {
  const sim = testbed({ partitions: 30, assigner: 'sticky', initialDelay: 3000 })
  const start = (pod = sim.service(bare)) => pod.start(pipelined(pod))
  await Promise.all(range(10).map(() => start()))
  sim.stream(150)
  await sleep(20_000)
  const { generation } = sim.group
  await start()
  await sleep(120_000)
  sim.check('rebalances', sim.group.generation - generation, ours => ours === 1)
}

/** The pods have different ages, so each notices the new partitions at another time. */
const grows: Script = async testbed => {
  const sim = testbed({ ...cluster, partitions: 30 })
  for (const _ of range(10)) await sim.start({}, bare).then(() => sleep(10_000))
  const { rebalances, meanWaitMs } = await costOf(sim, grow)
  sim.check('rebalances', rebalances, atMost(1))
  sim.check('mean wait', meanWaitMs, atMost(1, 1000))
  sim.expect({ unhandled: 0 })
}

/** Creates the topics `audit` and `late`, makes the group rebalance, and sends a record to each of `topics`. */
async function createAndRebalance(sim: Testbed, topics: string[]) {
  await sleep(20_000)
  for (const name of ['audit', 'late']) sim.createTopic(name, 4)
  await sleep(5000)
  await sim.services.at(-1)!.consumer.disconnect()
  await sleep(30_000)
  for (const name of topics) for (const id of range(4)) sim.cluster.produce(name, id, 1)
  await sleep(20_000)
}

/** The subscriptions that are not awaited end only after the first JoinGroup, and must not count as failed. */
const catchesSubscribe =
  (awaits: boolean, assignor: AssignorOptions = {}, assigner: Assigner = 'sticky'): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4, assigner, initialDelay: 3000, latency: 10 })
    const others = range(8).map(i => `t${i}`)
    for (const name of others) sim.createTopic(name, 4)
    let handled = 0
    const start = async (pod: Service) => {
      await pod.consumer.connect()
      for (const name of [topic, 'audit', ...others, 'late']) {
        const subscribed = pod.consumer.subscribe({ topic: name, fromBeginning: true }).catch(() => {})
        if (awaits) await subscribed
      }
      await pod.run({ eachMessage: () => handled++ })
    }
    await Promise.all(range(3).map(() => start(sim.service({ ...bare, assignor, allowAutoTopicCreation: false }))))
    await createAndRebalance(sim, [topic, ...others])
    sim.check('handled', handled, 36)
    sim.expect({ crashes: 0, members: 2 })
  }

/** In a round, the broker forgets the topic for a moment, just after kafkajs' own refresh of the metadata. */
const metadataDiffer: Script = async testbed => {
  const sim = testbed({ partitions: 4, records: 5, assigner: 'sticky' })
  const [pod, broker] = [sim.service(bare), sim.cluster.broker(1)]
  pod.atNext('JoinGroup', () =>
    pod.atNext('Metadata', () => {
      const { image } = broker
      setTimeout(() => (broker.image = { ...image, topics: new Map() }), 1)
      setTimeout(() => (broker.image = image), 3)
    }),
  )
  await pod.start()
  await sleep(700_000)
  sim.expect({ unhandled: 0 })
}

const joined = { coPartitioned: [[topic, 'audit', 't0']] }

export default {
  'plain as stock: a topic that is recreated while the pods pause skips no more records than with stock':
    recreatedInPause(3),
  'plain as stock: a log that is truncated while its pod pauses is read from the last commit': truncatedInPause,
  'plain as stock: transactions double no more output than with stock if all partitions move at once':
    transactionsInMoves,
  'plain as stock: one rebalance, if a service rethrows the refusals of its background commits': rethrowsRefusals,
  'plain as stock: a growing topic causes no more rebalances than with stock': grows,
  'plain as stock: the pods go on if the topic of a failed subscribe() is created': catchesSubscribe(true),
  'plain as stock: the pods go on if the topic of a failed subscribe() is created, and no subscribe() is awaited':
    catchesSubscribe(false),
  'plain as stock: the pods go on if the topic of a failed subscribe() is co-partitioned': catchesSubscribe(
    true,
    joined,
  ),
  "plain as stock: so do pods on the package's loop": catchesSubscribe(true, joined, 'cooperative'),
  "plain as stock: a topic stays assigned if a broker forgets it just after kafkajs' refresh": metadataDiffer,
} satisfies Scripts
