import { expect, jest, test } from '@jest/globals'
import { noHandOver } from '../../../assignment/subscription'
import type { AssignorOptions } from '../../../options'
import { type AssignmentExtension, noAssignmentExtension } from '../../../protocol'
import type { Round } from '../../../report/reporter'
import type { HandOverResult } from '../../../report/status'
import { blockCountsMs } from '../membership'
import { fakeMember, t } from '../testing/fake-group'
import { after, never, pass, timed } from '../testing/fake-timers'
import { HandOver } from './hand-over'

/** The `HandOver` of a member of version 2 that holds t-0 and t-1, with a timeout of 1 s. */
function running(options: AssignorOptions = {}) {
  const member = fakeMember({ version: '2', takeOverTimeoutMs: 1000, ...options })
  const handler = { isFailing: false }
  const handOver = new HandOver(member.membership, member.group, () => handler.isFailing)
  const round = (told: Partial<AssignmentExtension>, rest: Partial<Round> = {}) =>
    handOver.roundEnded(
      { generation: 2, isCooperative: true, ...rest } as Round,
      { ...noAssignmentExtension, ...told },
      [],
    )
  const release = () => member.partitions.giveUp(member.partitions.held.slice(0, 1))
  return { ...member, handOver, handler, round, release }
}

const incoming = [{ topic: 't', partitions: [2], from: 'b', isRevoked: false }]
const saying = (text: string) => expect.stringContaining(text)

test('what a member tells its leader', () => {
  const { handOver, handler, round, membership, group } = running()
  expect(handOver.announce()).toEqual({ ...noHandOver, version: '2', waiting: true })
  handler.isFailing = true
  round({ incoming })
  round({ incoming }, { generation: 3 })
  expect(handOver.announce()).toEqual({ ...noHandOver, waiting: true, waitingSince: 2, incoming: t(2) })
  expect(membership.rejoinReason).toEqual(saying('is ready'))
  round({})
  expect(handOver.announce()).toEqual(noHandOver)
  group.subscription.rememberAssignment(1, t(0))
  expect(new HandOver(membership, group, () => false).announce()?.waiting).toBe(false)
  expect(running({ groupInstanceId: 'pod', onWarmUp() {} }).handOver.announce()).toMatchObject({
    waiting: false,
    warmsUp: true,
  })
})

test('a new member that is told to wait again after its time is up asks for its share, and does not wait for ever', async () => {
  const { handOver, round, membership } = running({ onWarmUp: never })
  round({ waiting: true })
  await pass(500)
  round({ incoming })
  expect(handOver.announce()?.waiting).toBe(true)
  await pass(500)
  expect(membership.rejoinReason).toBeNull()
  round({ waiting: true })
  expect([membership.rejoinReason, handOver.announce()?.waiting]).toEqual([saying('takeOverTimeoutMs'), false])
})

test('with takeOverTimeoutMs 0 a member takes no part', () => {
  const { handOver, round, membership } = running({ takeOverTimeoutMs: 0 })
  round({ waiting: true })
  expect([handOver.announce(), membership.handOver]).toEqual([null, null])
})

test('a new member says once that it waits, and warns when it has waited in vain', async () => {
  const { round, lines, membership } = running()
  round({ waiting: true })
  await timed(after(999))
  round({ waiting: true })
  expect(membership.rejoinReason).toBeNull()
  await timed(after(1))
  expect(membership.rejoinReason).toEqual(saying('takeOverTimeoutMs'))
  expect(lines).toMatchObject([
    { level: 'info', fields: { event: 'hand-over-waiting', version: '2' }, message: saying('at most 1000 ms') },
    { fields: { event: 'hand-over-timeout', waitingFor: 'predecessor', timeoutMs: 1000 }, message: saying('.ready') },
  ])
})

