import { expect, jest, test } from '@jest/globals'
import { now } from '../../support/timing'
import { pass } from '../group/testing/fake-timers'
import { fakeRun } from './testing/fake-run'

test('wake-ups share one pass, which looks only at the partitions named', async () => {
  const { run, a, b, passes } = fakeRun()
  for (const states of [
    [a, a],
    [b, a],
    [a, undefined, b],
  ]) {
    for (const state of states) run.wake(state)
    expect(jest.getTimerCount()).toBe(1)
    await pass()
  }
  expect(passes).toEqual([[0], [1, 0], 'all'])
})

test('a stop leaves no pass and no timer behind', async () => {
  const { run, passes } = fakeRun()
  run.wake()
  run.isDueOrWake(now() + 100)
  run.stop()
  await pass()
  run.wake()
  expect([passes, jest.getTimerCount()]).toEqual([[], 0])
})

test('one timer wakes the loop at the earliest time that is awaited', async () => {
  const { run, passes } = fakeRun()
  expect([0, 300, 100, 200].map(ms => run.isDueOrWake(now() + ms))).toEqual([true, false, false, false])
  await pass(99)
  expect(passes).toEqual([])
  await pass(500)
  expect(passes).toEqual(['all'])
  run.isDueOrWake(now() + 100)
  await pass(102)
  expect(passes).toEqual(['all', 'all'])
})

test('resuming a topic wakes the partitions that were found paused, once', async () => {
  const { run, a, b, assign, paused, passes } = fakeRun()
  paused.add(0).add(1)
  run.pauseChanged('t')
  run.pauseChanged('t', [7])
  expect([a, b, assign(2)].map(state => run.isWantedOrWake(state))).toEqual([false, false, true])
  for (const _ of [1, 2]) {
    run.pauseChanged('t')
    await pass()
  }
  expect(passes).toEqual([[0, 1]])
})

test('a read replica is used while it is in the metadata and has not expired', () => {
  const { run, a } = fakeRun()
  const brokerWith = (nodeId: number, ms: number) =>
    run.brokerOf(Object.assign(a, { readReplica: { nodeId, until: now() + ms } }))
  expect([brokerWith(2, 1), brokerWith(2, 0), brokerWith(3, 1)]).toEqual([2, 1, 1])
})

test('records are uncommitted from the earliest that a handler got, and control records never are', () => {
  const { a } = fakeRun({ autoCommit: false })
  a.committed.delivering(5n, 6n)
  a.cursor.resolved(5n)
  expect(a.hasUncommitted).toBe(false)
  a.committed.delivering(0n, 1n)
  a.committed.delivering(1n, 2n)
  expect([a.firstUncommitted, a.hasUncommitted]).toEqual([0n, true])
  a.committed.commitQueued(2n)
  expect(a.hasUncommitted).toBe(false)
})
