import { expect, test } from '@jest/globals'
import { records } from '../testing/fake-run'
import { KnownLog } from './known-log'

const epochs = (firstEpoch: number, lastEpoch = firstEpoch) => records(0, 20, { firstEpoch, lastEpoch })

/** Notes a Fetch response, and returns whether its records may be used. */
function receive(log: KnownLog, ...response: Parameters<KnownLog['noteResponse']>): boolean {
  log.noteResponse(...response)
  return !log.needsCheck
}

test('only a leader that replaces another calls for a check, even after a time without any', () => {
  const log = new KnownLog()
  const changesTo = (nodeId: number | undefined) => {
    const isNew = log.isNewLeader(nodeId)
    log.noteLeader(nodeId)
    return isNew
  }
  expect([undefined, 1, 1, undefined, 1].some(nodeId => changesTo(nodeId) || log.needsCheck)).toBe(false)
  expect([undefined, 2, 2].map(nodeId => changesTo(nodeId))).toEqual([false, true, false])
  expect(log.needsCheck).toBe(true)
})

test('a response that begins with records of a new leader is refused until the log has been checked, once', () => {
  const log = new KnownLog()
  expect([receive(log, epochs(0), 0n), receive(log, records(20, 20), 0n), log.epoch]).toEqual([true, true, 0])
  expect([receive(log, epochs(1, 3), 0n), receive(log, epochs(0), 0n), log.epoch]).toEqual([false, false, 0])
  log.checked()
  expect([receive(log, epochs(1, 3), 0n), receive(log, epochs(3), 0n), log.epoch]).toEqual([true, true, 3])
  expect(receive(new KnownLog(), epochs(5), 0n)).toBe(true)
})

test.each([
  [5n, 5n, true],
  [6n, 5n, false],
  [1n, 0n, false],
  [6n, -1n, true],
])(
  'the first response is refused if the log ends before the committed offset (%#)',
  (committed, highWatermark, isOk) => {
    const log = new KnownLog()
    expect(receive(log, records(0, 0, { highWatermark }), committed)).toBe(isOk)
    log.checked()
    expect(receive(log, records(0, 0, { highWatermark }), committed)).toBe(true)
  },
)

test.each<[string, number, number[], boolean, number]>([
  ['deleted by retention', 4, [5, 30, 30, -1], false, 5],
  ['at the start', 5, [5, 30, 30, -1], false, 5],
  ['at the high watermark', 15, [5, 10, 15, -1], true, 15],
  ['beyond the end, from the beginning', 16, [5, 10, 15, 8], true, 5],
  ['beyond the end, without epochs', 16, [5, 10, 15, -1], false, 10],
  ['beyond the end, with nothing fetched lost', 40, [5, 30, 30, 20], false, 30],
  ['at the end of the epoch', 12, [5, 30, 30, 12], false, 12],
  ['after lost records', 20, [5, 30, 30, 12], false, 12],
  ['after lost records, at the high watermark', 20, [5, 20, 20, 12], true, 12],
  ['after records that are all lost', 20, [0, 30, 30, 0], false, 0],
  ['after lost records, in an open transaction', 20, [5, 10, 30, 12], false, 10],
  ['after lost and deleted records', 20, [15, 30, 30, 12], false, 15],
  ['sought past the lost records', 21, [5, 30, 30, 12], false, 21],
])('where a reader goes on whose position is %s', (_, position, offsets, fromBeginning, expected) => {
  const log = new KnownLog()
  receive(log, epochs(0), 0n)
  const [start, end, highWatermark, epochEnd] = offsets.map(BigInt) as [bigint, bigint, bigint, bigint]
  expect(log.resumeAt(BigInt(position), { start, end, highWatermark, epochEnd }, fromBeginning)).toBe(BigInt(expected))
})
