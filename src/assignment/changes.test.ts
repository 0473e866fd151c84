import { expect, test } from '@jest/globals'
import { changesSince, plannedGroup } from './changes'

test('a new leader reports the former leader as left, unless that is a static member that has rejoined', () => {
  const uuid = (digit: string) => `2da6b6b8-c552-4e3e-ac1a-2c374b5cca3${digit}`
  const members = [{ memberId: `pod-${uuid('b')}`, instanceId: 'pod', topics: [] }]
  const group = plannedGroup({ strategy: 'sticky', members, topics: {} })
  const left = (formerLeader: string) => changesSince(null, group, formerLeader).left
  expect(left(`pod-${uuid('a')}`)).toEqual([])
  // This member id also starts with `pod-`, but belongs to another instance, `pod-1`. So it counts as having left.
  expect(left(`pod-1-${uuid('a')}`)).toEqual([`pod-1-${uuid('a')}`])
})

test('a leader lists in order what has changed since its last plan', () => {
  const group = (subscriptions: Record<string, string>, topics: Record<string, number>) => {
    const members = Object.entries(subscriptions).map(([memberId, names]) => ({ memberId, topics: [...names] }))
    return plannedGroup({ strategy: 'sticky', members, topics })
  }
  const before = group({ b: 't', a: 't', d: 't', c: 't', same: 'ut' }, { u: 1, t: 1, same: 1, y: 1, shrunk: 4 })
  const now = group({ f: 't', e: 't', d: 'u', c: 'tu', same: 'tuu' }, { u: 3, t: 2, same: 1, x: 4, shrunk: 2 })
  expect(changesSince(before, now)).toEqual({
    joined: ['e', 'f'],
    left: ['a', 'b'],
    resubscribed: ['c', 'd'],
    topicsAppeared: ['shrunk', 'x'],
    topicsGrown: ['t', 'u'],
    topicsVanished: ['shrunk', 'y'],
  })
})

test('only a new leader asks whether the former one has left, and topic names are not run together', () => {
  const group = (...topics: string[]) =>
    plannedGroup({ strategy: 'sticky', members: ['a', 'b'].map(memberId => ({ memberId, topics })), topics: {} })
  expect([undefined, 'b', 'c'].map(leader => changesSince(null, group(), leader).left)).toEqual([[], [], ['c']])
  expect(changesSince(group('t', 'u'), group('tu'), 'c')).toMatchObject({ left: [], resubscribed: ['a', 'b'] })
})
