// Services that drop the records of a failed transaction, and write later ones. A refusal would lose the dropped ones, so
// without `onPartitionsLost` only a transaction with an offset of a running call is refused.
import type { RunOptions, Service } from '../../driver/service'
import { at, none, range, sleep, topic } from '../helpers'
import { log, once, world } from '../producer-per-pod'
import { type Script, type Scripts, withoutStock } from '../script'
import { type Row, rowOf, rowsOf } from '../stores'

/** Stops `pod`, and lets another one write whatever the group has not committed. */
async function replace(pod: Service, start: ReturnType<typeof world>['start']) {
  await pod.consumer.disconnect()
  await start(write => ({ eachBatch: payload => write(rowsOf(payload)) }))
  await sleep(15_000)
}

/** One flush meets a drop-out. The next comes when the pod has its partition again, but has not read it yet. */
const restOfTheBuffer = withoutStock(async testbed => {
  const { start, dropOut, expect } = world(testbed, { records: 10 })
  const buffer: Row[] = []
  const assignor = { onPartitionsAssigned: () => buffer.length > 0 && write(buffer.splice(0)) }
  const { write } = await start(() => ({ eachMessage: payload => buffer.push(rowOf(payload)) }), { assignor })
  await sleep(1000)
  await Promise.all([dropOut(2000), write(buffer.splice(0, 5)).catch(log)])
  await sleep(5000).then(() => write(buffer.splice(0)))
  expect(undefined, none)
})

/** Half of a buffer is written during a drop-out. The service writes the rest later, and then another pod takes over. */
const restAfter = (event: 'a stop' | 'a CRASH' | 'one repeated record' | 'a seek') =>
  withoutStock(async testbed => {
    const { sim, database, failures, start, dropOut } = world(testbed, { records: 10 })
    const buffer: Row[] = []
    let hasDroppedOut = false
    const eachMessage: RunOptions['eachMessage'] = payload => {
      if (hasDroppedOut && event === 'a CRASH') throw new Error('the handler has failed')
      buffer.push(rowOf(payload))
      if (hasDroppedOut) payload.pause()
    }
    const { pod, write } = await start(() => ({ eachMessage }))
    await sleep(1000)
    if (event === 'a stop' || event === 'a seek') pod.consumer.pause([{ topic }])
    hasDroppedOut = true
    await Promise.all([dropOut(2000), write(buffer.splice(0, 5)).catch(log)])
    await sleep(5000)
    if (event === 'a stop') await pod.consumer.stop()
    if (event === 'a seek') pod.consumer.seek(at(0))
    await sleep(500).then(() => write(buffer.splice(0, 5)))
    await replace(pod, start)
    sim.check('refusals', failures.length, 0)
    sim.check('lost', database.lost, 0)
    sim.check('committed', sim.committed[0], 10)
  })

/**
 * A part of a buffer is written during a drop-out, and the rest comes again behind itself. Then the pod is gone, drops out
 * again, or empties its buffer and gets a new record.
 */
const restBeforeRepeats = (next: 'is gone' | 'drops out again' | 'goes on') =>
  withoutStock(async testbed => {
    const { sim, database, failures, start, dropOut } = world(testbed, { records: 10 })
    const buffer: Row[] = []
    const { pod, write } = await start(() => ({ eachMessage: payload => buffer.push(rowOf(payload)) }))
    // The service sends the highest offset of a transaction's records.
    const take = (count: number) => buffer.splice(0, count).sort((a, b) => a.offset - b.offset)
    const writeWhileOut = (count: number) =>
      Promise.all([dropOut(3000), sleep(2000).then(() => write(take(count)).catch(log))])
    await sleep(1000).then(() => writeWhileOut(5))
    await sleep(5000)
    sim.check('buffered', buffer.length, 10)
    if (next === 'drops out again') await writeWhileOut(7).then(() => sleep(5000))
    await write(buffer.splice(0, 3))
    if (next === 'goes on') {
      await write(buffer.splice(0))
      sim.send(0, 1)
      await sleep(1000).then(() => write(buffer.splice(0)))
      sim.check('committedByIt', await sleep(1000).then(() => sim.committed[0]), 11)
    }
    await replace(pod, start)
    sim.check('refusals', failures.length, 0)
    sim.check('lost', database.lost, 0)
  })

