/** Tests groups whose topics gain partitions, are deleted, or contain aborted transactions. */
import { expect, test } from '@jest/globals'
import { startGroup } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'
import { transactions } from '../versions/scenarios'

test.each(['sticky', 'cooperative-sticky'] as const)('%s: one topic grows, the other is deleted', async assigner => {
  const [grows, deleted] = [`grows-${assigner}`, `deleted-${assigner}`]
  const consumer = { metadataMaxAge: 1000 }
  const group = await startGroup({ topics: { [grows]: 6, [deleted]: 4 }, assigner, consumer })
  const members = await group.add('a', 'b')
  const before = await group.settled()
  await group.grow(grows, 10)
  const after = await group.settled()
  for (const [key, owner] of before.owners) expect(after.owners.get(key)).toBe(owner)
  expect(after.moved).toBe(4)
  await until('that a new partition is read', () => group.ledger.handlings.some(({ partition }) => partition === 9))
  await group.deleteTopic(deleted)
  const isGone = () => members.every(({ assignment }) => !assignment[deleted]?.length)
  await until('that nobody is assigned the topic', isGone, { explain: () => group.describe() })
  // The new member subscribes only to the remaining topic, because kafkajs' subscribe() rejects a missing topic.
  await group.addWith('c', { topics: [grows] })
  const { owners } = await group.settled()
  const shares = group.running.map(({ name }) => [...owners.values()].filter(owner => owner === name).length)
  expect(shares.sort()).toEqual([3, 3, 4])
  await group.everyRecordOnce()
  expect(group.running.flatMap(({ crashes }) => crashes)).toEqual([])
})

test('a member starts at the offset that a transaction has committed, and sees no aborted record', async () => {
  await transactions(await startGroup({ topics: { transactions: 1 }, traffic: 0 }), 'transactions')
})
