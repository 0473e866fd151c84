import { expect, test } from '@jest/globals'
import { listOf } from '../../cluster/by-topic'
import { type Partition, Partitions } from './partitions'

const orders = (...partitions: number[]) => [{ topic: 'orders', partitions }]
const ids = (partitions: readonly Partition[]) => partitions.map(({ id }) => id)

test('a partition is active only after activate(), and stays claimed from its revocation until it is released', () => {
  const changes: string[] = []
  const all = new Partitions(({ id, phase }) => changes.push(`${id} ${phase}`))
  const lists = () => [all.active, all.assigned, all.draining, all.held].map(ids)
  const gained = all.assign(orders(0, 1), 1)
  expect([ids(gained), ...lists()]).toEqual([[0, 1], [], [0, 1], [], [0, 1]])
  all.activate(gained[1]!)
  expect(ids(all.active)).toEqual([1])
  all.assign(orders(1), 2)
  expect(lists()).toEqual([[1], [1], [0], [0, 1]])
  // A partition that is revoked before its activation never becomes active.
  all.activate(gained[0]!)
  all.revokeAll()
  // A draining partition that is assigned again becomes active, and does not count as new.
  expect(all.assign(orders(1), 3)).toEqual([])
  all.giveUp(all.draining)
  expect(lists()).toEqual([[1], [1], [], [1]])
  // Each change is reported once.
  expect(changes).toEqual(['1 active', '0 draining', '1 draining', '1 active', '0 gone'])
})

test('listOf sorts by topic and partition', () => {
  const [audit, users] = ['audit', 'users'].map(topic => ({ topic, partitions: [1] }))
  expect(listOf(new Partitions().assign([...orders(10, 9), users!, audit!], 1))).toEqual([
    audit,
    ...orders(9, 10),
    users,
  ])
})

test('a revoked partition that returns still waits for its callback, and stays revoked once its release has begun', () => {
  const all = new Partitions()
  const [waiting, releasing] = all.assign(orders(0, 1), 0)
  expect(waiting).toMatchObject({ phase: 'waiting', isAnnounced: false, wasInMetadata: false })
  all.revokeAll()
  releasing!.isReleasing = true
  expect(all.assign(orders(0, 1), 1)).toEqual([])
  expect(all.held.map(({ phase }) => phase)).toEqual(['waiting', 'draining'])
})

test('if one omitted partition must stay, all are consumed until revokeOwed(), or until a round gives them back', () => {
  const all = new Partitions()
  const isFirst = ({ id }: Partition) => id === 0
  for (const partition of all.assign(orders(0, 1, 2, 3), 1)) all.activate(partition)
  all.assign(orders(3), 2, isFirst)
  expect([all.active, all.owed].map(ids)).toEqual([
    [0, 1, 2, 3],
    [0, 1, 2],
  ])
  expect(all.assign(orders(2, 3), 3, isFirst)).toEqual([])
  all.giveUp(all.owed.slice(1))
  all.revokeOwed()
  expect([all.active, all.owed, all.draining].map(ids)).toEqual([[2, 3], [], [0]])
})