/** A call writes each record in a transaction of its own, and goes on after a refusal. No further records come. */
const recordByRecord = (waitMs: number) =>
  withoutStock(async testbed => {
    const { sim, start, expelAndWait, expect } = world(testbed, { records: 10 })
    const fault = once(() => expelAndWait(waitMs))
    await start(write => ({
      async eachBatch(payload) {
        for (const row of rowsOf(payload)) await write([row], row.offset === 3 ? fault : log).catch(() => sleep(500))
      },
    }))
    await sleep(25_000)
    sim.check('committed', sim.committed[0], 10)
    expect(none, count => count === 7)
  })

/** A transaction in mid-batch is refused. Another pod writes its record and the next, and gives the partition back. */
const backInMidBatch = withoutStock(async testbed => {
  const { sim, start, expect } = world(testbed, { records: 10 })
  const fault = once(() => sleep(15_000))
  const { pod } = await start(write => ({
    async eachBatch(payload) {
      for (const row of rowsOf(payload)) await write([row], row.offset === 3 ? fault : log)
    },
  }))
  await sleep(1000).then(() => pod.process.freeze(12_000))
  const other = await start(write => ({
    eachBatch: payload => write(rowsOf(payload).slice(0, 2)).then(payload.pause),
  }))
  await sleep(12_000).then(() => other.pod.consumer.disconnect())
  await sleep(15_000)
  sim.check('committed', sim.committed[0], 10)
  sim.check('writers', sim.services.filter(pod => pod.sent('TxnOffsetCommit').length > 0).length, 2)
  expect(none, count => count === 1)
})

/** A call ends a chunk after 10 records or a second. A stall ends one early, so the retry's first chunk is longer. */
const timedChunks = withoutStock(async testbed => {
  const { sim, start, expelAndWait, expect } = world(testbed, { records: 200 })
  const fault = once(() => expelAndWait(5000))
  await start(write => ({
    async eachBatch(payload) {
      for (const rows = rowsOf(payload); rows.length > 0; ) {
        const chunk: Row[] = []
        for (const since = sim.now; chunk.length < 10 && sim.now - since < 1000 && rows.length > 0; ) {
          if (rows[0]!.offset === 12) await fault()
          chunk.push(rows.shift()!)
        }
        await write(chunk)
      }
    },
  }))
  await sleep(25_000)
  sim.check('committed', sim.committed[0], 200)
  expect(none, count => count === 1)
})

/** A call resolves each record before it writes that. Two of its transactions are refused, and no new records come. */
const resolvesFirst = withoutStock(async testbed => {
  const { sim, start, expelAndWait, expect } = world(testbed, { records: 10 })
  const faults: Record<number, () => unknown> = { 2: once(() => expelAndWait(3000)), 6: once(() => expelAndWait(3000)) }
  await start(write => ({
    async eachBatch(payload) {
      for (const row of rowsOf(payload)) {
        payload.resolveOffset(String(row.offset))
        await write([row], faults[row.offset])
      }
    },
  }))
  await sleep(25_000)
  sim.check('committed', sim.committed[0], 10)
  expect(none, count => count === 2)
})

/**
 * A handler fills a buffer, and writes five of its records during a drop-out. The next five are written later. The first
 * five are refused if they are the call's own, and then lost: that is the known limit in docs/guarantees.md.
 */
const flushesInItsCall = (how: 'eachBatch logs' | 'eachMessage throws') =>
  withoutStock(async testbed => {
    const { sim, database, failures, start, expelAndWait } = world(testbed, { records: 10 })
    const buffer: Row[] = []
    const fault = once(() => expelAndWait(0))
    const { pod, write } = await start(write => {
      const flush = once(() => write(buffer.splice(0, 5), fault))
      const add = async (...rows: Row[]) => buffer.push(...rows) === 10 && flush()
      return how === 'eachBatch logs'
        ? { eachBatch: payload => add(...rowsOf(payload)).catch(log) }
        : { eachMessage: payload => add(rowOf(payload)) }
    })
    await sleep(10_000).then(() => write(buffer.splice(0, 5)))
    await replace(pod, start)
    sim.check('refusals', failures.length, how === 'eachBatch logs' ? 1 : 0)
    sim.check('lost', database.lost, how === 'eachBatch logs' ? 5 : 0)
  })

/** Both halves of a buffer are written during a drop-out, and the second once more afterwards. */
const retriesOneHalf = withoutStock(async testbed => {
  const { sim, database, failures, start, dropOut } = world(testbed, { records: 10 })
  const buffer: Row[] = []
  const { pod, write } = await start(() => ({ eachMessage: payload => buffer.push(rowOf(payload)) }))
  await sleep(1000)
  void dropOut(4000)
  for (const from of [0, 5]) await sleep(1500).then(() => write(buffer.slice(from, from + 5)).catch(log))
  await sleep(10_000).then(() => write(buffer.slice(5, 10)))
  await replace(pod, start)
  sim.check('refusals', failures.length, 0)
  sim.check('lost', database.lost, 0)
})

