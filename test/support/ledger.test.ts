/** Checks that `Ledger` finds lost, duplicated and concurrently handled records. Every integration test relies on that. */
import { beforeEach, expect, test } from '@jest/globals'
import { Ledger } from './ledger'

const record = (offset: number, partition = 0) => ({ topic: 't', partition, offset })
let ledger: Ledger

beforeEach(() => {
  ledger = new Ledger()
})

function handle(member: string, offset: number, start: number, end?: number): void {
  const call = ledger.started(member, record(offset), start)
  if (end !== undefined) ledger.ended(call, end)
}

test('a record is lost unless a handler has finished it', async () => {
  for (const each of [record(0), record(1), record(0, 7)]) ledger.acknowledged(each)
  handle('a', 0, 1, 2)
  handle('a', 1, 2)
  await expect(ledger.nothingLost(0)).rejects.toThrow('Not handled: t-0@1,t-7@0')
})

test.each([
  ['needless if it was committed before the member joined', '5', 3, 1],
  ['excused if it was committed after the member joined', '5', 6, 0],
  ['excused if only earlier records were committed', '4', 3, 0],
])('a duplicate is %s', (_, offset, at, needless) => {
  handle('a', 4, 1, 2)
  ledger.committed({ at, generation: 1, topics: [{ topic: 't', partitions: [{ partition: '0', offset }] }] })
  ledger.joined('b', 5)
  handle('b', 4, 7, 8)
  expect(ledger.needlessDuplicates()).toHaveLength(needless)
})

test('every call that starts during another call on its partition is an overlap', () => {
  handle('a', 0, 0, 100)
  handle('b', 1, 10, 20)
  handle('c', 2, 50, 60)
  handle('d', 3, 100, 110)
  ledger.started('e', record(0, 1), 5)
  expect(ledger.overlaps().map(({ second }) => second.member)).toEqual(['b', 'c'])
})

test.each(['died', 'resumed'] as const)('overlaps ignore only the call during which the member %s', fault => {
  handle('a', 0, 0)
  ledger[fault]('a', 5)
  handle(fault === 'died' ? 'b' : 'a', 1, 6)
  handle('c', 2, 7, 8)
  expect(ledger.overlaps()).toMatchObject([{ first: { offset: 1 }, second: { offset: 2 } }])
})
