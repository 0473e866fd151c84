// A consumer holds at most twice `maxBytes` of each broker's records, however many workers it has.
import type { RunOptions, ServiceOptions } from '../../driver/service'
import { atLeast, atMost, below, range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const maxBytes = 100_000
const limits = { maxBytes, maxBytesPerPartition: 20_000 }
const size = 1000

/** Follows the most bytes of values that the broker has sent, and that no handler has finished. */
function watchHeld(sim: Testbed) {
  const fetched = new Map<number, number>()
  const watch = { handled: 0, mostBytes: 0 }
  sim.cluster.distortFetch = part => {
    for (let at = 0; at + 61 <= part.records.length; ) {
      const end = at + 12 + part.records.readInt32BE(at + 8)
      if (end <= part.records.length)
        fetched.set(part.partition, Number(part.records.readBigInt64BE(at)) + part.records.readInt32BE(at + 57))
      at = end
    }
    watch.mostBytes = Math.max(watch.mostBytes, size * (sum([...fetched.values()]) - watch.handled))
    return part
  }
  return watch
}

interface Load {
  each: 'eachMessage' | 'eachBatch'
  workers: number
  /** The records in a record batch. */
  batch?: number
  /** Whether the backlog comes while the consumer waits for records, one partition after another. */
  isLate?: true
  options?: ServiceOptions
}

/** 100 partitions have 60 records each, and a record takes 100 ms. */
const backlog =
  ({ each, workers, batch = 1, isLate, options }: Load): Script =>
  async testbed => {
    const sim = testbed({ partitions: 100 })
    const watch = watchHeld(sim)
    const work = (count: number) => sleep(100 * count).then(() => (watch.handled += count))
    const handler: RunOptions =
      each === 'eachBatch' ? { eachBatch: ({ batch }) => work(batch.messages.length) } : { eachMessage: () => work(1) }
    const start = () => sim.start({ partitionsConsumedConcurrently: workers, ...handler }, { ...limits, ...options })
    if (isLate) await start().then(() => sleep(6000))
    for (const id of range(100)) {
      for (const _ of range(Math.ceil(60 / batch))) sim.send(id, batch, { size })
      if (isLate) await sleep(3)
    }
    if (!isLate) await start()
    await sleep(60_000)
    const limit = options?.maxBytes ?? maxBytes
    sim.check('mostBytes', watch.mostBytes, below(2 * limit + (batch * size > limit ? batch * size : 0) + 1))
    sim.check('handled', watch.handled, atLeast(workers > 1 ? 1 : 0.95))
  }

const feedsAllWorkers: Script = async testbed => {
  const sim = testbed({ partitions: 40 })
  sim.fill(1, { batches: 60, size })
  let running = 0
  async function eachMessage() {
    running++
    await sleep(1000)
    running--
  }
  await sim.start({ partitionsConsumedConcurrently: 40, eachMessage }, limits)
  const counts: number[] = []
  for (const _ of range(20)) counts.push(await sleep(777).then(() => running))
  sim.check('idleWorkers', 40 - sum(counts) / 20, below(4))
}

/** Each round trip takes 40 ms, and a record batch is larger than a worker's share of `maxBytes`. */
const largeBatches: Script = async testbed => {
  const sim = testbed({ partitions: 50, latency: 20 })
  sim.fill(9, { batches: 10, size })
  await sim.start({ partitionsConsumedConcurrently: 50, autoCommit: false }, limits)
  sim.check('ms', await sim.until(() => sim.unhandled === 0), atMost(1.1))
}

/** Each call takes a second, whatever its size. So what counts is how much the workers get together. */
const fixedCost =
  (workers: number, batch: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 50 })
    sim.fill(batch, { batches: Math.ceil(1200 / batch), size: 100 })
    let records = 0
    const eachBatch: RunOptions['eachBatch'] = ({ batch }) => sleep(1000).then(() => (records += batch.messages.length))
    await sim.start({ partitionsConsumedConcurrently: workers, eachBatch }, limits)
    await sleep(30_500)
    sim.check('records', records, atLeast(0.95))
  }

