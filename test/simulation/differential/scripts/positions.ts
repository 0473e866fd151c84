// Tests of the offset at which a consumer starts or continues a partition: after retention, compaction, added partitions and seeks.

import type { EachBatch, EachMessage, Service } from '../../driver/service'
import { at, quick, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

const latest = { ...quick, fromBeginning: false }
const resolvesLate = 'the checker is told only of offsets that are resolved during the call'
const isRedirected = 'as in stock, fromBeginning and autoCommit decide where a seek to a missing offset leads'

/**
 * Builds a test of `seek()` to `offset` in a partition with three records, of which the first is committed. A fourth record
 * arrives after the seek. The handled records and the committed offset must be the same as with stock kafkajs.
 */
const seeksTo = (offset: number, fromBeginning: boolean, autoCommit: boolean): Script => ({
  breaks: { seekIgnored: isRedirected, commitWentBack: isRedirected, foreignCommit: isRedirected, lost: isRedirected },
  async run(sim) {
    sim.fill(3)
    sim.commit(0, 1)
    const { consumer } = await sim.start({ autoCommit }, { ...quick, fromBeginning })
    consumer.seek(at(offset))
    await sleep(3000)
    sim.send()
    await sleep(1000)
    return { offsets: sim.offsets, committed: sim.committed }
  },
  // After a seek beyond the log's end, stock kafkajs commits -1 or -2 (latest or earliest) even without autoCommit. The package
  // must leave the offset 1 that `run` committed above.
  ...(offset > 0 && !autoCommit && { difference: 'seek', expect: { committed: [1] } }),
})

const specialSeeks = [-1, -2, 99].flatMap(offset =>
  [true, false].flatMap(fromBeginning =>
    [true, false].map((autoCommit): [string, Script] => [
      `seek() to ${offset} with fromBeginning ${fromBeginning} and autoCommit ${autoCommit}`,
      seeksTo(offset, fromBeginning, autoCommit),
    ]),
  ),
)

/**
 * Builds a test of a service that stores its offsets in a database. Its GROUP_JOIN listener reads them, which takes `queryMs`,
 * and seeks to them. A second member joins while the first is handling records, and no record may be handled twice.
 */
const seeksAtJoin = ({ queryMs, handlerMs, records }: Record<'queryMs' | 'handlerMs' | 'records', number>): Script => ({
  cluster: { partitions: 4 },
  async run(sim) {
    sim.fill(records)
    const stored = [0, 0, 0, 0]
    const eachMessage: EachMessage = ({ partition, message }) =>
      sleep(handlerMs).then(() => (stored[partition] = Number(message.offset) + 1))
    for (const _ of range(2)) {
      const service = sim.service(quick).on('GROUP_JOIN', async ({ memberAssignment }) => {
        const offsets = [...stored]
        if (queryMs) await sleep(queryMs)
        for (const partition of memberAssignment[topic] ?? []) service.consumer.seek(at(offsets[partition]!, partition))
      })
      await service.start({ autoCommit: false, eachMessage, partitionsConsumedConcurrently: 4 })
      await sleep(1000)
    }
    await sleep(15_000)
    return { stored, duplicates: sim.duplicates }
  },
  expect: { stored: Array(4).fill(records), duplicates: 0 },
})

/**
 * Builds a test with `fromBeginning: false` in which the topic grows from 2 to 6 partitions. Each partition gets two records
 * before any member notices the growth. All 12 must be handled, but none of the older records from before the members started.
 * The optional `afterwards(start, sim)` changes the group just after the growth.
 */
const grows = (afterwards?: (start: () => unknown, sim: Testbed) => unknown): Script => ({
  difference: 'no skipped records',
  cluster: { partitions: 2 },
  async run(sim) {
    const start = () => sim.start({}, { ...latest, metadataMaxAge: 10_000 })
    sim.fill(5)
    await start()
    await start()
    await sleep(3000)
    sim.createTopic(topic, 6)
    sim.fill(2)
    await afterwards?.(start, sim)
    await sleep(30_000)
    return { handled: sim.handled.length, committed: sim.committed }
  },
  expect: { handled: 12, committed: [7, 7, 2, 2, 2, 2] },
})

/** A member is evicted during its first record, of 20 s. What happens `meanwhile` must make it go on at offset 8. */
const isEvicted = (meanwhile: (service: Service, sim: Testbed) => unknown): Script => ({
  async run(sim) {
    sim.fill(10)
    const service = await sim.start({ eachMessage: () => sim.now < 1000 && sleep(20_000) }, quick)
    await sleep(1000)
    sim.network.cuts.set(service.name, 10_000)
    meanwhile(service, sim)
    await sleep(32_000)
    return { offsets: sim.offsets }
  },
  expect: { offsets: [0, 8, 9] },
})

export default {
  'a consumer whose committed offset retention has deleted continues at the oldest record and logs it': {
    difference: 'no skipped records',
    async run(sim) {
      sim.fill(3)
      sim.commit(0, 0)
      sim.partition().start = 1
      const service = await sim.start({}, latest)
      await sleep(3000)
      return { offsets: sim.offsets, isLogged: service.hasLogged(/out of range|retention/i) }
    },
    expect: { offsets: [1, 2], isLogged: true },
  },

  'a batch that compaction has emptied is skipped': {
    difference: 'no skipped records',
    async run(sim) {
      sim.fill(1, { batches: 3, size: 900 })
      sim.partition().compact(offset => offset === 0, { keepsEmpty: true })
      await sim.start({}, { maxBytesPerPartition: 1000 })
      await sleep(1000)
      return { offsets: sim.offsets }
    },
    expect: { offsets: [1, 2] },
  },

  'new partitions begin at their first record': grows(),
  'new partitions begin at their first record, also for a member that starts later': grows(start => start()),
  'new partitions begin at their first record, also when the leader leaves': grows((_, sim) =>
    sim.services[0]!.consumer.disconnect(),
  ),

  'records that are produced as soon as run() has resolved are not skipped': {
    difference: 'no skipped records',
    cluster: { brokers: 3, partitions: 3, latency: 10 },
    async run(sim) {
      sim.fill(5)
      await sim.start({}, latest)
      sim.fill(1)
      await sleep(3000)
      return { offsets: sim.offsets }
    },
    expect: { offsets: [5, 5, 5] },
  },

  ...Object.fromEntries(specialSeeks),
  'seek() to -1 without autoCommit goes to the end of a log that retention has shortened': {
    async run(sim) {
      sim.fill(5)
      sim.partition().start = 1
      const { consumer } = await sim.start({ autoCommit: false }, latest)
      consumer.seek(at(-1))
      await sleep(3000)
      sim.send()
      await sleep(1000)
      return { offsets: sim.offsets }
    },
    expect: { offsets: [5] },
  },

  'seek() at GROUP_JOIN repeats no long job': seeksAtJoin({ queryMs: 0, handlerMs: 3000, records: 3 }),
  'seek() at GROUP_JOIN repeats no record': seeksAtJoin({ queryMs: 0, handlerMs: 10, records: 500 }),
  'seek() at GROUP_JOIN after a query repeats no long job': seeksAtJoin({ queryMs: 3, handlerMs: 3000, records: 3 }),
  'seek() at GROUP_JOIN after a query repeats no record': seeksAtJoin({ queryMs: 3, handlerMs: 2, records: 1500 }),

  'seek() takes effect when its partition was lost and regained under a running handler': isEvicted(({ consumer }) =>
    sleep(17_000).then(() => consumer.seek(at(8))),
  ),

  'a pending seek() is dropped when its partition is lost': {
    ...isEvicted(({ consumer }, sim) => {
      consumer.seek(at(2))
      // Commit offset 8, as if another member had consumed the partition while this one was cut off and evicted.
      sim.commit(0, 8)
    }),
    stockFails: true,
  },

  'a record whose handler seeks back to it is not committed': {
    stockFails: true,
    cluster: { partitions: 2 },
    async run(sim) {
      // Both handlers await the same promise, so partition 1 is auto-committed just as the handler of partition 0 seeks back.
      // That commit must not include the record of partition 0.
      sim.send(0, 1)
      sim.send(1, 1)
      let write: Promise<void> | null = null
      const eachMessage: EachMessage = async ({ partition }) => {
        await (write ??= sleep(100).finally(() => (write = null)))
        if (partition === 0) consumer.seek(at(0))
      }
      const { consumer } = await sim.start({ eachMessage, autoCommitThreshold: 1, partitionsConsumedConcurrently: 2 })
      await sleep(1000)
      const commits = sim.recorder.log.filter(entry => entry.type === 'commit')
      const highestCommit = Math.max(0, ...commits.filter(c => c.partition === 0).map(({ offset }) => offset))
      return { highestCommit, other: sim.committed[1] }
    },
    expect: { highestCommit: 0, other: 1 },
  },

  'resolveOffset() takes effect after the handler has returned': {
    breaks: { lost: resolvesLate, skipped: resolvesLate, foreignCommit: resolvesLate },
    async run(sim) {
      sim.fill(2, { batches: 3 })
      const firsts: unknown[] = []
      const eachBatch: EachBatch = async ({ batch, pause, resolveOffset }) => {
        firsts.push(batch.firstOffset())
        sleep(200)
          .then(() => resolveOffset(batch.lastOffset()))
          .then(pause())
      }
      await sim.start({ eachBatch, eachBatchAutoResolve: false }, { ...quick, maxBytesPerPartition: 100 })
      await sleep(5000)
      return { firsts }
    },
    expect: { firsts: ['0', '2', '4'] },
  },
} satisfies Scripts
