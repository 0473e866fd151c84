import { expect, jest, test } from '@jest/globals'
import type { PartitionsEvent } from '../../options'
import { commitTimeoutMs, Ownership } from './ownership'
import { fakeConsumer, fakeMember, t } from './testing/fake-group'
import { after, never, pass, timed } from './testing/fake-timers'

/** A member that consumes t-0 and t-1. `calls` lists its commits and callbacks from then on; a callback takes 10 ms. */
async function start() {
  const calls: string[] = []
  const note = (name: string) =>
    jest.fn(({ partitions, generation, memberId }: PartitionsEvent) => {
      calls.push(`${name} ${partitions.t} of ${memberId} in ${generation}`)
      return after<void>(10)
    })
  const options = {
    onPartitionsAssigned: note('assigned'),
    onPartitionsRevoked: note('revoked'),
    onPartitionsLost: note('lost'),
  }
  const member = fakeMember(options)
  const { busy, consumer, listener } = fakeConsumer()
  consumer.flush.mockImplementation(async partitions => void calls.push(`commit ${partitions.map(({ id }) => id)}`))
  const ownership = new Ownership(member.membership, member.group, consumer, listener)
  await timed(ownership.accept(member.partitions.held))
  expect(calls.splice(0)).toEqual(['assigned 0,1 of a in 1'])
  return { ...member, busy, consumer, ownership, calls, options }
}

test('each revoked partition is committed and released when its own handler has returned', async () => {
  const { ownership, partitions, busy, calls, membership, consumer } = await start()
  const state = () => [ownership.isDraining, ownership.isReleasing, ownership.releasedAt, partitions.held.length]
  partitions.revokeAll()
  busy.add(1)
  await ownership.accept([])
  ownership.releaseIdle()
  await pass(5)
  ownership.releaseIdle()
  expect([...state(), membership.rejoinReason]).toEqual([true, true, 10, 2, null])
  await pass(5)
  expect([...state(), membership.rejoinReason]).toEqual([true, false, 10, 1, 'revoked partitions were released'])
  expect(calls).toEqual(['commit 0', 'revoked 0 of a in 1', 'commit 0'])
  expect(consumer.phasesChanged).toHaveBeenCalledTimes(2)
})

test('co-partitioned partitions wait for each other, and an event has the latest generation of its partitions', async () => {
  const { ownership, partitions, subscription, consumer, calls } = await start()
  subscription.configure(subscription.strategies, { coPartitioned: [['x'], ['u', 't']] })
  partitions.assign([...t(1), { topic: 'u', partitions: [0] }, { topic: 'v', partitions: [0] }], 2)
  consumer.isBusy = ({ topic }) => topic === 'u'
  partitions.revokeAll()
  ownership.releaseIdle()
  await pass(10)
  expect(partitions.held.map(({ name }) => name)).toEqual(['t-0', 'u-0'])
  expect(calls).toContain('revoked 1 of a in 2')
})

test.each([
  ['its commit', 2, 'lost 0,1 of a in 1'],
  ['onPartitionsRevoked', 7, 'revoked 0,1 of a in 1'],
])('partitions that are lost during %s end with one callback, and start no round', async (_, ms, call) => {
  const { ownership, partitions, consumer, calls, membership } = await start()
  consumer.flush.mockImplementationOnce(() => after(5))
  partitions.revokeAll()
  ownership.releaseIdle()
  await pass(ms)
  ownership.lose()
  await pass(100)
  expect([calls.filter(each => each !== 'commit '), membership.rejoinReason]).toEqual([[call], null])
})

test('onPartitionsLost waits for the running handlers of its partitions', async () => {
  const { ownership, busy, calls, membership } = await start()
  busy.add(1).add(2)
  ownership.lose()
  await pass(1000)
  expect(calls).toEqual([])
  busy.delete(1)
  membership.changed.notify()
  await pass(0)
  expect(calls).toEqual(['lost 0,1 of a in 1'])
})

test('a handler that hangs delays onPartitionsLost by half a session', async () => {
  const { ownership, busy, calls, membership } = await start()
  busy.add(1)
  ownership.lose()
  await pass(membership.config.sessionTimeout / 2 - 1)
  expect(calls).toEqual([])
  await pass(1)
  expect(calls).toEqual(['lost 0,1 of a in 1'])
})

test('no record is handled until onPartitionsLost has finished, or half a session has passed', async () => {
  const { ownership, partitions, callbacks } = await start()
  callbacks.options = { onPartitionsLost: never }
  ownership.lose()
  expect(await timed(ownership.accept(partitions.assign(t(0), 2)))).toEqual([undefined, 15_000])
  expect(partitions.active).toHaveLength(1)
})

test('a member waits for a commit without a limit, but not once it stops', async () => {
  const { ownership, partitions, consumer, membership, lines } = await start()
  consumer.flush.mockImplementation(never)
  partitions.revokeAll()
  ownership.releaseIdle()
  await pass(60_000)
  membership.enter('leaving')
  const released = membership.changed.until(() => partitions.held.length === 0)
  expect(await timed(released)).toEqual([undefined, commitTimeoutMs + 10])
  const fields = { event: 'commit-failed', timeoutMs: commitTimeoutMs }
  expect(lines).toMatchObject([{ level: 'warn', fields, message: expect.stringContaining('handled again') }])
})
