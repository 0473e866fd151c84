import { channel } from 'node:diagnostics_channel'
import { beforeEach, expect, jest, test } from '@jest/globals'
import { ReportedGroup } from '../loop/group/testing/reported-group'
import type { AssignorOptions } from '../options'
import { stockName } from '../protocol'
import { timers } from '../support/timing'
import type { Round } from './reporter'

const memberId = (n: number) => `orders-${n}-2da6b6b8-c552-4e3e-ac1a-2c374b5cca3b`
const [a, b, c] = [memberId(1), memberId(2), memberId(3)]
const topics = { orders: 12 }
let now = 1_800_000_000_000

beforeEach(() => void jest.spyOn(timers, 'now').mockImplementation(() => now))

/** Returns a cooperative group of the members `a` and `b` that has settled. Its log lines so far are discarded. */
function pair(): ReportedGroup {
  const group = new ReportedGroup('cooperative-sticky')
  group.round([a], topics)
  group.round([a, b], topics, { stableAt: now })
  group.round([a, b], topics, { stableAt: now })
  group.takeLines()
  return group
}

const messagesOf = (group: ReportedGroup) => group.takeLines().map(({ message }) => message)
const linesOf = ({ lines }: ReportedGroup, event: string) => lines.filter(({ fields }) => fields.event === event)
const eventsOf = (group: ReportedGroup) => group.takeLines().map(({ fields }) => fields.event)

test('the first assignment does not count as moves', () => {
  const group = new ReportedGroup('sticky')
  group.round([a, b], topics)
  const common = { groupId: 'orders-service', generation: 1 }
  const counts = { members: 2, partitions: 12, moved: 0, kept: 0, durationMs: 12 }
  const rebalance = { event: 'rebalance', ...common, strategy: 'sticky', ...counts }
  expect(group.takeLines().map(Object.values)).toEqual([
    ['info', rebalance, 'First assignment: 12 partitions to 2 members'],
    ['info', { event: 'assignment', ...common, assigned: 6, gained: 6 }, 'Has 6 partitions: got orders 0,2,4,6,8,10'],
  ])
})

test('a cooperative rebalance logs one line with the moves of all its rounds', () => {
  const group = new ReportedGroup('cooperative-sticky')
  group.round([a], topics)
  group.takeLines()
  const stableAt = now
  now += 300
  group.round([a, b], topics, { stableAt })
  expect(group.takeLines().map(({ fields }) => fields)).toEqual([expect.objectContaining({ assigned: 6, revoked: 6 })])
  now += 100
  group.round([a, b], topics, { stableAt: now })
  const fields = { generation: 3, moved: 6, kept: 6, durationMs: 112, joined: 'orders-2' }
  const message = 'orders-2 joined: moved 6 of 12 partitions; the rebalance took 0.1 s'
  expect(group.takeLines()).toMatchObject([{ level: 'info', fields, message }])
  expect(group.reports.at(-1)!.finished).toMatchObject({ rounds: 2, joined: [b], left: [], pausedMs: 100 })
})

test.each([1, 2])('a rebalance has no time if the leader does not know when its round %d began', unknown => {
  const group = pair()
  for (const round of [1, 2]) group.round([a, b, c], topics, { noticedAt: round === unknown ? null : now })
  const { message, fields } = group.takeLines().at(-1)!
  expect(message).toBe('orders-3 joined: moved 4 of 12 partitions')
  expect(fields).not.toHaveProperty('durationMs')
  expect(group.reports.at(-1)!.finished!.durationMs).toBeNull()
})

test('no line, report or metric claims to know the pause of a member that has left, and may have been killed', () => {
  const { group, metrics } = measured()
  group.round([a, b], topics)
  group.takeLines()
  group.round([a], topics, { stableAt: now - 700 })
  const [line] = group.takeLines()
  expect(line!.message).toBe('orders-2 left: moved 6 of 12 partitions; the rebalance took 0.0 s')
  expect(line!.fields).not.toHaveProperty('pausedMs')
  expect([group.reports.at(-1)!.finished!.pausedMs, metrics.paused.mock.calls]).toEqual([null, []])
})

test.each([
  ['sticky', 'orders-3 joined: moved 4 of 12 partitions', undefined],
  ['range', 'orders-3 joined: moved 6 of 12 partitions (least possible 4)', 4],
] as const)('the least possible moves are logged only if they are fewer: %s', (strategy, message, minimumMoves) => {
  const group = new ReportedGroup(strategy)
  group.round([a, b], topics)
  group.takeLines()
  group.round([a, b, c], topics)
  const [line] = group.takeLines()
  expect([line!.message, line!.fields.minimumMoves]).toEqual([`${message}; the rebalance took 0.0 s`, minimumMoves])
})

