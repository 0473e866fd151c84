/** Checks that `Ledger` finds lost and repeated records. Every integration test relies on that. */
import { beforeEach, expect, test } from '@jest/globals'
import { Ledger, recordKey } from './ledger'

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
  for (const each of [record(0), record(1), record(0, 7)]) ledger.acked.set(recordKey(each), { ...each, at: 0 })
  handle('a', 0, 1, 2)
  handle('a', 1, 2)
  await expect(ledger.nothingLost(0)).rejects.toThrow('Not handled: t-0@1,t-7@0')
})

test.each([
  ['a hand-over', false, ['repeatedWithoutCause']],
  ['a lost session that is reported after the next owner has joined', true, []],
])('a repeat of uncommitted work after %s', (_, isExpelled, broken) => {
  ledger.joined('a', { t: [0] }, 0)
  handle('a', 0, 1000, 2000)
  ledger.joined('b', { t: [0] }, 3000)
  handle('b', 0, 4000, 5000)
  if (isExpelled) ledger.expelled('a')
  expect(ledger.violations().map(({ rule }) => rule)).toEqual(broken)
})
