// Tests of sinks: services that buffer records and whose REBALANCING or GROUP_JOIN listener drops or writes the buffer.

import type { EachBatch, Service, ServiceOptions } from '../../driver/service'
import { createRandom } from '../../runtime/random'
import { at, atMost, joinsInTraffic, quick, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Expectations, Setup, Testbed } from '../testbed'

interface Sink {
  event?: 'REBALANCING' | 'GROUP_JOIN'
  /** The listener empties the buffer at once, or after it has written and committed it. */
  listener?: 'discards' | 'flushes'
  /** With `resolve`, autoCommit is on, and `eachBatch` writes the buffer and resolves its records before it returns. */
  commits?: 'commitOffsets' | 'transaction' | 'resolve'
  isBatch?: boolean
  concurrency?: number
  recordMs?: number
  writeMs?: number
  flushMs?: number
  options?: ServiceOptions
  setUp?(service: Service): void
}
type Test = Setup & { lost?: number; expect?: Expectations }
type Start = () => Promise<Service>
type Play = (sim: Testbed, start: Start) => Promise<unknown>
type BeforeJoin = (first: Service, sim: Testbed) => Promise<void>

/** Starts a sink, which adds the records that it has written to `written`. */
function startSink(sim: Testbed, written: Set<string>, sink: Sink): Promise<Service> {
  const { event = 'REBALANCING', listener = 'discards', commits = 'commitOffsets', recordMs = 10, writeMs = 0 } = sink
  const service = sim.service(sink.options)
  const resolvers = new Map<number, (offset: string) => void>()
  let buffer: { partition: number; offset: number }[] = []
  let flushing = Promise.resolve()
  const writeAndCommit = async () => {
    const records = buffer.splice(0)
    if (records.length === 0) return
    if (writeMs) await sleep(writeMs)
    for (const { partition, offset } of records) written.add(`${partition}@${offset}`)
    const last = [...new Map(records.map(({ partition, offset }) => [partition, offset]))]
    const partitions = last.map(([partition, offset]) => at(offset + 1, partition))
    if (commits === 'resolve') for (const [partition, offset] of last) resolvers.get(partition)?.(String(offset))
    else if (commits === 'transaction') await service.transact({ topics: [{ topic, partitions }] })
    else await service.consumer.commitOffsets(partitions)
  }
  const flush = () => (flushing = flushing.then(writeAndCommit).catch(() => {}))
  const timer = commits === 'resolve' ? undefined : setInterval(flush, sink.flushMs ?? 5000)
  const add = async (partition: number, offset: string) => {
    buffer.push({ partition, offset: Number(offset) })
    await sleep(recordMs)
  }
  service.on('STOP', () => clearInterval(timer))
  service.on(event, async () => {
    if (listener === 'flushes') await flush()
    buffer = []
  })
  sink.setUp?.(service)
  const common = { autoCommit: commits === 'resolve', partitionsConsumedConcurrently: sink.concurrency ?? 1 }
  if (!sink.isBatch) return service.start({ ...common, eachMessage: each => add(each.partition, each.message.offset) })
  return service.start({
    ...common,
    eachBatchAutoResolve: commits !== 'resolve',
    async eachBatch({ batch: { partition, messages }, resolveOffset }) {
      resolvers.set(partition, resolveOffset)
      for (const { offset } of messages) await add(partition, offset)
      if (commits === 'resolve') await flush()
    },
  })
}

/** Builds a test in which `play` produces records and starts sinks. Each record must be written, except for `lost`. */
function losesNothing(play: Play, sink: Sink | ((sim: Testbed) => Sink) = {}, test: Test = {}): Script {
  return async testbed => {
    const { lost = 0, expect, ...setup } = test
    const sim = testbed({ partitions: 6, ...setup })
    const written = new Set<string>()
    const settings = typeof sink === 'function' ? sink(sim) : sink
    await play(sim, () => startSink(sim, written, settings))
    await sim.timeUntil(() => written.size === sim.sent)
    sim.check('lost', sim.sent - written.size, lost)
    sim.expect({ crashes: 0, ...expect })
  }
}