test('a new version that crashes while it waits is named as it comes and goes', () => {
  const group = pair()
  group.round([a, b, c], topics, { says: { [a]: { version: '1' }, [c]: { version: '2', waiting: true } } })
  group.round([a, b], topics)
  expect(group.takeLines().map(({ message }) => message.split(':')[0])).toEqual(['orders-3 joined', 'orders-3 left'])
})

test('the moves of a hand-over are put down to the member that hands over', () => {
  const group = pair()
  const incoming = { orders: [6, 7, 8, 9, 10, 11] }
  group.round([a, b, c], topics, { says: { [b]: { leaving: true }, [c]: { waiting: true } } })
  for (const _ of ['revoked', 'assigned'])
    group.round([a, b, c], topics, { says: { [b]: { leaving: true }, [c]: { incoming } } })
  expect(messagesOf(group)).toEqual([
    expect.stringMatching(/^orders-3 joined, orders-2 handed over: moved 6 of 12 partitions/),
  ])
})

test('a leader that never saw the group stable omits pausedMs', () => {
  const group = new ReportedGroup('sticky')
  group.round([a], topics, { leaderId: b })
  group.round([a, c], topics)
  const [, rebalance] = group.takeLines()
  expect(rebalance!.fields).toMatchObject({ event: 'rebalance', moved: 6, kept: 6 })
  expect(group.reports.at(-1)!.finished!.pausedMs).toBeNull()
})

test('moves are not counted while a member runs stock kafkajs', () => {
  const group = new ReportedGroup('cooperative-sticky')
  group.round([a, b], topics, { protocol: stockName })
  group.round([a, c], topics, { protocol: stockName, hasStockMember: true })
  expect(group.takeLines().at(-1)).toMatchObject({
    fields: { members: 2, partitions: 12, joined: 'orders-3', left: 'orders-2' },
    message: expect.stringMatching(/^orders-3 joined, orders-2 left: all partitions were paused/),
  })
  group.round([a], topics)
  expect(eventsOf(group)).toContain('migration-complete')
})

test('a deploy of another assignor is not blamed on stock kafkajs alone', () => {
  const group = new ReportedGroup('roundrobin')
  // While old and new pods have different assignors, kafkajs' protocol is the only one that all of them offer.
  group.round([a, b], topics, { protocol: stockName })
  group.round([a], topics)
  expect(linesOf(group, 'rebalance')[0]!.message).not.toContain('kafkajs')
  expect(linesOf(group, 'assignment')[0]!.message).toContain('or a different assignor')
  expect(linesOf(group, 'migration-complete')[0]!.message).not.toContain('kafkajs')
})

test('partitions added to a topic do not count as moved', () => {
  const group = pair()
  group.round([a, b], { orders: 16 }, { stableAt: now })
  expect(group.takeLines()[0]).toMatchObject({
    fields: { partitions: 16, moved: 0, kept: 12 },
    message: 'topics grew: orders: moved 0 of 16 partitions; the rebalance took 0.0 s',
  })
})

test('a deleted topic is not logged as a first assignment', () => {
  const group = pair()
  group.round([a, b], { orders: 0 }, { stableAt: now })
  expect(group.takeLines()[0]!.message).toMatch(/topics vanished: orders: moved 0 of 0 partitions/)
})

test('the rebalance line includes claims rejected in the first round', () => {
  const group = new ReportedGroup('cooperative-sticky')
  group.round([a], topics)
  group.round([a, b], { orders: 10 })
  group.round([a, b], { orders: 10 })
  const { fields } = group.takeLines().at(-1)!
  expect(fields).toMatchObject({ event: 'rebalance', rejectedClaims: 'invalid-partition 2' })
})

test('a follower whose partitions do not change logs nothing', () => {
  const group = pair()
  group.round([a, b], topics, { leaderId: b })
  expect(group.takeLines()).toEqual([])
})

test('after a lost membership all assigned partitions are logged as gained', () => {
  const group = pair()
  group.round([a, b], topics, { leaderId: b, afterLoss: true })
  expect(messagesOf(group)).toEqual([expect.stringMatching(/^Has 6 partitions: got orders [\d,-]+$/)])
  const { gained, revoked, assigned } = group.reports.at(-1)!
  expect([gained, revoked]).toEqual([assigned, assigned])
})

