// Tests in which members join, leave or fail while handlers are running.
import type { EachBatchPayload, KafkaMessage } from 'kafkajs'
import type { EachBatch, EachMessage, RunOptions, ServiceOptions } from '../../driver/service'
import { asStock, atMost, below, type Expected, fail, oneByOne, quick, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

type Handler = (work: (message: KafkaMessage) => Promise<unknown>, payload: EachBatchPayload) => Promise<void>

/**
 * Builds a test in which a second member joins while the first is busy with a 20 s batch on each of two partitions.
 * `ms` is the time until the second member gets its partition. `handler` handles a batch, and its `work` one record,
 * in 200 ms. Without a `handler`, the service has an eachMessage.
 */
function handsOver(ms: Expected, setup?: Setup, handler?: Handler): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2, records: 100, ...setup })
    const work = (partition: number, { offset }: KafkaMessage) =>
      sleep(200).then(() => sim.handled.push({ partition, offset: Number(offset) }))
    const run: RunOptions = { partitionsConsumedConcurrently: 2, eachMessage: () => sleep(200) }
    if (handler) run.eachBatch = payload => handler(message => work(payload.batch.partition, message), payload)
    const options = { ...quick, sessionTimeout: 30_000 }
    await sim.start(run, options)
    await sleep(1000)
    sim.check('ms', await timeToAssignment(sim, options, run), ms)
    await sleep(25_000)
    sim.expect({ handled: 200, duplicates: 0, committed: [100, 100] })
  }
}

/** Builds a test of the `ms` that `run()` takes for a second member, while the first is busy with one record. */
function joinsBeside(ms: Expected, setup: Setup, eachMessage: EachMessage, options?: ServiceOptions): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2, ...setup })
    sim.send()
    await sim.start({ eachMessage }, options)
    await sleep(5000)
    sim.check('ms', await sim.time(sim.start()), ms)
  }
}

/** Counts how often any partition changed owner since the virtual time `since`, according to the GROUP_JOIN events. */
function moves({ services }: Testbed, since: number) {
  const joins = services.flatMap(({ name, events }) =>
    events.filter(e => e.type === 'GROUP_JOIN').map(e => ({ ...e, name })),
  )
  const owners: string[] = []
  let count = 0
  for (const { name, at, payload } of joins.sort((a, b) => a.at - b.at))
    for (const partition of payload.memberAssignment[topic] ?? []) {
      if (at >= since && owners[partition] !== name) count++
      owners[partition] = name
    }
  return count
}

/** Starts another member, and resolves to the ms until it has a partition. */
function timeToAssignment(sim: Testbed, options?: ServiceOptions, run?: RunOptions) {
  const service = sim.service(options)
  service.start(run)
  return sim.until(() => service.assigned.length > 0)
}

const resolvesEach: Handler = async (work, { batch, resolveOffset, heartbeat }) => {
  for (const message of batch.messages) {
    await work(message)
    resolveOffset(message.offset)
    await heartbeat()
  }
}
const resolvesLast: Handler = async (work, { batch, resolveOffset, isStale }) => {
  for (const message of batch.messages) if (!isStale()) await work(message)
  resolveOffset(batch.lastOffset())
}
const beatsByTimer: Handler = async (work, { batch, heartbeat }) => {
  const timer = setInterval(() => heartbeat().catch(() => {}), 500)
  for (const message of batch.messages) await work(message)
  clearInterval(timer)
}
const longJob: EachMessage = async ({ heartbeat }) => {
  for (const _ of range(120)) await sleep(1000).then(heartbeat)
}
const eager = { assigner: 'sticky' } as const

