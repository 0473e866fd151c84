// Known limits, with the figures that the docs quote. Each is followed by a test of the docs' advice.
import type { EachMessagePayload } from 'kafkajs'
import { rebalanceEvents } from '../../driver/events'
import type { EachBatch } from '../../driver/service'
import { atMost, type Expected, fail, sleep, stopAll } from '../helpers'
import type { Script, Scripts } from '../script'
import { stateful } from '../stateful'
import type { Setup } from '../testbed'

/** The limit exists, and is no worse than `ceiling`. */
const worseThanStock = (ceiling: number) => (ours: number, stock: number) => ours > stock && ours <= ceiling

/**
 * `eachBatch` works on all records of a batch at once, and a timer calls `heartbeat()`. A second pod joins during the
 * first batches.
 */
const worksInParallel =
  (resolves: 'each record' | 'the last record', repeats: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, records: 100, ...setup })
    const eachBatch: EachBatch = async ({ batch, heartbeat, resolveOffset }) => {
      const timer = setInterval(() => heartbeat().catch(() => {}), 500)
      const work = batch.messages.map(async ({ offset }) => {
        // The records take up to 5 s, and end in a scattered order.
        await sleep(((Number(offset) * 37) % 100) * 50)
        sim.handled.push({ partition: batch.partition, offset: Number(offset) })
        if (resolves === 'each record') resolveOffset(offset)
      })
      await Promise.all(work).finally(() => clearInterval(timer))
      if (resolves === 'the last record') resolveOffset(batch.lastOffset())
    }
    const start = () => sim.service({}, rebalanceEvents).start({ eachBatch, partitionsConsumedConcurrently: 6 })
    await start()
    await sleep(1000).then(start)
    await sim.until(() => sim.committed.every(offset => offset === 100))
    sim.expect({ unhandled: 0, duplicates: repeats })
  }

/** A store takes 3 s for each partition of a query, and gives up after 5 s. */
const query = (ids: number[]) => (ids.length > 1 ? sleep(5000).then(() => fail('timeout')) : sleep(3000))

const loads =
  (load: (ids: number[]) => unknown, allReadMs: Expected): Script =>
  async testbed => {
    const sim = testbed({ partitions: 24, records: 1 })
    void stateful(sim, load).start()
    sim.check('allReadMs', await sim.until(() => sim.unhandled === 0, 600_000), allReadMs)
    sim.expect({ crashes: 0 })
  }

/** A shutdown sets a flag, after which the handler calls `atFlag` instead of storing its record. */
const stopsWithFlag =
  (atFlag: () => unknown, lost: Expected, isAfterHandOver = false): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2 })
    const stored = new Set<string>()
    const store = ({ partition, message }: EachMessagePayload) => stored.add(`${partition}@${message.offset}`)
    let isShuttingDown = false
    const endTraffic = sim.stream(100)
    const old = await sim.start(
      { eachMessage: payload => (isShuttingDown ? atFlag() : store(payload)) },
      { assignor: { version: '1' } },
    )
    await sleep(5000)
    if (isAfterHandOver) await old.assignor?.handOver()
    isShuttingDown = true
    await (isAfterHandOver ? old.consumer.disconnect() : stopAll([old], 0))
    await sim.start({ eachMessage: store })
    endTraffic()
    await sleep(10_000)
    sim.check('lost', sim.sent - stored.size, lost)
  }

export default {
  'limits: eachBatch repeats nothing at a move if it resolves out of order': worksInParallel('each record', 0, {
    breaks: { commitWentBack: 'the handler resolves a lower offset after a higher one' },
  }),
  'limits: eachBatch repeats nothing if it resolves the last offset at its end': worksInParallel('the last record', 0),

  // The ceiling is the records that arrive during the 8 s of handOver(), and a second more.
  'limits: a handler that returns early in a shutdown loses records': stopsWithFlag(() => {}, worseThanStock(90)),
  'limits: it loses no more than with stock if the flag is set after handOver()': stopsWithFlag(
    () => {},
    atMost(1),
    true,
  ),
  'limits: a handler that throws in a shutdown loses nothing': stopsWithFlag(() => fail('shutting down'), 0),

  // At most one call fails for each that succeeds.
  'limits: a load is slow if its timeout is too short for two partitions': loads(
    query,
    worseThanStock(24 * (5000 + 3000)),
  ),
  'limits: a load is as quick as with stock if each partition has its own timeout': loads(async ids => {
    for (const id of ids) await query([id])
  }, atMost(1.05)),
} satisfies Scripts
