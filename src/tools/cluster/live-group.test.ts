import { expect, jest, test } from '@jest/globals'
import { KafkaJSConnectionError } from 'kafkajs'
import { Cluster } from '../../cluster/cluster'
import type { Broker, MetadataResponse } from '../../cluster/requests'
import { Coordinator } from '../../loop/group/coordinator'
import { fakeCluster, groupOf, inspect, inspectJson, refuse } from '../testing/fake-broker'
import { run } from '../testing/run'
import { GroupConnection } from './connection'
import { readGroup } from './live-group'

const stable = groupOf({ a: { topics: ['t'], assigned: { t: [1] } } }, 'sticky')
const dead = { ...groupOf({}), state: 'Dead' }
const empty = { ...groupOf({}), state: 'Empty' }
const rebalancing = { ...stable, protocol: '', state: 'PreparingRebalance' }

/** Fakes a cluster whose DescribeGroups gives the `responses` in order, then repeats the last. Numbers are errors. */
function responding(responses: (typeof stable | number)[], changes: Partial<Broker> = {}): Broker {
  const describeGroups = async () => {
    const response = responses.length > 1 ? responses.shift()! : responses[0]!
    return typeof response === 'number' ? refuse(response)() : { groups: [response] }
  }
  return Object.assign(fakeCluster({ t: 2 }, stable), { describeGroups }, changes)
}

const describing = (changes: Partial<MetadataResponse['topicMetadata'][number]>): Partial<Broker> => ({
  metadata: async () => ({
    brokers: [],
    topicMetadata: [{ topic: 't', topicErrorCode: 0, partitionMetadata: [], ...changes }],
  }),
})

test.each([
  ['a rebalance and a change of coordinator', [15, rebalancing, 16, rebalancing, stable]],
  ['a new coordinator reports the group as Dead', [dead, dead, stable]],
])('tries again during %s', async (_, responses) => {
  responding(responses)
  expect((await inspectJson()).group).toMatchObject({ state: 'Stable', topics: { t: 2 }, notes: [] })
})

test('believes that a group is Dead only when the replicas of __consumer_offsets are in sync', async () => {
  responding([...Array(7).fill(dead), stable], { listGroups: async () => ({ groups: [] }) })
  let checks = 0
  // A refresh reads the partitions too, as often as its random back-off allows.
  const partition = {
    leader: 2,
    leaderEpoch: 0,
    get isUnderReplicated() {
      return ++checks < 3
    },
  }
  jest.spyOn(Cluster.prototype, 'partitions').mockImplementation(() => [partition])
  expect([(await inspectJson('--timeout 20000')).error?.code, checks]).toEqual(['STICKY_ERR_NO_SUCH_GROUP', 4])
})

test('doubts a group’s absence if the time runs out during a failover', async () => {
  responding([dead], { listGroups: async () => ({ groups: [] }) })
  const lagging = { leader: 2, leaderEpoch: 0, isUnderReplicated: true }
  jest.spyOn(Cluster.prototype, 'partitions').mockReturnValue([lagging])
  expect((await inspectJson('--timeout 2000')).error?.message).toMatch(/^no group "g".*may be wrong.*new coordinator/)
})

test.each([
  ['has members once its new coordinator has caught up', [empty, empty, stable], true, 'Stable', 3],
  ['is empty while a broker stays down', [empty], true, 'Empty', 7],
  ['is empty in a sound cluster', [empty], false, 'Empty', 1],
])('shows a group that %s', async (_, responses, isUnderReplicated, state, requests) => {
  const describeGroups = jest.spyOn(responding(responses), 'describeGroups')
  jest.spyOn(Coordinator.prototype, 'sleep').mockResolvedValue()
  jest.spyOn(Cluster.prototype, 'partitions').mockReturnValue([{ leader: 2, leaderEpoch: 0, isUnderReplicated }])
  expect([(await inspectJson()).group!.state, describeGroups.mock.calls.length]).toEqual([state, requests])
})

test('doubts an empty group after NOT_COORDINATOR, but not again at the next poll', async () => {
  responding([empty, stable, empty, stable])
  const connection = new GroupConnection({ groupId: 'g', timeoutMs: 30_000, client: { brokers: ['a:1'] } })
  await refuse(16)().catch(error => connection.coordinator.failed(error))
  const states = [(await readGroup(connection, [])).state, (await readGroup(connection, [])).state]
  connection.close()
  expect(states).toEqual(['Stable', 'Empty'])
})

