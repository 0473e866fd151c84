import { expect, jest, test } from '@jest/globals'
import { type AssignmentExtension, noAssignmentExtension } from '../protocol'
import { HandOver } from './hand-over'
import type { Group, Membership } from './membership'
import type { Round } from './reporter'
import { withFakeTimers } from './testing/fake-timers'

withFakeTimers()

/** Makes the `HandOver` of a new member, with a timeout of 1 s. `round(told)` ends a round with the leader's words. */
function start() {
  const rejoin = jest.fn()
  const reporter = { log() {}, stateChanged() {}, handOverTimedOut() {} }
  const options = { handOverTimeoutMs: 1000, version: '2', onWarmUp: () => new Promise(() => {}) }
  const group = { reporter, subscription: {}, coordinator: { instanceId: null } } as unknown as Group
  const handOver = new HandOver({ options, rejoin } as unknown as Membership, group, () => false)
  const round = (told: Partial<AssignmentExtension>) =>
    handOver.roundEnded({ generation: 1 } as Round, { ...noAssignmentExtension, ...told }, [])
  return { handOver, round, rejoin }
}

test('a new member that is told to wait again after its time is up asks for its share, and does not wait for ever', async () => {
  const { handOver, round, rejoin } = start()
  round({ waiting: true })
  await jest.advanceTimersByTimeAsync(500)
  round({ incoming: [{ topic: 't', partitions: [0], from: 'a', isRevoked: false }] })
  expect(handOver.announce()?.waiting).toBe(true)
  await jest.advanceTimersByTimeAsync(500)
  expect(rejoin).not.toHaveBeenCalled()
  round({ waiting: true })
  expect(rejoin).toHaveBeenCalledTimes(1)
  expect(handOver.announce()?.waiting).toBe(false)
})