/** A timer writes the whole buffer, and a record arrives during a flush that meets a drop-out. Later the partition moves. */
const movesAfterADropOut = withoutStock(async testbed => {
  const { sim, database, failures, start, dropOut } = world(testbed, { records: 10 })
  const buffer: Row[] = []
  const { pod, write } = await start(() => ({ eachMessage: payload => buffer.push(rowOf(payload)) }))
  await sleep(1000).then(() => write(buffer.splice(0, 4)))
  const fault = async () => {
    sim.send(0, 1)
    await sleep(1000)
    void dropOut(2000)
  }
  await write(buffer.splice(0), fault).catch(log)
  await sleep(8000).then(() => write(buffer.splice(0)))
  const repeatedBefore = database.repeated
  await replace(pod, start)
  sim.check('refusals', failures.length, 0)
  sim.check('lost', database.lost, 0)
  sim.check('repeatedByTheMove', database.repeated - repeatedBefore, 0)
  sim.check('committed', sim.committed[0], 11)
})

/**
 * A timer flushes the buffer during a drop-out, while a call is slow before its record 5. The call then adds that record,
 * and the timer flushes it before the pod has joined again. The first flush has offsets of an `eachBatch`, and is refused.
 */
const besideALateCall =
  (each: 'eachMessage' | 'eachBatch'): Script =>
  async testbed => {
    const { sim, database, failures, start, dropOut } = world(testbed, { records: 6 })
    const buffer: Row[] = []
    const slow = once(() => sleep(3500))
    async function add(rows: Row[]) {
      for (const row of rows) {
        if (row.offset === 5) await slow()
        buffer.push(row)
      }
    }
    const { write } = await start(() =>
      each === 'eachBatch'
        ? { eachBatch: payload => add(rowsOf(payload)) }
        : { eachMessage: payload => add([rowOf(payload)]) },
    )
    void sleep(500).then(() => dropOut(6000))
    for (const _ of range(20)) {
      await sleep(1000)
      if (buffer.length > 0) await write(buffer.splice(0)).catch(log)
    }
    sim.check('lost', database.lost, none)
    sim.check('refusals', failures.length, count => count === (each === 'eachBatch' ? 2 : 0))
  }

export default {
  'fencing: the rest of a buffer loses nothing when the partition is back': restOfTheBuffer,
  'fencing: the rest of a buffer loses nothing after a stop': restAfter('a stop'),
  'fencing: the rest of a buffer loses nothing after a CRASH': restAfter('a CRASH'),
  'fencing: the rest of a buffer loses nothing after one repeated record': restAfter('one repeated record'),
  'fencing: the rest of a buffer loses nothing after a seek': restAfter('a seek'),
  'fencing: the rest of a buffer loses nothing when repeated records are behind it': restBeforeRepeats('is gone'),
  'fencing: the rest of a buffer loses nothing after a second drop-out': restBeforeRepeats('drops out again'),
  'fencing: the rest of a buffer loses nothing before a new record': restBeforeRepeats('goes on'),
  'fencing: the rest of a buffer covers the dropped part if eachBatch logs the refusal':
    flushesInItsCall('eachBatch logs'),
  'fencing: the rest of a buffer loses nothing if eachMessage writes earlier records':
    flushesInItsCall('eachMessage throws'),
  'fencing: the rest of a buffer loses nothing if it is written twice': retriesOneHalf,
  'fencing: a timer that is refused beside a late call loses nothing': besideALateCall('eachBatch'),
  "fencing: a timer's flush of earlier records is not taken for a late call's": besideALateCall('eachMessage'),
  'fencing: a refused call that cuts its batch into other chunks repeats nothing': timedChunks,
  'fencing: a refused call that resolves its records before it writes them repeats nothing': resolvesFirst,
  'fencing: a call that is refused after the rejoin repeats nothing': recordByRecord(5000),
  'fencing: a call that is refused before and after the rejoin repeats nothing': recordByRecord(0),
  'fencing: a partition that comes back in mid-batch repeats nothing': backInMidBatch,
  'fencing: a move after a drop-out repeats nothing that a timer has written': movesAfterADropOut,
} satisfies Scripts
