// Tests with many partitions: the work for a record must not grow with their number, nor the retries in an outage.
import { Session } from 'node:inspector/promises'
import type { Consumer } from 'kafkajs'
import type { RunOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { after, below, range, sleep, sum } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** Counts the calls of the package's functions during `action`. Unlike time, that is the same in each run. */
async function callsDuring(action: () => Promise<unknown>): Promise<number> {
  const session = new Session()
  session.connect()
  await session.post('Profiler.enable')
  await session.post('Profiler.startPreciseCoverage', { callCount: true })
  await action()
  const { result } = await session.post('Profiler.takePreciseCoverage')
  await session.post('Profiler.stopPreciseCoverage')
  session.disconnect()
  const functions = result.filter(({ url }) => /\/dist\/\w+\/[\w-]+\.js$/.test(url)).flatMap(file => file.functions)
  return sum(functions.flatMap(({ ranges }) => ranges.map(({ count }) => count)))
}

type Usage = (consumer: Consumer) => RunOptions

/** Lets a new group read two records from each partition of `topics` topics. Returns the calls for one partition. */
async function callsPerPartition(sim: Testbed, usage: Usage, topics: number): Promise<number> {
  for (const i of range(topics)) sim.createTopic(`topic-${i}`, 20)
  const { partitions } = sim.cluster
  for (const { topic, id } of partitions) sim.cluster.produce(topic, id, 2, {})
  const service = sim.service()
  const ended = () => sum(service.emitted('END_BATCH_PROCESS').map(({ batchSize }) => batchSize))
  await service.start(usage(service.consumer))
  const calls = await callsDuring(() => sim.until(() => ended() >= 2 * partitions.length))
  if (ended() < 2 * partitions.length) throw new Error(`only ${ended()} records were handled`)
  await service.consumer.disconnect()
  return calls / partitions.length
}

function costsTheSame(usage: Usage): Script {
  return async testbed => {
    const sim = testbed()
    if (sim.assigner === 'stock') return
    const few = await callsPerPartition(sim, usage, 2)
    const many = await callsPerPartition(sim, usage, 25)
    // The partitions grow twelvefold. The second group also reads for longer, and each heartbeat looks at them all.
    sim.checkInternal('growth', many / few, below(2))
  }
}

/**
 * For 10 s, three brokers reject 60 partitions of a new topic, as they do while they create the logs. The member also
 * reads a healthy topic, whose metadata alone take 9 kB. With `hasCommits` it gets as far as Fetch.
 */
function whileCreating(hasCommits: boolean): Script {
  return async testbed => {
    const sim = testbed({ brokers: 3, partitions: 200, latency: 25 })
    let isCreating = true
    sim.createTopic('new', 60)
    if (hasCommits) for (const id of range(60)) sim.commit(id, 0, 'new')
    const leaderError = sim.cluster.leaderError.bind(sim.cluster)
    sim.cluster.leaderError = (broker, topic, id) =>
      isCreating && topic === 'new' ? errors.unknownTopicOrPartition : leaderError(broker, topic, id)
    const service = await sim.start()
    await sleep(5000)
    let [retries, metadataBytes] = [0, 0]
    service.onRequest = (api, link) => {
      if (api === 'ListOffsets' || api === 'Fetch') retries++
      if (api !== 'Metadata') return
      const { respond } = link
      link.respond = frame => {
        metadataBytes += frame.length
        link.respond = respond
        link.respond(frame)
      }
    }
    await sleep(5000)
    sim.check('requestsPerBrokerAndSecond', retries / 3 / 5, below(2))
    sim.check('metadataBytesPerSecond', metadataBytes / 5, below(4000))
    isCreating = false
    sim.cluster.produce('new', 59, 1, {})
    sim.check('recoveryMs', await sim.timeUntil(() => sim.handled.length === 1), below(1500))
  }
}

export default {
  'many partitions do not slow down eachMessage': costsTheSame(() => ({})),
  'many partitions do not slow down a worker for each partition': costsTheSame(() => ({
    partitionsConsumedConcurrently: 500,
    eachMessage: () => sleep(50 * Math.random()),
  })),
  'many partitions do not slow down autoCommitThreshold': costsTheSame(() => ({
    autoCommit: false,
    autoCommitThreshold: 400,
    async eachBatch({ batch, resolveOffset, commitOffsetsIfNecessary }) {
      resolveOffset(batch.lastOffset())
      await commitOffsetsIfNecessary()
    },
  })),
  'many partitions do not slow down a commit of uncommittedOffsets()': costsTheSame(() => ({
    autoCommit: false,
    async eachBatch({ batch, resolveOffset, commitOffsetsIfNecessary, uncommittedOffsets }) {
      resolveOffset(batch.lastOffset())
      await commitOffsetsIfNecessary(uncommittedOffsets())
    },
  })),
  'many partitions do not slow down commitOffsets()': costsTheSame(consumer => ({
    autoCommit: false,
    eachMessage: each => consumer.commitOffsets([{ ...after(each), topic: each.topic }]),
  })),
  'many partitions do not slow down pause() and resume()': costsTheSame(consumer => ({
    async eachMessage({ topic, pause }) {
      consumer.pause([{ topic }])
      await sleep(1)
      consumer.resume([{ topic }])
      setTimeout(pause(), 20)
    },
  })),

  'offset lookups are retried together while brokers create partitions': whileCreating(false),
  'fetches are retried together while brokers create partitions': whileCreating(true),
} satisfies Scripts