export default {
  'eachMessage hands over after the current record': handsOver(below(2000)),
  'an eachBatch that resolves offsets hands over at its heartbeat()': handsOver(below(2000), {}, resolvesEach),
  'an eachBatch that breaks on isStale() and resolves all loses nothing': handsOver(atMost(1, 1000), {}, resolvesLast),
  'an eager hand-over does not repeat a batch with timed heartbeats': handsOver(atMost(1.1), eager, beatsByTimer),

  'a long job that calls heartbeat() does not hold up an eager rebalance': joinsBeside(below(5000), eager, longJob),
  'a failing handler that calls heartbeat() does not delay a rebalance': joinsBeside(
    atMost(1, 1000),
    {},
    ({ heartbeat }) => heartbeat().then(() => fail('a bad record')),
    { retry: { retries: 1000, maxRetryTime: 1000 } },
  ),

  'a hand-over that waits for a batch blocks no other partition': async testbed => {
    const sim = testbed({ partitions: 2 })
    // When the second member joins, the planner moves the highest partition, 1. So it gets the batch that takes 15 s.
    const eachBatch: EachBatch = async ({ batch: { partition, messages } }) => {
      const { offset, timestamp } = messages[0]!
      sim.handled.push({ partition, offset: Number(offset), waitMs: Date.now() - Number(timestamp) })
      if (partition === 1) await sleep(15_000)
    }
    const run = { eachBatch, partitionsConsumedConcurrently: 2 }
    sim.send(1)
    await sim.start(run)
    await sleep(1000)
    sim.start(run)
    for (const _ of range(100)) await sleep(250).then(() => sim.send(0))
    const waitMs = sim.longestWait(({ partition }) => partition === 0)
    sim.check('waitMs', waitMs, below(100))
    sim.check('assigned', sim.services[1]!.assigned, [1])
    sim.check('longBatches', sim.handled.filter(({ partition }) => partition === 1).length, 1)
  },

  'an idle partition is handed over after drainTimeoutMs, while another is still busy': async testbed => {
    const sim = testbed({ partitions: 4 })
    sim.send(3)
    await sim.start({ eachMessage: () => sleep(15_000) })
    await sleep(1000)
    sim.check('ms', await timeToAssignment(sim), below(3000))
  },

  'a member that stops keeps its partitions until onPartitionsRevoked has returned': async testbed => {
    const sim = testbed()
    const first = await sim.start({}, { ...quick, assignor: { onPartitionsRevoked: () => sleep(2000) } })
    first.consumer.disconnect()
    sim.check('ms', await timeToAssignment(sim, quick), (ours, stock) => ours >= 2000 && stock < 2000)
  },

  'an interrupted batch is redelivered when its partition stays after all': async testbed => {
    const sim = testbed({ partitions: 2, records: 20 })
    const written = new Set()
    const eachBatch: EachBatch = async payload => {
      const { partition, messages } = payload.batch
      try {
        await oneByOne(2000, payload.heartbeat)(payload)
      } catch (error) {
        // Simulate a 3 s database rollback. The records are resolved but not written, so they must be delivered again.
        await sleep(3000)
        throw error
      }
      for (const { offset } of messages) written.add(`${partition}@${offset}`)
      await payload.commitOffsetsIfNecessary({ topics: [{ topic, partitions: [{ partition, offset: '20' }] }] })
    }
    const start = () => sim.start({ eachBatch, autoCommit: false, partitionsConsumedConcurrently: 2 })
    await start()
    await sleep(5000)
    const newcomer = await start()
    await sleep(4000)
    await newcomer.consumer.disconnect()
    await sleep(100_000)
    sim.check('lost', 40 - written.size, 0)
    sim.expect({ committed: asStock })
  },

  'a database that is down for minutes causes no storm of rebalances': async testbed => {
    const sim = testbed({ partitions: 12 })
    const [from, to] = [30_000, 150_000]
    const eachMessage = () => sleep(10).then(() => sim.now > from && sim.now < to && fail('the database is down'))
    for (const _ of range(4)) await sim.start({ eachMessage })
    const end = sim.stream(500)
    await sleep(to - sim.now)
    end()
    await sleep(40_000)
    sim.check('moves', moves(sim, from), atMost(1.5))
    sim.check('joins', sim.services.flatMap(service => service.emitted('GROUP_JOIN', from)).length, atMost(4))
    sim.check('namingTheCause', sim.services.filter(service => service.hasLogged(/the database is down/)).length, 4)
    sim.expect({ unhandled: 0 })
  },

  'KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP can be set and removed again in rolling deploys': async testbed => {
    const sim = testbed({ partitions: 6 })
    const start = (keepKafkaJSLoop: boolean) =>
      sim.start({ eachMessage: () => sleep(100) }, { ...quick, keepKafkaJSLoop })
    const running = [await start(false), await start(false), await start(false)]
    const end = sim.stream(250)
    const shares = new Set()
    for (const keepKafkaJSLoop of [true, true, true, false, false, false]) {
      running.push(await start(keepKafkaJSLoop))
      await sleep(2000)
      await running.shift()!.consumer.disconnect()
      await sleep(3000)
      for (const { assigned } of running) shares.add(assigned.length)
    }
    end()
    await sleep(2000)
    sim.check('shares', [...shares], [2])
    sim.expect({ duplicates: 0, unhandled: 0, crashes: 0 })
  },

  'a member starts no round while the handler of its revoked partition is still running': async testbed => {
    const sim = testbed({ partitions: 2, records: 1 })
    const run = { eachMessage: () => sleep(5000), partitionsConsumedConcurrently: 2 }
    await sim.start(run, { ...quick, sessionTimeout: 30_000 })
    await sim.start(run, quick)
    await sleep(10_000)
    sim.check('generation', sim.group.generation, below(4))
  },
} satisfies Scripts
