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
