import { describe, expect, test } from '@jest/globals'
import { KafkaJSConnectionError } from 'kafkajs'
import type { Broker, PartitionMetadata } from '../../cluster/requests'
import { encodeAssignment, encodeSubscription } from '../../protocol'
import { GroupConnection, offsetsTopic } from './connection'
import { readGroup } from './live-group'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')

const member = {
  memberId: 'a',
  clientId: 'c',
  clientHost: '/h',
  memberMetadata: Buffer.from(encodeSubscription({ topics: ['t'] })),
  memberAssignment: Buffer.from(encodeAssignment({ partitions: [{ topic: 't', partitions: [1] }] })),
}
const stable = { groupId: 'g', members: [member], protocol: 'sticky', protocolType: 'consumer', state: 'Stable' }
const dead = { groupId: 'g', members: [], protocol: '', protocolType: '', state: 'Dead' }
const rebalancing = { ...stable, protocol: '', state: 'PreparingRebalance' }

const partitions = (...leaders: number[]) =>
  leaders.map((leader, partitionId) => ({ partitionId, leader, replicas: [1, 2], isr: [1, 2] }))
const topic = (name: string, topicErrorCode: number, partitionMetadata: PartitionMetadata[]) => ({
  brokers: [1, 2].map(nodeId => ({ nodeId, host: 'a', port: nodeId, rack: null })),
  topicMetadata: [{ topic: name, topicErrorCode, partitionMetadata }],
})
const refuse = (code: number) => async () => {
  throw createErrorFromCode(code)
}

/** Connects to a fake broker whose describeGroups returns or throws the `responses` in order, then repeats the last one. */
function connection(responses: (object | Error)[], changes: Partial<Broker> = {}, timeoutMs = 4000) {
  const connection = new GroupConnection({ brokers: ['a:1'], timeoutMs }, 'g')
  let requests = 0
  const broker = {
    describeGroups: async () => {
      const response = responses[Math.min(requests++, responses.length - 1)]!
      if (response instanceof Error) throw response
      return { groups: [response] }
    },
    offsetFetch: async () => ({ responses: [{ topic: 't', partitions: [{ partition: 1, offset: '3' }] }] }),
    metadata: async () => topic('t', 0, partitions(1, 2)),
    listOffsets: async ({ topics }: Parameters<Broker['listOffsets']>[0]) => ({
      responses: topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(each => ({ ...each, offset: '9' })),
      })),
    }),
    listGroups: async () => ({ groups: [{ groupId: 'other', protocolType: 'consumer' }] }),
    ...changes,
  } as unknown as Broker
  connection.coordinator.send = request => request(broker)
  connection.cluster.send = (_, request) => request(broker)
  connection.cluster.refresh = async () => {}
  connection.cluster.update(topic(offsetsTopic, 0, partitions(1)))
  return connection
}