test.each(['lost', 'stop'] as const)('%s() ends waits and warm-ups, and publishes that once', async method => {
  const { handOver, round, membership, reporter, lines } = running({ onWarmUp: never })
  const stateChanged = jest.spyOn(reporter, 'stateChanged')
  round({ waiting: true })
  round({ waiting: true, incoming })
  handOver[method]()
  handOver[method]()
  expect(stateChanged.mock.calls).toEqual(['waiting', 'warming-up', 'none'].map(state => ['hand-over', state]))
  if (method === 'stop') round({ waiting: true, incoming })
  expect([handOver.announce(), jest.getTimerCount()]).toMatchObject([{ incoming: [] }, method === 'stop' ? 0 : 1])
  await timed(after(2000))
  expect([membership.handOver, membership.rejoinReason, lines.length]).toEqual([null, null, 1])
})

test('a member leaves no timer once it has its place, and is no longer warming up when onWarmUp has returned', async () => {
  const { round, membership } = running({ onWarmUp: () => after(10) })
  round({ incoming })
  await timed(after(20))
  expect(membership.handOver).toBeNull()
  round({})
  expect(jest.getTimerCount()).toBe(0)
})

test('a leaving member announces itself, and reports what is left when its time is up', async () => {
  const { handOver, round, release, membership, lines } = running()
  const leaving = handOver.leave(500)
  expect([handOver.leave(9000) === leaving, membership.handOver]).toEqual([true, 'leaving'])
  // This round began before the leader could know.
  round({})
  await pass(0)
  expect(membership.rejoinReason).toEqual(saying('about to stop'))
  expect(handOver.announce()).toMatchObject({ leaving: true, waitingSince: 1 })
  release()
  round({ leaving: true })
  handOver.checkHandlers()
  expect(await timed(leaving)).toEqual([{ outcome: 'timeout', handedOver: { t: [0] }, remaining: { t: [1] } }, 500])
  expect(lines).toMatchObject([
    {
      level: 'info',
      fields: { event: 'hand-over-leaving', partitions: 2, timeoutMs: 500 },
      message: saying('2 partitions'),
    },
    { level: 'warn', fields: { waitingFor: 'successor', timeoutMs: 500 }, message: saying('taken 1 partition.') },
  ])
  handOver.stop()
  expect(membership.handOver).toBeNull()
})

test.each<['onWarmUp' | 'onPartitionsRevoked', (member: ReturnType<typeof running>) => unknown]>([
  ['onWarmUp', ({ round }) => round({ leaving: true, hasSuccessor: true })],
  ['onPartitionsRevoked', ({ partitions }) => partitions.revokeAll()],
])('the warning after a timeout names %s only to a service that has this callback', async (callback, happen) => {
  for (const hasCallback of [true, false]) {
    const member = running(hasCallback ? { [callback]() {} } : {})
    const leaving = member.handOver.leave(500)
    happen(member)
    await timed(leaving)
    expect(member.lines.at(-1)).toMatchObject({ fields: { event: 'hand-over-timeout' } })
    expect(member.lines.at(-1)!.message.includes(callback)).toBe(hasCallback)
  }
})

test.each<[HandOverResult['outcome'], (member: ReturnType<typeof running>) => unknown]>([
  ['complete', ({ release, round }) => [release(), round({ leaving: true }), release(), round({ leaving: true })]],
  ['unsupported-leader', ({ round }) => round({})],
  ['eager', ({ round }) => round({}, { isCooperative: false })],
  ['stopped', ({ handOver }) => handOver.lost()],
  ['failing', ({ handOver, handler }) => [(handler.isFailing = true), handOver.checkHandlers()]],
])('a hand-over under way ends with the outcome %s', async (outcome, happen) => {
  const member = running()
  const leaving = member.handOver.leave(500)
  member.handOver.announce()
  happen(member)
  const [result, ms] = await timed(leaving)
  expect([result.outcome, result.handedOver, ms]).toEqual([outcome, outcome === 'complete' ? { t: [0, 1] } : {}, 0])
  const skipped = ['complete', 'stopped'].includes(outcome) ? [] : [{ event: 'hand-over-skipped', outcome }]
  expect(member.lines.map(({ fields }) => fields)).toMatchObject([{ event: 'hand-over-leaving' }, ...skipped])
  expect(member.membership.rejoinReason).toBe('this member is about to stop')
})

