import { beforeEach, expect, jest, test } from '@jest/globals'
import { useFakeTimers } from '../group/testing/fake-timers'
import { fallingBehind, Lag, maxAgeMs } from './lag'

beforeEach(() => void useFakeTimers())

/** A partition with these lags, one for each minute, in each of which it has finished so many records. */
function partition(lags: number[], finished: number | number[] = 1000) {
  const cursor = { position: 0n }
  const lag = new Lag(cursor)
  for (const [minute, records] of lags.entries()) {
    cursor.position += BigInt(typeof finished === 'number' ? finished : finished[minute]!)
    lag.endSeen(cursor.position + BigInt(records))
    lag.minuteEnded()
  }
  return { lag }
}
const rising = (by: number) => [0, 1, 2, 3, 4, 5].map(minute => 5000 + by * minute)

test('the lag follows the position, and is unknown without one or without a recent end', () => {
  const cursor = { position: 3n as bigint | null }
  const lag = new Lag(cursor)
  expect(lag.records).toBeNull()
  lag.endSeen(10n)
  const lagAt = (position: bigint | null) => Object.assign(cursor, { position }) && lag.records
  expect([null, -1n, 12n, 4n].map(lagAt)).toEqual([null, null, 0, 6])
  jest.advanceTimersByTime(maxAgeMs + 1)
  expect(lag.records).toBeNull()
})

test('a response without news does not put off the retry of a failed lookup', () => {
  const lag = new Lag({ position: 3n })
  lag.endSeen(null, 1000)
  lag.endConfirmed(2000)
  expect([lag.records, lag.seenAt]).toEqual([null, 1000])
})

test.each<[string, boolean, Parameters<typeof partition>]>([
  ['a lag that grows', true, [rising(200)]],
  ['one that grows with a dip', true, [[0, 400, 380, 800, 900, 1300]]],
  ['one of slow records', true, [rising(3), 8]],
  ['one that has grown for four minutes', false, [rising(200).slice(1)]],
  ['one that wavers by a few slow records', false, [[0, 0, 1, 1, 2, 3], 8]],
  ['one that creeps in heavy traffic', false, [rising(2000), 1_000_000]],
  ['a steady one', false, [rising(0)]],
  ['a burst', false, [[0, 0, 9000, 8900, 8800, 8700]]],
  ['a minute without a finished record', false, [rising(200), [9, 9, 9, 0, 9, 9]]],
  ['a seek back', false, [rising(200), [9, 9, 9, -20, 9, 9]]],
])('%s: %s', (_, isBehind, series) => {
  expect(fallingBehind([partition(...series)], false).length > 0).toBe(isBehind)
})

test('the partitions are judged together, and the worst is named first', () => {
  const [wavering, bad, worse, shrinking] = [2, 200, 400, -600].map(by => partition(rising(by)))
  expect(fallingBehind([wavering!, bad!, worse!], false)).toEqual([worse, bad])
  expect(fallingBehind([bad!, worse!, shrinking!], false)).toEqual([])
})

test.each<[boolean, Parameters<Lag['minuteEnded']>[0][]]>([
  [true, ['awaited', 'awaited', 'awaited', 'awaited', 'awaited', 'awaited']],
  [true, ['awaited', 'awaited', 'awaited', 'awaited', 'running', 'running']],
  [false, ['running', 'running', 'running', 'running', 'running', 'running']],
  [false, ['awaited', 'awaited', null, 'awaited', 'awaited', 'awaited']],
])('without a finished record, a partition falls behind only if it has waited for its turn: %s, %j', (is, turns) => {
  const lag = new Lag({ position: 0n })
  for (const [minute, turn] of turns.entries()) {
    lag.endSeen(BigInt(200 * minute))
    lag.minuteEnded(turn)
  }
  expect(fallingBehind([{ lag }], false).length > 0).toBe(is)
})

test('a member stays behind for as long as its lag grows at all', () => {
  expect([1, 0].map(by => fallingBehind([partition(rising(by))], true).length)).toEqual([1, 0])
})
