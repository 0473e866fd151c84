import { beforeEach, expect, jest, test } from '@jest/globals'
import { Condition } from '../../support/timing'
import { after, never, timed, useFakeTimers } from './testing/fake-timers'
import { Waits } from './waits'

beforeEach(() => useFakeTimers())

test.each<[string, (waits: Waits) => Promise<unknown>]>([
  ['forChange', waits => waits.forChange()],
  ['forInterruption', waits => waits.forInterruption()],
  ['forRequest', waits => waits.forRequest(never)],
])('each interruption ends one %s(), whether it comes before or during the wait', async (_, wait) => {
  const waits = new Waits(new Condition())
  waits.interrupt('first')
  waits.interrupt('second')
  setTimeout(() => waits.interrupt('third'), 10)
  const next = () => timed(wait(waits).catch(reason => reason))
  expect(await next()).toEqual(['first', 0])
  expect(await next()).toEqual(['second', 0])
  expect(await next()).toEqual(['third', 10])
})

test('a request waits for the one before it, even if that was interrupted', async () => {
  const waits = new Waits(new Condition())
  setTimeout(() => waits.interrupt('lost'), 10)
  await expect(timed(waits.forRequest(() => after(30).then(() => Promise.reject('late'))))).rejects.toBe('lost')
  const ended = jest.fn()
  void waits.requestEnded.then(ended)
  expect(await timed(waits.forRequest(() => after(5, ended.mock.calls.length)))).toEqual([1, 25])
})