/** Like `losesNothing`, and the handlers get no more records again than with stock kafkajs. */
const repeatsNoMore = (play: Play, sink?: Sink) => losesNothing(play, sink, { expect: { duplicates: atMost(1) } })

/** A second member joins while the first has a full buffer, and has not committed yet. */
function joinsEarly(beforeJoin?: BeforeJoin): Play {
  return async (sim, start) => {
    const first = await start()
    await sleep(100)
    sim.fill(50)
    await sleep(3500)
    await beforeJoin?.(first, sim)
    await start()
  }
}

const joinsInMidBatch: Play = async (sim, start) => {
  sim.fill(100)
  await start()
  await sleep(300)
  await start()
}

/** Stock kafkajs does not wait for such a listener, so its commit is in time only if the round is slow. */
function writesAtRebalancing(assigner: 'cooperative' | 'sticky') {
  const test = { assigner, difference: 'rebalance', expect: { duplicates: 0 } } as const
  return losesNothing(joinsInTraffic, { listener: 'flushes', writeMs: 100 }, test)
}

/**
 * Builds a test of a service that discards its buffer, whose member the coordinator removes during a handler
 * call. If that call takes `slowCallMs`, it awaits `heartbeat()` before it adds its record, as the docs advise.
 */
function lostDuringACall(slowCallMs = 0): Script {
  return withoutStock(async testbed => {
    const why = 'the checker takes a buffered record for a handled one'
    const sim = testbed({ partitions: 1, breaks: { lost: why, foreignCommit: why } })
    let buffer: number[] = []
    let isSlow = false
    const written = new Set<number>()
    const flush = async () => {
      const rows = buffer.splice(0)
      for (const row of rows) written.add(row)
      if (rows.length > 0) await service.consumer.commitOffsets([at(rows.at(-1)! + 1)]).catch(() => {})
    }
    const service: Service = sim.service({
      assignor: {
        serviceKeepsUncommittedRecords: true,
        onPartitionsAssigned: () => sleep(3000),
        onPartitionsRevoked: flush,
        onPartitionsLost: () => void (buffer = []),
      },
    })
    await service.start({
      autoCommit: false,
      async eachMessage({ message, heartbeat }) {
        await sleep(100)
        if (isSlow) {
          isSlow = false
          await sleep(slowCallMs).then(heartbeat)
        }
        buffer.push(Number(message.offset))
      },
    })
    setInterval(flush, 5000)
    sim.send(0, 200)
    await sleep(8250)
    isSlow = slowCallMs > 0
    const { id } = sim.group.all[0]!
    sim.recorder.expelled(id)
    sim.group.leave({ memberId: id, instanceId: null })
    await sleep(120_000)
    sim.check('neverWritten', 200 - written.size, 0)
  })
}

const slowly = { flushMs: 40_000 }
const inBatches = { isBatch: true, recordMs: 30 }
const discards = (sink?: Sink, beforeJoin?: BeforeJoin) => repeatsNoMore(joinsEarly(beforeJoin), { ...slowly, ...sink })