test('a stopped member logs whether it left the group', () => {
  const group = pair()
  group.reporter.left(6)
  group.reporter.left(0)
  group.reporter.left(1, { remains: true })
  expect(messagesOf(group)).toEqual([
    'Left the group and gave up 6 partitions',
    'Left the group',
    'Stopped, but stays a member until its session times out, and keeps 1 partition',
  ])
})

test.each([
  ['NOT_COORDINATOR', 'warn', 'leave-failed'],
  ['UNKNOWN_MEMBER_ID', 'info', 'left-group'],
  ['FENCED_INSTANCE_ID', 'info', 'left-group'],
])('a LeaveGroup that gets %s is logged at the level %s as %s', (type, level, event) => {
  const group = pair()
  group.reporter.left(6, { error: Object.assign(new Error(type), { type }) })
  expect(group.lines).toMatchObject([{ level, fields: { event } }])
})

test('a logger that throws, rejects or has no debug method is ignored', async () => {
  const fails = () => {
    throw new Error('disk full')
  }
  const { reporter } = new ReportedGroup('sticky', { logger: { info: fails, warn: async () => fails(), error: fails } })
  for (const level of ['debug', 'info', 'warn', 'error'] as const)
    expect(await reporter.log(level, { event: 'left-group', message: 'Left the group' })).toBeUndefined()
})

test('a rolling deploy of 20 members triggers no storm warning', () => {
  const group = new ReportedGroup('cooperative-sticky')
  let members = Array.from({ length: 20 }, (_, i) => `old-${i}`)
  // `settle` runs one rebalance. That takes a second round if partitions first must be revoked from their old owners.
  const settle = () => {
    group.round(members, { orders: 60 }, { stableAt: now })
    if (!group.reports.at(-1)!.finished) group.round(members, { orders: 60 }, { stableAt: now })
  }
  settle()
  for (let i = 1; i < 20; i++) {
    members = members.filter(member => member !== `old-${i}`)
    settle()
    members = [...members, `new-${i}`]
    settle()
    now += 20_000
  }
  expect(group.lines.filter(({ level }) => level === 'warn')).toEqual([])
  expect(group.reports.length).toBeGreaterThan(50)
})

/** A group whose metrics are mocks. */
function measured(options: AssignorOptions = {}) {
  const required = { rebalanced: jest.fn(), ended: jest.fn(), callbackFailed: jest.fn(), stormed: jest.fn() }
  const metrics = { ...required, paused: jest.fn(), handOverTimedOut: jest.fn() }
  return { metrics, required, group: new ReportedGroup('cooperative-sticky', { metrics, ...options }) }
}

const labels = { group_id: 'orders-service', client_id: 'orders-1' }

test('a member counts its timeouts for a predecessor and a warm-up, but only logs that for a successor', () => {
  const { group, metrics } = measured()
  for (const wait of ['predecessor', 'successor', 'warm-up'] as const) group.reporter.handOverTimedOut(wait, 1000, '')
  expect(metrics.handOverTimedOut.mock.calls).toEqual(['predecessor', 'warm-up'].map(wait => [labels, wait]))
})

test.each([
  [a, 'leader', 1, 'cooperative-sticky', 'cooperative'],
  [b, 'follower', 0, 'sticky', 'eager'],
  ['', 'broker-assigned', 0, 'sticky', 'eager'],
] as const)(
  'with the leader %j, a report has the role %s and %d ms of planning',
  (leaderId, role, plan, strategy, protocol) => {
    const group = new ReportedGroup(strategy)
    group.round([a], topics, { leaderId })
    const phasesMs = { join: 7, plan, sync: 5 - plan, revoke: 0, assign: 0 }
    expect(group.reports).toMatchObject([{ role, protocol, phasesMs, lostMembership: false }])
  },
)

test.each([
  ['sticky', false, 6],
  [stockName, false, 6],
  [stockName, true, 0],
])('under %s (stock member: %s), the leader counts %d moves and their pause', (protocol, hasStockMember, moved) => {
  const { metrics } = measured()
  const group = new ReportedGroup('sticky', { metrics })
  group.round([a], topics, { protocol })
  group.round([a, b], topics, { protocol, hasStockMember, stableAt: now - 30 })
  expect(group.reports[1]!.countedMoves).toBe(moved)
  expect(metrics.paused.mock.calls).toEqual(moved ? [[labels, 30]] : [])
})