/** One partition's backlog could fill the memory, and its handler takes a minute for a batch. */
const besideSlowBacklog: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  for (const _ of range(1000)) sim.send(0, 1, { size })
  const eachMessage: RunOptions['eachMessage'] = ({ partition }) => sleep(partition === 0 ? 600 : 1)
  await sim.start({ partitionsConsumedConcurrently: 2, eachMessage }, { maxBytes, maxBytesPerPartition: maxBytes })
  for (const i of range(100)) await sleep(1500).then(() => sim.send(1 + (i % 3), 1, { size }))
  await sleep(1000)
  sim.check('quietRecords', sim.handled.filter(({ partition }) => partition > 0).length, 100)
  sim.check(
    'waitMs',
    sim.longestWait(({ partition }) => partition > 0),
    below(250),
  )
}

/**
 * Partitions that keep up always have more than `maxBytes` in memory together. Then one more gets a backlog of six
 * batches. It is owed one in each round, which takes 3.1 s.
 */
const besideBusyPartitions: Script = async testbed => {
  const sim = testbed({ partitions: 30 })
  sim.createTopic('late', 1)
  let late = 0
  const eachBatch: RunOptions['eachBatch'] = ({ batch }) =>
    sleep(100).then(() => (late += batch.topic === topic ? 0 : batch.messages.length))
  await sim.start({ eachBatch }, limits)
  let turn = 0
  setInterval(() => sim.send(turn++ % 30, 1, { size }), 12)
  await sleep(20_000)
  for (const _ of range(100)) sim.cluster.produce('late', 0, 1, { size })
  sim.check('ms', await sim.timeUntil(() => late === 100, 300_000), below(10 * 3100))
}

const refuses = (name: string, value: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const errors: Error[] = []
    await sim.start({}, { [name]: value }).catch(error => errors.push(error))
    await sleep(5000)
    errors.push(...sim.emitted('CRASH').map(({ error }) => error))
    sim.check('namesTheOption', errors[0]?.message.includes(`"${name}"`), true)
    sim.expect({ handled: 0, members: 0 })
  })

const reads =
  (options: ServiceOptions): Script =>
  async testbed => {
    const sim = testbed({ partitions: 3, records: 2 })
    await sim.start({}, options)
    await sleep(1000).then(() => sim.fill(2))
    await sleep(1000)
    sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
  }

const int32Max = 2 ** 31 - 1

export default {
  'memory: eachBatch with 100 workers': backlog({ each: 'eachBatch', workers: 100 }),
  'memory: eachMessage with 100 workers': backlog({ each: 'eachMessage', workers: 100 }),
  'memory: eachBatch with one worker': backlog({ each: 'eachBatch', workers: 1 }),
  'memory: a backlog comes during a long poll': backlog({ each: 'eachMessage', workers: 100, isLate: true }),
  'memory: record batches are a third of maxBytes': backlog({ each: 'eachBatch', workers: 100, batch: 30 }),
  'memory: record batches are larger than maxBytes': backlog({
    each: 'eachBatch',
    workers: 100,
    batch: 30,
    options: { maxBytes: 5000 },
  }),
  'memory: smaller batches feed all workers': withoutStock(feedsAllWorkers),
  'memory: they are never too small for a record batch': largeBatches,
  'memory: 50 workers of a sink get as much as with stock': fixedCost(50, 10),
  'memory: also if its records are written one by one': fixedCost(50, 1),
  'memory: and so do 8 workers': fixedCost(8, 30),
  'memory: a slow backlog leaves room for quiet partitions': withoutStock(besideSlowBacklog),
  'memory: busy partitions leave room for a backlog': withoutStock(besideBusyPartitions),

  'sizes: a maxBytesPerPartition of 2 GiB is refused': refuses('maxBytesPerPartition', 2 ** 31),
  'sizes: so is the largest safe integer': refuses('maxBytesPerPartition', Number.MAX_SAFE_INTEGER),
  'sizes: a negative maxBytes is refused': refuses('maxBytes', -1),
  'sizes: an infinite maxBytes is refused': refuses('maxBytes', Number.POSITIVE_INFINITY),
  'sizes: a minBytes of 2 GiB is refused': refuses('minBytes', 2 ** 31),
  'sizes: a maxWaitTimeInMs of 25 days is refused': refuses('maxWaitTimeInMs', 2 ** 31),
  'sizes: a sessionTimeout of 25 days is refused': refuses('sessionTimeout', 2 ** 31),
  'sizes: the largest that fit are sent': reads({ maxBytes: int32Max, maxBytesPerPartition: int32Max }),
  'sizes: a maxBytes of 0 reads a record batch at a time': reads({ maxBytes: 0 }),
} satisfies Scripts