test('shows a group that does not become stable in time without assignments, and predicts nothing', async () => {
  responding([rebalancing])
  expect((await inspect('--timeout 600')).stdout).toBe(`Group g: PreparingRebalance, 1 member, 2 partitions in 1 topic

a
  Client      client-a at 10.0.0.1

Lag         unknown in 1 partition without a committed offset; 6 records in the others
Behind      t-1: 6 records, on a
Note        the group is rebalancing (PreparingRebalance); brokers return assignments only for a stable group
`)
  expect((await inspect('--timeout 600 --add 1')).stderr).toContain('the group is still rebalancing')
})

const leaderless = describing({ partitionMetadata: [{ partitionId: 0, leader: -1, replicas: [], isr: [] }] })
const denied = describing({ topicErrorCode: 29 })

test.each([
  ['committed offsets cannot be read: GROUP_AUTHORIZATION_FAILED', 2, { offsetFetch: refuse(30) }],
  ['offsets of topic "t" cannot be read: NOT_LEADER_FOR_PARTITION', 2, { listOffsets: refuse(6) }],
  ['offsets of topic "t" cannot be read: a partition has no leader', 1, leaderless],
  ['topic t: TOPIC_AUTHORIZATION_FAILED; its partition count is taken from the assignments', 2, denied],
  ['topic t does not exist', 0, describing({ topicErrorCode: 3 })],
])('notes that %s', async (note, t, changes) => {
  responding([stable], changes)
  const { group } = await inspectJson('--partitions extra=1')
  expect(group).toMatchObject({ members: [{ lag: null }], notes: [note] })
  expect(group!.topics).toEqual({ t })
})

test('the partition count that is taken from the assignments has a limit', async () => {
  responding([groupOf({ a: { assigned: { t: [2 ** 31 - 1] } } })], denied)
  expect((await inspectJson()).group!.topics.t).toBeLessThan(1e6)
})

test.each([
  [['t'], [['t']]],
  [[], []],
])('beside illegal names and %j, requests the metadata of %j, never of all topics', async (legal, requests) => {
  const illegal = ['', '.', '..', 'a b', '\u001b', 'x'.repeat(250)]
  const metadata = jest.spyOn(responding([groupOf({ a: { topics: [...illegal, ...legal] } })]), 'metadata')
  expect((await inspectJson()).group!.topics).toMatchObject(Object.fromEntries(illegal.map(name => [name, 0])))
  expect(metadata.mock.calls.flat()).toEqual([['__consumer_offsets'], ...requests])
})

const listing = (groupId: string, protocolType: string) => async () => ({ groups: [{ groupId, protocolType }] })

test.each([
  [/^no group "g"; the cluster shows "other"$/, 'NO_SUCH_GROUP', dead, listing('other', 'consumer')],
  [/shows no consumer groups$/, 'NO_SUCH_GROUP', dead, listing('other', 'share')],
  [/cannot be listed: CLUSTER_AUTHORIZATION_FAILED$/, 'NO_SUCH_GROUP', dead, refuse(31)],
  [/KIP-848/, 'OTHER_GROUP', dead, listing('g', 'consumer')],
  [/protocol type is "share"$/, 'OTHER_GROUP', dead, listing('g', 'share')],
  [/protocol type is "connect"$/, 'OTHER_GROUP', { ...stable, protocolType: 'connect' }, refuse(31)],
  [/^no permission to DESCRIBE group "g"$/, 'NO_PERMISSION', 30, refuse(31)],
])('fails with %s', async (message, code, response, listGroups) => {
  responding([response], { listGroups })
  expect((await inspectJson()).error).toEqual({ code: `STICKY_ERR_${code}`, message: expect.stringMatching(message) })
})

test('fails with the address of a broker that does not respond', async () => {
  responding([stable])
  jest.spyOn(Coordinator.prototype, 'send').mockImplementation(function (this: Coordinator) {
    this.failed(new KafkaJSConnectionError('Connection timeout', { broker: 'a:1' }))
    return new Promise<never>(() => {})
  })
  const message =
    'no response for group "g" within 50 ms: broker a:1 cannot be reached: timed out; if the cluster is slow, raise --timeout'
  expect((await inspectJson('--timeout 50')).error).toEqual({ code: 'STICKY_ERR_TIMEOUT', message })
})

test('a timeout without a failed request names the flag too', async () => {
  responding([stable], { describeGroups: () => new Promise<never>(() => {}) })
  expect((await inspect('--timeout 50')).stderr).toMatch(/within 50 ms; .* --timeout\n$/)
})

test.each([
  [25, 'leave: group "g" has no member with the instance id "i"\n'],
  [30, 'leave: no permission to READ group "g"\n'],
])('leave explains error code %i in one line', async (code, stderr) => {
  responding([stable], { leaveGroup: refuse(code) })
  expect(await run('leave --brokers a:1 --group g --instance i')).toEqual({ status: 1, stdout: '', stderr })
})