test.each<[HandOverResult['outcome'], (member: ReturnType<typeof running>) => unknown]>([
  ['stopped', ({ handOver }) => handOver.stop()],
  ['stopped', ({ membership }) => membership.enter('stuck')],
  ['disabled', ({ membership }) => Object.assign(membership.options, { takeOverTimeoutMs: 0 })],
  ['static-member', ({ coordinator }) => coordinator.open('pod')],
  ['eager', ({ subscription }) => subscription.configure(['sticky'])],
  ['eager', ({ membership }) => Object.assign(membership.lastRound!, { isCooperative: false })],
  ['unsupported-leader', ({ membership }) => Object.assign(membership.lastRound!, { leaderId: '' })],
  ['no-version', ({ membership }) => Object.assign(membership.options, { version: null })],
])('handOver() returns at once with the outcome %s (%#)', async (outcome, prepare) => {
  const member = running()
  prepare(member)
  expect(await member.handOver.leave(1000)).toEqual({ outcome, handedOver: {}, remaining: { t: [0, 1] } })
  expect(member.membership.rejoinReason).toBeNull()
})

test.each([
  ['in Kubernetes warns once, with the remedy', { KUBERNETES_SERVICE_HOST: 'api' }, {}, [['warn', 'metadata.name']]],
  ['elsewhere names the option once', {}, {}, [['info', '"version"']]],
  ['logs nothing if hand-overs are turned off', { KUBERNETES_SERVICE_HOST: 'api' }, { takeOverTimeoutMs: 0 }, []],
])('handOver() without a version %s', async (_, env, options, expected) => {
  jest.replaceProperty(process, 'env', env)
  const { handOver, membership, lines } = running(options)
  Object.assign(membership.options, { version: null })
  await Promise.all([handOver.leave(1000), handOver.leave(1000)])
  const fields = { event: 'hand-over-no-version' }
  expect(lines).toMatchObject(expected.map(([level, text]) => ({ level, fields, message: saying(text!) })))
})

test.each([
  ['disabled', 0, false, 2],
  ['failing', 500, true, 2],
  ['complete', 0, false, 0],
  ['complete', 500, false, 0],
])(
  'the outcome is %s at once for timeoutMs %d, a failing handler: %s, and %d partitions',
  async (outcome, ms, isFailing, held) => {
    const { handOver, handler, partitions, membership, lines } = running()
    handler.isFailing = isFailing
    handOver.checkHandlers()
    partitions.giveUp(partitions.held.slice(held))
    membership.lastRound = null
    const logged = outcome === 'failing' ? [{ level: 'info', fields: { event: 'hand-over-skipped', outcome } }] : []
    expect([await timed(handOver.leave(ms)), lines]).toMatchObject([[{ outcome }, 0], logged])
  },
)

test.each([
  [0, 6000],
  [4000, 8000],
  [20_000, 30_000],
])('after the event loop was blocked for %d ms, a leaving member has a session of %d ms', (blockMs, sessionMs) => {
  const { handOver, membership } = running()
  membership.eventLoopWasBlocked(blockMs)
  expect(handOver.sessionMs).toBe(30_000)
  void handOver.leave(500)
  expect(handOver.sessionMs).toBe(sessionMs)
})

test('once a long block is forgotten, a shorter one since then still lengthens the session', async () => {
  const { handOver, membership } = running()
  for (const blockMs of [20_000, 4000]) {
    membership.eventLoopWasBlocked(blockMs)
    await pass(0.6 * blockCountsMs)
  }
  membership.eventLoopWasBlocked(0)
  void handOver.leave(500)
  expect(handOver.sessionMs).toBe(8000)
})