test('reports and changes of state are published on diagnostics channels', () => {
  const published: unknown[] = []
  const listener = (message: unknown) => void published.push(message)
  const channels = ['rebalance', 'state'].map(name => channel(`kafkajs-sticky-assignor:${name}`))
  for (const each of channels) each.subscribe(listener)
  const group = new ReportedGroup('sticky')
  group.round([a], topics)
  group.reporter.stateChanged('member', 'stopped')
  for (const each of channels) each.unsubscribe(listener)
  expect(published).toEqual([
    ...group.reports,
    { groupId: 'orders-service', clientId: 'orders-1', what: 'member', state: 'stopped' },
  ])
})

test('a round that is not the last is logged for debugging, and the change from stock kafkajs once', () => {
  const group = new ReportedGroup('cooperative-sticky')
  for (const _ of [1, 2]) group.round([a], topics, { protocol: stockName })
  for (const _ of [1, 2, 3]) group.round([a, b], topics)
  expect(linesOf(group, 'rebalance-round')).toMatchObject([{ level: 'debug', fields: { withheld: 6 } }])
  const message = expect.stringContaining('uses cooperative-sticky now')
  expect(linesOf(group, 'migration-complete')).toMatchObject([
    { level: 'info', fields: { strategy: 'cooperative-sticky' }, message },
  ])
})

test('a follower that has seen the change from stock kafkajs does not log it when it leads', () => {
  const group = new ReportedGroup('sticky')
  group.round([a], topics, { protocol: stockName })
  group.round([a], topics, { leaderId: b })
  group.round([a], topics)
  expect(eventsOf(group)).not.toContain('migration-complete')
})

test('a loss, a take-over and a stop are logged and measured', () => {
  const { group, metrics } = measured()
  group.reporter.lost('expelled', 2)
  group.reporter.tookOver({ memberId: a, generation: 1 } as Round, [
    { from: b, announcedAt: now, readyAt: now, revokedAt: now - 5 },
  ])
  group.reporter.left(0)
  expect(group.lines).toMatchObject([
    {
      level: 'warn',
      fields: { event: 'partitions-lost', reason: 'expelled', partitions: 2 },
      message: 'Lost the membership and 2 partitions (expelled)',
    },
    { level: 'info', fields: { event: 'hand-over' } },
    { level: 'info', fields: { event: 'left-group' } },
  ])
  expect([metrics.ended.mock.calls.length, metrics.paused.mock.calls]).toEqual([2, [[labels, 5]]])
})

test('metrics may lack the optional methods, and those that throw are logged once', () => {
  const { group, required } = measured()
  const { reporter, lines } = new ReportedGroup('sticky', { metrics: required })
  reporter.tookOver({ memberId: a } as Round, [{ from: b, announcedAt: now, readyAt: now, revokedAt: now }])
  reporter.handOverTimedOut('warm-up', 1, '')
  reporter.membersDied({ event: 'member-died', message: '' }, 1)
  expect(lines.map(({ level }) => level)).toEqual(['info', 'warn', 'warn'])
  required.callbackFailed.mockImplementation(() => {
    throw new Error('full')
  })
  for (const _ of [1, 2]) group.reporter.callbackFailed('onWarmUp', 'threw')
  expect(group.lines.filter(({ fields }) => fields.event !== 'callback-failed')).toMatchObject([
    {
      level: 'error',
      fields: { event: 'metrics-failed', error: 'Error: full' },
      message: 'Metrics could not be recorded',
    },
  ])
})

test('a rebalance that cannot be logged is reported as such, and goes on', () => {
  const group = new ReportedGroup('sticky')
  jest.spyOn(group.reporter, 'log').mockImplementationOnce(() => {
    throw new Error('a bug')
  })
  group.round([a], topics)
  expect(group.lines).toMatchObject([
    {
      level: 'error',
      fields: { event: 'report-failed', error: 'Error: a bug' },
      message: 'The rebalance could not be logged',
    },
    { fields: { event: 'assignment' } },
  ])
})

test.each([
  [{}, 1],
  [{ stormWatch: false as const }, 0],
])('with %j, a storm is logged and counted %d times', (options, count) => {
  const { group, metrics } = measured(options)
  for (let i = 0; i < 40; i++, now += 2000) group.round([a], topics, { afterLoss: true })
  expect(group.lines.filter(({ level }) => level === 'warn')).toHaveLength(count)
  expect(metrics.stormed).toHaveBeenCalledTimes(count)
})
