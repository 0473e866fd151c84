import { expect, test } from '@jest/globals'
import { plan } from '../index'
import type { PlanMember, PlanRequest } from '../types'

/** Plans for `a`, which holds everything and is revoking t-2 and u-0, and two new members. Returns what `a` keeps. */
function kept(newMember: Partial<PlanMember> = {}, more: Partial<PlanRequest> = {}, a: Partial<PlanMember> = {}) {
  const topics = ['t', 'u']
  const members = [
    { memberId: 'a', topics, generation: 2, owned: { t: [0, 1, 2], u: [0] }, revoked: { t: [2], u: [0] }, ...a },
    { memberId: 'b', topics, ...newMember },
    { memberId: 'c', topics, ...newMember },
  ]
  const result = plan({ strategy: 'cooperative-sticky', topics: { t: 3, u: 1 }, members, evenTopics: false, ...more })
  return result.assignment('a').flatMap(({ topic, partitions }) => partitions.map(id => `${topic}-${id}`))
}

test('without evenTopics, a member gives up the partitions that it is revoking already, although others would spread better', () => {
  expect(kept({}, {}, { revoked: undefined })).toEqual(['t-0', 'u-0'])
  expect(kept()).toEqual(['t-0', 't-1'])
})

test('the same holds while the new members have a version and might wait', () => {
  expect(kept({ waiting: true, version: 'v1' }, {}, { version: 'v1' })).toEqual(['t-0', 't-1'])
})

test.each([{}, { waiting: true, version: 'v1' }])(
  'a revoked partition stays if a topic would be uneven otherwise: %j',
  fresh => {
    const a = { version: 'v1', revoked: { t: [0], u: [0] } }
    expect(kept(fresh, { evenTopics: true }, a)).toEqual([expect.stringMatching(/t-[12]/), 'u-0'])
  },
)

test('a revoked partition stays if no other member subscribes to it', () => {
  expect(kept({ topics: ['t'] })).toEqual(['t-0', 'u-0'])
})

test('a revoked partition stays if it would leave its rack', () => {
  const topics = { t: [0, 1, 2].map(() => ['x', 'y']), u: [['x']] }
  expect(kept({ rackId: 'y' }, { topics }, { rackId: 'x' })).toEqual(['t-0', 'u-0'])
})

test('revoked partitions that do not exist are ignored', () => {
  expect(kept({}, {}, { revoked: { t: [-1, 3, 0.5], gone: [0] } })).toEqual(['t-0', 'u-0'])
})
