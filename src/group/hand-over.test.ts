import { expect, jest, test } from '@jest/globals'
import { type AssignmentExtension, noAssignmentExtension } from '../protocol'
import { HandOver, type HandOverResult } from './hand-over'
import type { Group, Membership } from './membership'
import { Partitions } from './partitions'
import type { Round } from './reporter'
import { withFakeTimers } from './testing/fake-timers'

withFakeTimers()

/** Makes the `HandOver` of a new member, with a timeout of 1 s. `round(told)` ends a round with the leader's words. */
function start() {
  const rejoin = jest.fn()
  const reporter = { log() {}, stateChanged() {}, handOverTimedOut() {} }
  const options = { handOverTimeoutMs: 1000, version: '2', onWarmUp: () => new Promise(() => {}) }
  const partitions = new Partitions()
  const group = { reporter, partitions, subscription: { isCooperative: true }, coordinator: { instanceId: null } }
  const membership = { options, rejoin, isActive: true, isLeader: true, handOver: null, lastRound: { leaderId: 'a' } }
  const handOver = new HandOver(membership as unknown as Membership, group as unknown as Group, () => false)
  const round = (told: Partial<AssignmentExtension>) =>
    handOver.roundEnded({ generation: 1 } as Round, { ...noAssignmentExtension, ...told }, [])
  return { handOver, round, rejoin, membership, group }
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

test('a new member reports that it waits, then that it warms up, and offers to wait no more once it has its place', () => {
  const { handOver, round, membership } = start()
  const after = (told: Partial<AssignmentExtension>) => {
    round(told)
    return [membership.handOver, handOver.announce()?.waiting]
  }
  expect(after({ waiting: true })).toEqual(['waiting', true])
  expect(after({ incoming: [{ topic: 't', partitions: [0], from: 'a', isRevoked: false }] })).toEqual([
    'warming-up',
    true,
  ])
  expect(after({})).toEqual([null, false])
})

test.each<[HandOverResult['outcome'], (member: ReturnType<typeof start>) => unknown]>([
  ['stopped', ({ handOver }) => handOver.stop()],
  ['stopped', ({ membership }) => (membership.isActive = false)],
  ['disabled', ({ membership }) => (membership.options.handOverTimeoutMs = 0)],
  ['static-member', ({ group }) => Object.assign(group.coordinator, { instanceId: 'pod' })],
  ['eager', ({ group }) => (group.subscription.isCooperative = false)],
  ['eager', ({ membership }) => Object.assign(membership.lastRound, { isCooperative: false })],
  ['unsupported-leader', ({ membership }) => (membership.lastRound.leaderId = '')],
  ['no-version', ({ membership }) => Object.assign(membership.options, { version: null })],
])('handOver() returns at once with the outcome %s (%#)', async (outcome, prepare) => {
  const member = start()
  member.group.partitions.assign([{ topic: 't', partitions: [0] }], 1)
  prepare(member)
  expect(await member.handOver.leave(1000)).toEqual({ outcome, handedOver: {}, remaining: { t: [0] } })
  expect(member.rejoin).not.toHaveBeenCalled()
})