export default {
  'a sink that discards its buffer at REBALANCING loses nothing': discards(),
  'a sink that discards its buffer at GROUP_JOIN loses nothing': discards({ event: 'GROUP_JOIN' }),
  'a sink that has onPartitionsRevoked too loses nothing': discards({
    options: { assignor: { onPartitionsRevoked() {} } },
  }),
  'a sink that seeks each partition that it gains to its start loses nothing': discards({
    event: 'GROUP_JOIN',
    setUp(service) {
      let had: number[] = []
      service.on('GROUP_JOIN', () => {
        for (const id of service.assigned) if (!had.includes(id)) service.consumer.seek(at(-2, id))
        had = service.assigned
      })
    },
  }),
  'a sink that has sought back after a failed write loses nothing': discards({}, ({ assigned, consumer }) => {
    for (const id of assigned) consumer.seek(at(49, id))
    return sleep(7000)
  }),
  'a sink whose first records come during a round loses nothing': losesNothing(async (sim, start) => {
    const [first] = [await start(), await start()]
    await sleep(10_000)
    first.onRequest = api => api === 'JoinGroup' && sim.sent === 0 && sim.fill(5)
    await start()
  }),
  'a sink loses nothing of a batch that it is buffering': losesNothing(joinsInMidBatch, {
    ...inBatches,
    flushMs: 1700,
  }),
  'a sink that resolves what it has written loses nothing': losesNothing(joinsInMidBatch, {
    ...inBatches,
    commits: 'resolve',
  }),
  'a sink goes back to the offset of its last transaction': discards({ commits: 'transaction' }, async (_, sim) => {
    await sleep(40_000)
    sim.fill(10)
    await sleep(1000)
  }),
  'a sink gets the records of a transaction again that its listener has aborted': losesNothing(
    joinsEarly(first => {
      const partitions = range(6).map(id => at(50, id))
      return first.transact({ topics: [{ topic, partitions }] }, { id: 'open', outcome: 'abort' })
    }),
    slowly,
  ),
  'a sink that commits uncommittedOffsets() does not commit what it has discarded': async testbed => {
    const sim = testbed({ partitions: 2, records: 10 })
    let buffered = 0
    let commit = async () => {}
    const eachBatch: EachBatch = ({ batch, commitOffsetsIfNecessary, uncommittedOffsets }) => {
      buffered += batch.messages.length
      commit = () => commitOffsetsIfNecessary(uncommittedOffsets())
    }
    const first = await sim.start({ eachBatch, autoCommit: false })
    first.on('GROUP_JOIN', () => {
      buffered = 0
      return commit()
    })
    await sleep(3000)
    await sim.start({ autoCommit: false })
    await sleep(15_000)
    sim.check('received', buffered + sim.handled.length, 20)
    sim.expect({ committed: [-1, -1] })
  },
  'a sink that commits at REBALANCING repeats nothing': repeatsNoMore(joinsInTraffic, { listener: 'flushes' }),
  'a sink that writes and then commits at REBALANCING repeats nothing': writesAtRebalancing('cooperative'),
  'an eager sink that writes and then commits at REBALANCING repeats nothing': writesAtRebalancing('sticky'),
  'a sink repeats no more than with stock when pods join in quick succession': repeatsNoMore(async (sim, start) => {
    sim.fill(100)
    for (const _ of range(4)) await Promise.any([start().then(() => sleep(800)), sleep(800)])
  }, slowly),

  'a sink that discards in onPartitionsLost loses nothing of a call that is running': lostDuringACall(),
  'a sink loses nothing of a call that outlasts onPartitionsLost and awaits heartbeat()': lostDuringACall(21_500),

  // As with stock kafkajs, the new owner of the other three partitions starts at their end.
  'a sink without fromBeginning and without a commit gets the records of its kept partitions again': losesNothing(
    joinsEarly(),
    { ...slowly, options: { fromBeginning: false } },
    {
      lost: 150,
      difference: 'no skipped records',
      breaks: { repeatedAfterCommit: 'the checker takes the end of the log, where m1 starts, for a commit' },
    },
  ),

  'a random sink loses nothing while members come and go': losesNothing(
    async (sim, start) => {
      const { int, chance, logUniform } = createRandom(sim.seed)
      const end = sim.stream(int(100, 400), int(1, 5))
      const members = [start()]
      for (const _ of range(5)) {
        await sleep(logUniform(50, 8000))
        const [leaver] = members.length > 1 && chance(0.4) ? members.splice(int(0, members.length - 1), 1) : []
        if (leaver) void leaver.then(({ consumer }) => consumer.disconnect())
        else members.push(start())
      }
      await Promise.all(members)
      end()
    },
    ({ seed }) => {
      const { pick, chance, logUniform } = createRandom(-seed)
      const commits = pick(['commitOffsets', 'commitOffsets', 'transaction', 'resolve'] as const)
      return {
        commits,
        event: pick(['REBALANCING', 'GROUP_JOIN'] as const),
        isBatch: commits === 'resolve' || chance(0.5),
        concurrency: pick([1, 3, 6]),
        recordMs: logUniform(1, 100),
        writeMs: pick([0, 20, 700]),
        flushMs: logUniform(200, 10_000),
        options: chance(0.7) ? quick : {},
      }
    },
  ),
} satisfies Scripts
