import { expect, test } from '@jest/globals'
import { decodeAssignment, encodeSubscription } from '../protocol'
import type { Coordinator } from './coordinator'
import { Leader } from './leader'
import { toBuffer } from './subscription'
import { ReportedGroup } from './testing/reported-group'
import type { Topics } from './topics'

// The `jest.mock()` call must be hoisted above the imports. That works only with the global `jest`, not with an imported one.
declare const jest: typeof import('@jest/globals').jest
jest.mock('../planner/sticky', () => ({
  planSticky: () => {
    throw new Error('a bug')
  },
}))

function leaderOf(strategy: 'range' | 'cooperative-sticky') {
  const reported = new ReportedGroup(strategy)
  const topics = {
    read: async () => ({ found: new Map([['orders', [[], [], [], []]]]), failed: new Map() }),
  } as unknown as Topics
  return {
    leader: new Leader(topics, { groupId: 'g', generation: 2 } as Coordinator, reported.reporter, {
      wasAdded: () => false,
    }),
    lines: reported.lines,
  }
}

test('if the planner throws, the leader falls back to round robin and still withholds held partitions', async () => {
  const { leader, lines } = leaderOf('cooperative-sticky')
  const member = (memberId: string, owned: number[]) => ({
    memberId,
    memberMetadata: toBuffer(
      encodeSubscription({
        topics: ['orders'],
        ownedPartitions: [{ topic: 'orders', partitions: owned }],
        generationId: 1,
      }),
    ),
  })
  const { assignments, report } = await leader.plan('cooperative-sticky', [member('a', [0, 1, 2, 3]), member('b', [])])
  expect(assignments.map(({ memberAssignment }) => decodeAssignment(memberAssignment).partitions)).toEqual([
    [{ topic: 'orders', partitions: [0, 2] }],
    [],
  ])
  expect(report).toMatchObject({ fallback: true, kept: 2, withheld: 2, minimumMoves: 2 })
  expect(lines.map(({ fields }) => fields.event)).toEqual(['plan-failed'])
})

test('under range, moves of members that send no claims are counted against the previous plan', async () => {
  const { leader } = leaderOf('range')
  const memberMetadata = toBuffer(encodeSubscription({ topics: ['orders'] }))
  const members = ['java-1', 'java-2'].map(memberId => ({ memberId, memberMetadata }))
  const first = await leader.plan('range', members)
  first.accepted()
  expect((await leader.plan('range', members)).report).toMatchObject({ moved: 0, kept: 4, minimumMoves: 0 })
})

test('a static member that restarts without claims is credited with the last assignment of its instance', async () => {
  const { leader } = leaderOf('range')
  const memberMetadata = toBuffer(encodeSubscription({ topics: ['orders'] }))
  const first = await leader.plan('range', [{ memberId: 'old', groupInstanceId: 'pod', memberMetadata }])
  first.accepted()
  const second = await leader.plan('range', [{ memberId: 'new', groupInstanceId: 'pod', memberMetadata }])
  expect(second.report).toMatchObject({ moved: 0, kept: 4 })
})
