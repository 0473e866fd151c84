import { expect, test } from '@jest/globals'
import { statementOf } from '../../assignment/weights'
import { connectionClosed } from '../../cluster/failures'
import { encodeAssignment, type PartitionList, type SubscriptionFields } from '../../protocol'
import { checkAssignment } from './static-restart'
import { described, fakeMember, groupMember, metadata, synced, t } from './testing/fake-group'
import { timed } from './testing/fake-timers'

type Described = [assigned: PartitionList[], subscription?: Partial<SubscriptionFields>]
const u = (...partitions: number[]) => [{ topic: 'u', partitions }]
const both = { topics: ['t', 'u'] }

/** A restarted member `a` in a group with `b`. The topic `t` has four partitions, and `u` has two. */
function restarted(a: Described, b: Described, state = 'Stable') {
  const member = fakeMember({ groupInstanceId: 'pod' })
  const response = described([groupMember('a', a[1]), groupMember('b', b[1])], state)
  for (const [i, [assigned]] of [a, b].entries()) Object.assign(response.groups[0]!.members[i]!, synced(assigned))
  member.broker.describeGroups.mockResolvedValue(response)
  member.broker.metadata.mockImplementation(async topics =>
    metadata(Object.fromEntries(topics.flatMap(topic => (topic === 'gone' ? [] : [[topic, topic === 't' ? 4 : 2]])))),
  )
  const needsRound = async () => 'reason' in (await timed(checkAssignment(member.group, 'cooperative-sticky')))[0]
  return { ...member, needsRound, response }
}

test.each<[string, Described, Described, boolean]>([
  ['nothing has changed', [t(0, 3)], [t(1, 2)], false],
  ['a subscribed topic is still missing', [t(0, 3), { topics: ['t', 'gone'] }], [t(1, 2)], false],
  ['a partition has no owner', [t(0)], [t(1, 2)], true],
  ['it subscribes to a new topic', [t(0, 3), both], [t(1, 2)], true],
  ['it can now share a topic', [t(0), both], [[...t(1, 2, 3), ...u(0, 1)], both], true],
  ['it no longer subscribes to a topic', [[...t(0, 3), ...u(0)]], [[...t(1, 2), ...u(1)], both], true],
  ['a topic was deleted', [[{ topic: 'gone', partitions: [0] }], { topics: ['gone'] }], [t(0, 1, 2, 3)], true],
])('whether a restarted static member starts a round if %s', async (_, a, b, expected) => {
  const { needsRound, lines } = restarted(a, b)
  expect([await needsRound(), lines]).toEqual([expected, []])
})

test.each([
  ['kept', { t: { 0: 3 } }, { t: { 0: 3 } }, false],
  ['changed', { t: { 0: 3 } }, { t: { 0: 3.1 } }, true],
  ['added', undefined, { t: { 0: 3 } }, true],
  ['removed', { t: { 0: 3 } }, undefined, true],
])(
  'whether a restarted static member starts a round if it has %s its weights',
  async (_, stated, weights, expected) => {
    const { needsRound, group, response } = restarted([t(0)], [t(1, 2, 3)])
    group.leader.configure({ weights })
    const assignment = encodeAssignment({ partitions: t(1, 2, 3), weights: statementOf(stated) })
    Object.assign(response.groups[0]!.members[1]!, { memberAssignment: Buffer.from(assignment) })
    expect(await needsRound()).toBe(expected)
  },
)

test('a restarted static member joins a rebalance that is under way, without a warning', async () => {
  const { needsRound, lines } = restarted([[]], [[]], 'PreparingRebalance')
  expect([await needsRound(), lines]).toEqual([true, []])
})

test('an outage of the coordinator delays the check, and causes neither a round nor a warning', async () => {
  const { needsRound, lines, broker } = restarted([t(0, 3)], [t(1, 2)])
  for (const _ of [1, 2, 3]) broker.findGroupCoordinator.mockRejectedValueOnce(connectionClosed('down'))
  expect([await needsRound(), lines]).toEqual([false, []])
})
