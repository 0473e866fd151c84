import { expect, test } from '@jest/globals'
import { pass } from '../../group/testing/fake-timers'
import { fakeRun, type Options, records } from '../testing/fake-run'
import { FetchEvents } from './fetch-events'

function start(options?: Options) {
  const fake = fakeRun(options)
  const fetchEvents = new FetchEvents(1, fake.run)
  const update = (isFetching: boolean) => {
    for (const state of [fake.a, fake.b]) fetchEvents.noteBatches(state)
    fetchEvents.update([fake.a, fake.b], false, isFetching)
  }
  return { ...fake, fetchEvents, update, starts: () => fake.events.fetchStarted.mock.calls.length }
}

test('FETCH_START and FETCH come in pairs around a request, however long it takes', async () => {
  const { a, fetchEvents, update, events, starts, passes } = start()
  update(false)
  fetchEvents.ended()
  expect(starts()).toBe(0)
  update(true)
  await pass(6000)
  a.batchesEnded++
  update(true)
  await pass(1)
  fetchEvents.ended()
  fetchEvents.ended()
  expect([events.fetchStarted.mock.calls, events.fetchEnded.mock.calls, passes]).toEqual([[[1]], [[1, 6001]], []])
})

test('two FETCH_START events without a batch between them mean that all partitions not paused are read', () => {
  const { a, b, fetchEvents, update, starts, paused } = start()
  const emitsAfter = (change: () => unknown) => {
    const before = starts()
    change()
    update(true)
    fetchEvents.ended()
    return starts() > before
  }
  expect(emitsAfter(() => {})).toBe(true)
  expect(emitsAfter(() => a.cursor.backlogSeen(false))).toBe(false)
  expect(emitsAfter(() => b.batchesEnded++)).toBe(true)
  expect(emitsAfter(() => b.cursor.backlogSeen(false))).toBe(true)
  expect(emitsAfter(() => b.cursor.recordsFetched(records(0, 1)))).toBe(false)
  expect(emitsAfter(() => paused.add(1))).toBe(true)
})

test.each([
  [5000, 5000],
  [0, 1],
])('with all paused and maxWaitTimeInMs %i, the events come every %i ms until the stop', async (maxWaitTime, ms) => {
  const { run, update, events, starts, paused, passes } = start({ maxWaitTime })
  paused.add(0).add(1)
  update(false)
  await pass(ms - 1)
  update(false)
  expect([starts(), passes]).toEqual([1, ['all']])
  await pass(1)
  update(false)
  expect([starts(), events.fetchEnded.mock.calls]).toEqual([2, [[1, ms]]])
  run.stop()
  await pass(ms)
  update(false)
  expect(starts()).toBe(2)
})
