// Usage patterns of real services. They work with stock kafkajs, and the package's consume loop could easily break them.
import type { EachBatchPayload, EachMessagePayload } from 'kafkajs'
import type { EachBatch, EachMessage, RunOptions, Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { at, atLeast, atMost, below, forever, quick, sleep, topic } from '../helpers'
import type { Expected, Script, Scripts } from '../script'

const warningCount = ({ lines }: Service) => lines.filter(({ label }) => label !== 'INFO').length
function countBytes({ consumer }: Service) {
  const count = { bytes: 0 }
  consumer.on(consumer.events.REQUEST, ({ payload }) => (count.bytes += payload.apiName === 'Fetch' ? payload.size : 0))
  return count
}
function pauseFor({ consumer }: Service, ms: number) {
  consumer.pause([{ topic }])
  setTimeout(() => consumer.resume([{ topic }]), ms)
}

const pausesTopic = (handler: 'eachMessage' | 'eachBatch'): Script => ({
  cluster: { partitions: 4 },
  async run(sim) {
    sim.fill(5, { batches: 2000 })
    const service = sim.service({ ...quick, maxBytesPerPartition: 500 })
    const served = new Set<number>()
    const serve = (payload: EachMessagePayload | EachBatchPayload) => {
      served.add('batch' in payload ? payload.batch.partition : payload.partition)
      pauseFor(service, 200)
    }
    await service.start({ [handler]: serve })
    await sleep(60_000)
    return { starved: 4 - served.size }
  },
  expect: { starved: 0 },
})

const silentJob = (brokers: number, options?: ServiceOptions): Script => ({
  cluster: { brokers },
  async run(sim) {
    sim.fill(2)
    await sim.start({ eachMessage: () => sleep(360_000) }, options)
    await sleep(1_500_000)
    return { offsets: sim.offsets, committed: sim.committed }
  },
  expect: { offsets: [0, 1] },
})

interface Hang extends Pick<ServiceOptions, 'assignor'> {
  brokers: number
  partitions?: number
  concurrency?: number
  secondJoinsMs?: number
}

/**
 * Builds a test in which the handler of partition 0 never returns. After 320 s the consumer must report itself unhealthy.
 * `expect.isMember` says whether it must still be in the group. A second member joins after `secondJoinsMs`, if that is set.
 */
const hangs = (
  { brokers, partitions = 1, concurrency = 1, secondJoinsMs, assignor }: Hang,
  expect: Expected,
): Script => ({
  cluster: { brokers, partitions },
  ...(secondJoinsMs && { breaks: { twoOwners: 'the first handler never returns' } }),
  async run(sim) {
    sim.stream(1000)
    const eachMessage: EachMessage = ({ partition }) => partition === 0 && forever()
    const service = await sim.start({ eachMessage, partitionsConsumedConcurrently: concurrency }, { assignor })
    if (secondJoinsMs) setTimeout(() => sim.start({}), secondJoinsMs)
    await sleep(320_000)
    const isMember = sim.group.members.has(service.emitted('GROUP_JOIN')[0]!.memberId)
    return { isMember, isHealthy: service.status?.healthy ?? false }
  },
  expect: { isHealthy: false, ...expect },
})

const computes = (ms: number): Script => ({
  async run(sim) {
    sim.fill(8)
    const service = sim.service()
    const sentAt: number[] = []
    service.consumer.on(
      service.consumer.events.REQUEST,
      ({ payload }) => payload.apiName === 'Heartbeat' && sentAt.push(payload.sentAt),
    )
    await service.start({ eachMessage: () => void (sim.clock.now += ms) })
    await sleep(400_000)
    const heartbeatGapMs = Math.max(...sentAt.slice(1).map((time, i) => time - sentAt[i]!))
    return { heartbeatGapMs, duplicates: sim.duplicates, committed: sim.committed }
  },
  expect: { heartbeatGapMs: below(30_000) },
})

export default {
  'eachMessage that pauses its topic starves no partition': pausesTopic('eachMessage'),
  'eachBatch that pauses its topic starves no partition': pausesTopic('eachBatch'),
  'pausing the topic during each batch fetches records once': {
    cluster: { partitions: 12 },
    async run(sim) {
      sim.fill(1, { batches: 200, size: 900 })
      const service = sim.service({ ...quick, maxBytesPerPartition: 10_000, maxBytes: 100_000 })
      const count = countBytes(service)
      await service.start({
        async eachBatch() {
          service.consumer.pause([{ topic }])
          await sleep(50)
          service.consumer.resume([{ topic }])
        },
      })
      return { ms: await sim.until(() => sim.committed.every(offset => offset === 200)), ...count }
    },
    expect: { ms: atMost(1.1), bytes: atMost(1.5) },
  },
  'a job without heartbeat() within a long sessionTimeout is handled once': silentJob(1, { sessionTimeout: 900_000 }),
  'a job without heartbeat() within maxPollIntervalMs is handled once': {
    ...silentJob(1, { assignor: { maxPollIntervalMs: 400_000 } }),
    difference: 'heartbeats',
    expect: { offsets: [0, 1], committed: [2] },
  },
  'a job of six minutes without heartbeat() is handled once if other brokers have no partition to fetch': silentJob(3),
  'a handler that hangs keeps the membership if other brokers have no partition to fetch': hangs(
    { brokers: 3 },
    { isMember: true },
  ),
  'a handler that hangs beside idle brokers loses the membership if maxPollIntervalMs is set': {
    ...hangs({ brokers: 3, assignor: { maxPollIntervalMs: 300_000 } }, { isMember: false }),
    difference: 'heartbeats',
  },
  'a handler that hangs through a rebalance loses the membership': hangs(
    { brokers: 3, partitions: 2, secondJoinsMs: 10_000 },
    { isMember: false },
  ),
  'with one broker, a handler that hangs loses the membership although other workers go on': hangs(
    { brokers: 1, partitions: 2, concurrency: 2 },
    { isMember: false },
  ),
  'a handler that hangs while records of all brokers wait loses the membership': hangs(
    { brokers: 3, partitions: 3 },
    { isMember: false },
  ),
  'HEARTBEAT events go on during a long job if other brokers have no partition to fetch': {
    cluster: { brokers: 3 },
    async run(sim) {
      sim.fill(1)
      await sim.start({ eachMessage: () => sleep(90_000) })
      await sleep(85_000)
      return { heartbeats: sim.emitted('HEARTBEAT').length }
    },
    expect: { heartbeats: atLeast(0.5) },
  },
  'a handler that computes for 20 s keeps its session': computes(20_000),
  'a handler that computes for 12 s keeps its session': computes(12_000),
  'a batch that resolves and then fails counts as an error': {
    async run(sim) {
      sim.fill(1, { batches: 300, size: 900 })
      const written = new Set()
      const service = sim.service({ ...quick, maxBytesPerPartition: 1000 })
      await service.start({
        autoCommit: false,
        async eachBatch({ batch, resolveOffset, uncommittedOffsets }) {
          resolveOffset(batch.lastOffset())
          if (sim.now < 60_000) throw new Error('the transaction was aborted')
          await service.transact(uncommittedOffsets())
          for (const { offset } of batch.messages) written.add(offset)
        },
      })
      await sleep(120_000)
      return { lost: 300 - written.size, committed: sim.committed, crashes: sim.crashes }
    },
    expect: { lost: below(6), crashes: atLeast(0.5) },
  },
  'an interrupted batch is redelivered when its partition stays after all': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.fill(20)
      const written = new Set()
      const run: RunOptions = {
        autoCommit: false,
        partitionsConsumedConcurrently: 2,
        async eachBatch({ batch, resolveOffset, heartbeat, commitOffsetsIfNecessary }) {
          try {
            for (const { offset } of batch.messages) {
              await sleep(2000)
              resolveOffset(offset)
              await heartbeat()
            }
          } catch (error) {
            // Simulate a database rollback of 3 s. The records are resolved but not written, so they must be delivered again.
            await sleep(3000)
            throw error
          }
          for (const { offset } of batch.messages) written.add(`${batch.partition}@${offset}`)
          await commitOffsetsIfNecessary({
            topics: [{ topic, partitions: [{ partition: batch.partition, offset: '20' }] }],
          })
        },
      }
      await sim.start(run)
      await sleep(5000)
      const newcomer = await sim.start(run)
      await sleep(4000)
      await newcomer.consumer.disconnect()
      await sleep(200_000)
      return { lost: 40 - written.size, committed: sim.committed }
    },
    expect: { lost: 0 },
  },
  'commits that fail for minutes are logged': {
    async run(sim) {
      const service = await sim.start()
      sim.cluster.refusals.commit = errors.coordinatorNotAvailable
      sim.stream(1000)
      await sleep(600_000)
      return { isLogged: warningCount(service) > 0, committed: sim.committed }
    },
    expect: { isLogged: true },
  },
  'a large minBytes does not slow a backlog': {
    cluster: { partitions: 6 },
    async run(sim) {
      sim.fill(1, { batches: 300, size: 900 })
      await sim.start(
        { eachBatch: () => sleep(20) },
        { maxBytesPerPartition: 10_000, maxBytes: 100_000, minBytes: 30_000 },
      )
      return { ms: await sim.until(() => sim.committed.every(offset => offset === 300), 600_000) }
    },
    expect: { ms: atMost(1.1) },
  },
  'a batch is no larger than maxBytes': {
    cluster: { partitions: 3, brokers: 3 },
    async run(sim) {
      sim.fill(1, { batches: 200, size: 900 })
      const sizes: number[] = []
      const eachBatch: EachBatch = ({ batch }) => sleep(100).then(() => sizes.push(batch.messages.length))
      await sim.start({ eachBatch }, { maxBytes: 10_000 })
      await sleep(20_000)
      return { largest: Math.max(...sizes) }
    },
  },
  'a stop while commits fail logs a warning': {
    async run(sim) {
      const service = await sim.start()
      sim.stream(10)
      await sleep(2000)
      sim.cluster.refusals.commit = errors.loadInProgress
      setTimeout(() => (sim.cluster.refusals.commit = 0), 8000)
      await sleep(4000)
      await service.consumer.disconnect()
      return { isLogged: warningCount(service) > 0 }
    },
    expect: { isLogged: true },
  },
  'a seek at GROUP_JOIN rewinds an idle partition without a commit': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.fill(5)
      const options = { ...quick, fromBeginning: false }
      const service = await sim.start({}, options)
      await sleep(2000)
      service.on('GROUP_JOIN', () => service.consumer.seek(at(0, service.assigned[0]!)))
      await sim.start({}, options)
      await sleep(5000)
      return { handled: sim.handled.length - sim.duplicates }
    },
    expect: { handled: 5 },
  },
  'an added partition is not replayed at each restart': {
    async run(sim) {
      const service = await sim.start({ autoCommit: false }, { ...quick, fromBeginning: false, metadataMaxAge: 5000 })
      sim.createTopic(topic, 2)
      await sleep(20_000)
      sim.fill(100)
      await sleep(600_000)
      await service.consumer.stop()
      await service.start({ autoCommit: false })
      await sleep(10_000)
      return { duplicates: sim.duplicates }
    },
    expect: { duplicates: 0 },
  },
  'disconnect() during a crash ends the consumer': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.fill(1)
      const eachMessage: EachMessage = ({ partition }) =>
        partition ? sleep(25_000) : Promise.reject(new Error('bad record'))
      const service = await sim.start({ eachMessage, partitionsConsumedConcurrently: 2 })
      await sleep(20_000)
      await service.consumer.disconnect()
      const since = sim.now
      await sleep(60_000)
      return { joinsAfterwards: service.emitted('GROUP_JOIN', since).length }
    },
    expect: { joinsAfterwards: 0 },
  },
  'after a seek past a failing record, status() reports no standstill': {
    async run(sim) {
      sim.fill(1)
      const service = sim.service()
      const eachMessage = async () => {
        service.consumer.seek(at(1))
        throw new Error('bad record')
      }
      await service.start({ eachMessage })
      await sleep(120_000)
      return { standstillMs: service.status?.standstillMs ?? 0 }
    },
  },
  'a handler that awaits its commit in an outage stays healthy': {
    async run(sim) {
      sim.fill(100)
      const service = sim.service()
      const eachMessage: EachMessage = ({ message }) =>
        sleep(100).then(() => service.consumer.commitOffsets([at(+message.offset + 1)]))
      await service.start({ autoCommit: false, eachMessage })
      await sleep(1000)
      sim.cluster.kill(sim.cluster.brokers[0]!)
      return { unhealthyAfterMs: await sim.until(() => service.status?.healthy === false, 400_000) }
    },
  },
  'eachBatch that takes part of each batch fetches no more than stock': {
    async run(sim) {
      sim.fill(1, { batches: 300, size: 900 })
      const service = sim.service({ maxBytesPerPartition: 10_000 })
      const count = countBytes(service)
      const eachBatch: EachBatch = ({ batch, resolveOffset }) =>
        sleep(20).then(() => resolveOffset(batch.messages.slice(0, 5).at(-1)!.offset))
      await service.start({ eachBatch, eachBatchAutoResolve: false })
      await sim.until(() => sim.committed[0] === 300)
      return count
    },
    expect: { bytes: atMost(1.5) },
  },
} satisfies Scripts
