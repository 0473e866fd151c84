import { expect, test } from '@jest/globals'
import { KnownTopics } from './known-topics'

test('partitions of one leader keep their own epochs and replication, in any order of the response', () => {
  const partition = (partitionId: number, leaderEpoch: number, isr: number[]) => ({
    partitionId,
    leader: 1,
    leaderEpoch,
    replicas: [1, 2],
    isr,
  })
  const partitionMetadata = [
    partition(3, 7, [1]),
    partition(0, 7, [1, 2]),
    partition(2, 8, [1, 2]),
    partition(1, 8, [1, 2]),
  ]
  const known = new KnownTopics(1000)
  known.updateTopics([{ topic: 't', topicErrorCode: 0, partitionMetadata }])
  expect(known.partitions('t').map(each => [each.leaderEpoch, each.isUnderReplicated])).toEqual([
    [7, false],
    [8, false],
    [8, false],
    [7, true],
  ])
})
