import { beforeEach, expect, jest, test } from '@jest/globals'
import { after, never, pass, useFakeTimers } from '../loop/group/testing/fake-timers'
import { Alarm, OverdueWatch, whileOverdue } from './alarm'
import { maxDelayMs, now, timers } from './timing'

let times: number[] = []
const note = () => void times.push(now())

beforeEach(() => {
  useFakeTimers()
  times = []
})

test('an alarm rings once, at the earliest time that was asked for, and can then be set again', async () => {
  const alarm = new Alarm(note)
  for (const time of [300, 100, 200, Number.NaN, Number.POSITIVE_INFINITY]) alarm.ringBy(time)
  await pass(1000)
  alarm.ringBy(1500)
  await pass(1000)
  expect(times).toEqual([100, 1500])
})

test('an alarm that was cleared does not ring, and takes a later time', async () => {
  const alarm = new Alarm(note)
  alarm.ringBy(100)
  alarm.clear()
  await pass(150)
  alarm.ringBy(200)
  await pass(1000)
  expect(times).toEqual([200])
})

test('a time beyond the longest timer does not make an alarm ring at once', async () => {
  new Alarm(note).ringBy(3 * maxDelayMs)
  await pass(maxDelayMs)
  expect(times).toEqual([maxDelayMs])
})

test('if its timer is early, an alarm still passes the time that was asked for, so that something is due', async () => {
  new Alarm(time => times.push(time)).ringBy(100)
  timers.now = () => 99
  await pass(100)
  expect(times).toEqual([100])
})

test('an alarm does not keep the process alive', () => {
  const setTimer = jest.spyOn(timers, 'setTimeout')
  new Alarm(note).ringBy(100)
  expect((setTimer.mock.results[0]!.value as NodeJS.Timeout).hasRef()).toBe(false)
})

test('a response is overdue at its own time, although the alarm was set for an earlier one', async () => {
  const watch = new OverdueWatch()
  watch.end(watch.begin(100, 100, note))
  const slow = watch.begin(500, 200, note)
  await pass(1000)
  watch.end(slow)
  await pass(1000)
  expect(times.map(time => Math.round(time / 10) * 10)).toEqual([500, 700, 900])
})

test('a response that is read in the same iteration of the event loop is not overdue', async () => {
  const watch = new OverdueWatch()
  const awaited = watch.begin(100, 100, note)
  setTimeout(() => watch.end(awaited), 100)
  await pass(1000)
  expect(times).toEqual([])
})

test('a wait leaves no timer behind, and one that never ends is reported again and again', async () => {
  const quick = whileOverdue(after(10, 'done'), 100, note)
  await pass(10)
  expect([await quick, jest.getTimerCount()]).toEqual(['done', 0])
  void whileOverdue(never(), 100, note)
  await pass(350)
  expect(times).toHaveLength(3)
})