describe('readGroup', () => {
  test('returns members, topics and lag, which is null without a committed offset', async () => {
    expect(await readGroup(connection([stable]))).toMatchObject({
      groupId: 'g',
      state: 'Stable',
      members: [{ memberId: 'a', host: '/h', assignment: { partitions: [{ topic: 't', partitions: [1] }] } }],
      topics: [{ topic: 't', partitions: 2, lag: [null, 6] }],
      notes: [],
    })
  })

  test('retries during a rebalance and a change of coordinator', async () => {
    const responses = [createErrorFromCode(15), rebalancing, createErrorFromCode(16), rebalancing, stable]
    expect(await readGroup(connection(responses))).toMatchObject({ state: 'Stable' })
  })

  test('retries while a new coordinator reports the group as Dead', async () => {
    expect(await readGroup(connection([dead, dead, stable]))).toMatchObject({ state: 'Stable' })

    // A new coordinator wrongly reports Dead while a replica of __consumer_offsets is out of sync, so readGroup asks again. Here
    // the replicas are in sync at the third check. readGroup then believes Dead, and never gets to the `stable` response.
    const late = connection([...Array(7).fill(dead), stable], {}, 20_000)
    let checks = 0
    late.cluster.partitions = () => [{ ...partitions(2)[0]!, isr: ++checks < 3 ? [2] : [1, 2] }]
    await expect(readGroup(late)).rejects.toMatchObject({ code: 'STICKY_ERR_NO_SUCH_GROUP' })
    expect(checks).toBe(3)
  })

  test('returns a group that does not become stable in time', async () => {
    expect(await readGroup(connection([rebalancing], {}, 600))).toMatchObject({ state: 'PreparingRebalance' })
  })

  test('adds a note if offsets cannot be read', async () => {
    expect(await readGroup(connection([stable], { offsetFetch: refuse(30) }))).toMatchObject({
      topics: [{ lag: null }],
      notes: ['committed offsets cannot be read: GROUP_AUTHORIZATION_FAILED'],
    })
    expect(await readGroup(connection([stable], { listOffsets: refuse(6) }))).toMatchObject({
      topics: [{ partitions: 2, lag: null }],
      notes: ['offsets of topic "t" cannot be read: NOT_LEADER_FOR_PARTITION'],
    })
    const leaderless = { metadata: async () => topic('t', 0, partitions(1, -1)) }
    expect(await readGroup(connection([stable], leaderless))).toMatchObject({
      topics: [{ partitions: 2, lag: null }],
      notes: ['offsets of topic "t" cannot be read: a partition has no leader'],
    })
  })

  test('adds a note if a topic of the group does not exist', async () => {
    const { notes } = await readGroup(connection([stable], { metadata: async () => topic('t', 3, []) }), ['extra'])
    expect(notes).toEqual(['topic t does not exist'])
  })

  test('requests no metadata for illegal topic names', async () => {
    const requests: string[][] = []
    const metadata = async (topics: string[]) => {
      requests.push(topics)
      return topic('t', 0, partitions(1))
    }
    const illegal = ['', '.', '..', 'a b', '\u001b', 'x'.repeat(250)]
    const { topics, extraTopics } = await readGroup(connection([stable], { metadata }), [...illegal, 't'])
    expect(requests).toEqual([['t']])
    // The group subscribes to t, so t is in `topics` although it was also requested as an extra topic.
    expect(topics.map(({ topic }) => topic)).toEqual(['t'])
    expect(extraTopics.map(({ topic, partitions }) => [topic, partitions])).toEqual(
      illegal.sort().map(name => [name, 0]),
    )
    // If all names are illegal, no further Metadata request is sent, because one with an empty list would return all topics.
    await readGroup(connection([{ ...stable, members: [] }], { metadata, offsetFetch: refuse(30) }), illegal)
    expect(requests).toHaveLength(1)
  })

  test('infers the partition count of an unauthorized topic from the assignments, up to a limit', async () => {
    const metadata = async () => topic('t', 29, [])
    const huge = {
      ...member,
      memberAssignment: Buffer.from(encodeAssignment({ partitions: [{ topic: 't', partitions: [2 ** 31 - 1] }] })),
    }
    const inferred = await readGroup(connection([stable], { metadata }))
    expect(inferred.topics).toEqual([{ topic: 't', partitions: 2, lag: null }])
    expect(inferred.notes).toEqual([
      'topic t: TOPIC_AUTHORIZATION_FAILED; its partition count is taken from the assignments',
    ])
    const absurd = await readGroup(connection([{ ...stable, members: [huge] }], { metadata }))
    expect(absurd.topics[0]!.partitions).toBeLessThan(1e6)
  })
})

describe('readGroup fails', () => {
  const listing = (...groups: { groupId: string; protocolType: string }[]) => ({ listGroups: async () => ({ groups }) })

  test.each([
    [/^no group "g"; the cluster shows "other"$/, 'NO_SUCH_GROUP', dead, {}],
    [/shows no consumer groups$/, 'NO_SUCH_GROUP', dead, listing()],
    [/cannot be listed: CLUSTER_AUTHORIZATION_FAILED$/, 'NO_SUCH_GROUP', dead, { listGroups: refuse(31) }],
    [/KIP-848/, 'OTHER_GROUP', dead, listing({ groupId: 'g', protocolType: 'consumer' })],
    [/protocol type is "share"$/, 'OTHER_GROUP', dead, listing({ groupId: 'g', protocolType: 'share' })],
    [/protocol type is "connect"$/, 'OTHER_GROUP', { ...stable, protocolType: 'connect' }, {}],
    [/^no permission to DESCRIBE group "g"$/, 'NO_PERMISSION', createErrorFromCode(30), {}],
  ])('with %s', async (message, code, response, changes) => {
    await expect(readGroup(connection([response], changes))).rejects.toMatchObject({
      code: `STICKY_ERR_${code}`,
      message: expect.stringMatching(message),
    })
  })

  test('with the address of a broker that does not respond', async () => {
    const describeGroups = () => {
      silent.coordinator.lastFailure = new KafkaJSConnectionError('Connection timeout', { broker: 'a:1' })
      return new Promise<never>(() => {})
    }
    const silent = connection([], { describeGroups }, 50)
    await expect(readGroup(silent)).rejects.toMatchObject({
      code: 'STICKY_ERR_TIMEOUT',
      message: 'no response for group "g" within 50 ms: broker a:1 cannot be reached: timed out',
    })
  })
})
