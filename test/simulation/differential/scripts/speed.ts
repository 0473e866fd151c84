// Tests that compare throughput, latency and the number of requests with those of stock kafkajs.
import type { EachBatchPayload } from 'kafkajs'
import type { EachBatch, EachMessage, RunOptions, ServiceOptions } from '../../driver/service'
import { atLeast, atMost, below, longestWait, range, sleep, sum, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** Starts a consumer whose eachBatch takes `ms` for a batch of any size. Returns a growing array of the batch sizes. */
async function startSink(sim: Testbed, ms: number, options?: ServiceOptions) {
  const sizes: number[] = []
  await sim.start({ eachBatch: ({ batch }) => sleep(ms).then(() => sizes.push(batch.messages.length)) }, options)
  return sizes
}

const commitsOverBacklog = (run?: RunOptions): Script => ({
  cluster: { partitions: 12 },
  async run(sim) {
    sim.fill(1000)
    const service = await sim.start({ ...run, eachMessage: () => sleep(5) })
    await sleep(20_000)
    return { commits: service.sent('OffsetCommit').length }
  },
  expect: { commits: (ours, stock) => ours > 0 && ours <= Math.max(2 * stock, 20) },
})

const besideSlowPartition = (options?: ServiceOptions): Script => ({
  cluster: { partitions: 12 },
  async run(sim) {
    sim.cluster.saslLifetime = 14_000
    const eachMessage: EachMessage = ({ partition }) => sleep(partition === 0 ? 2000 : 1)
    await sim.start({ eachMessage, partitionsConsumedConcurrently: 4 }, options)
    await sleep(1000)
    sim.stream(70)
    await sleep(30_000)
    return { waitMs: longestWait(sim.handled.filter(({ partition }) => partition > 0)) }
  },
  expect: { waitMs: below(100) },
})

/** Tests that the package is no slower than stock if records take varying times. */
const unevenWork = (handler: 'eachMessage' | 'eachBatch'): Script => ({
  cluster: { partitions: 10 },
  async run(sim) {
    let records = 0
    const work = async ({ batch }: Partial<EachBatchPayload>) => {
      for (const _ of range(batch?.messages.length ?? 1))
        await sleep(-50 * Math.log(Math.random())).then(() => records++)
    }
    sim.stream(5, 3)
    await sim.start({ [handler]: work, partitionsConsumedConcurrently: 10 })
    await sleep(10_000)
    return { records }
  },
  expect: { records: atLeast(1) },
})

export default {
  'eachMessage keeps all workers busy when processing times vary': unevenWork('eachMessage'),
  'eachBatch keeps all workers busy when processing times vary': unevenWork('eachBatch'),

  'a sink with a fixed cost per call works off a backlog': {
    cluster: { partitions: 12 },
    async run(sim) {
      sim.fill(50, { batches: 30 })
      const sizes = await startSink(sim, 300, { maxBytesPerPartition: 2000, maxBytes: 20_000 })
      await sleep(20_000)
      return { records: sum(sizes) }
    },
    expect: { records: atLeast(1) },
  },

  'a sink with a fixed cost per call keeps up with traffic': {
    cluster: { partitions: 8 },
    async run(sim) {
      const sizes = await startSink(sim, 300)
      sim.stream(20, 4)
      await sleep(25_000)
      const lags: number[] = []
      for (const _ of range(20)) lags.push(await sleep(500).then(() => sim.sent - sum(sizes)))
      return { lag: sum(lags) / 20 }
    },
    expect: { lag: atMost(1.1) },
  },

  'records are prefetched from a distant broker while the handler works': {
    cluster: { partitions: 1, latency: 10 },
    async run(sim) {
      sim.fill(10, { batches: 300 })
      let records = 0
      const eachBatch: EachBatch = ({ batch }) => sleep(20).then(() => (records += batch.messages.length))
      await sim.start({ eachBatch, autoCommit: false }, { maxBytesPerPartition: 200 })
      await sleep(4000)
      return { records }
    },
    expect: { records: atLeast(1.5) },
  },

  'minBytes makes few and large batches': {
    cluster: { partitions: 8 },
    async run(sim) {
      const sizes = await startSink(sim, 1, { minBytes: 5_000_000 })
      sim.stream(20)
      await sleep(42_000)
      return { recordsPerCall: Math.round(sum(sizes) / sizes.length) }
    },
    expect: { recordsPerCall: atLeast(0.95) },
  },

  'an idle partition whose offset is looked up later than the others causes no burst of fetches': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.commit(0, 0)
      const service = await sim.start()
      await sleep(4000)
      return { fetches: service.sent('Fetch').length }
    },
    expect: { fetches: below(10) },
  },

  'a slow handler does not pull the backlog into memory': {
    cluster: { partitions: 100 },
    async run(sim) {
      sim.fill(1, { batches: 20, size: 2000 })
      await sim.start({ eachMessage: () => sleep(2000) }, { maxBytes: 100_000, maxBytesPerPartition: 10_000 })
      await sleep(10_000)
      return { bytes: sum([...sim.network.links].map(({ socket }) => socket.bytesRead)) }
    },
    expect: { bytes: atMost(2) },
  },

  'long jobs use all workers from the start': {
    cluster: { partitions: 3 },
    async run(sim) {
      sim.fill(6)
      await sim.start({ eachMessage: () => sleep(2000), partitionsConsumedConcurrently: 3 })
      return { ms: await sim.until(() => sim.handled.length === 18) }
    },
    expect: { ms: atMost(1.02) },
  },

  'a slow partition blocks no other': besideSlowPartition(),
  'a slow partition blocks no other while connections authenticate again': besideSlowPartition({
    client: { sasl: { mechanism: 'plain', username: 'alice', password: 'secret' } },
  }),

  'a record right after another does not wait for the long poll of an empty partition': {
    cluster: { partitions: 2 },
    async run(sim) {
      await sim.start({ eachMessage: () => sleep(300), partitionsConsumedConcurrently: 2 }, { metadataMaxAge: 2000 })
      for (const i of range(30)) await sleep(350 + 37 * i).then(() => sim.send())
      await sleep(6000)
      return { handled: sim.handled.length, waitMs: longestWait(sim.handled) }
    },
    expect: { handled: 30, waitMs: atMost(1, 10) },
  },

  'a resumed partition is read within 200 ms, also beside a long poll and a short one': {
    cluster: { partitions: 3 },
    async run(sim) {
      const service = sim.service()
      const { consumer } = await service
        .on('GROUP_JOIN', () => service.consumer.pause([{ topic, partitions: [1, 2] }]))
        .start()
      for (const partition of [1, 2])
        await sleep(1000).then(() => consumer.resume([{ topic, partitions: [partition] }]))
      sim.send(2)
      return { ms: await sim.until(() => sim.handled.length > 0) }
    },
    difference: 'prefetch',
    expect: { ms: below(220) },
  },

  'a backlog is not committed record by record': commitsOverBacklog(),
  'a backlog is committed by autoCommitInterval': commitsOverBacklog({ autoCommitInterval: 5000 }),

  'an idle consumer sends few requests': {
    cluster: { partitions: 12 },
    async run(sim) {
      const { requests } = await sim.start()
      await sleep(8000)
      const before = requests.length
      await sleep(60_000)
      return { requests: requests.length - before }
    },
    expect: { requests: atMost(3.5) },
  },
} satisfies Scripts
