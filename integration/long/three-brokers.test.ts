/**
 * Tests on a cluster of three brokers in three racks: rack-aware assignment (KIP-881), fetching from the nearest
 * replica (KIP-392), a coordinator that waits for a replica, and random faults as in `npm run chaos`, which runs for
 * longer and with other seeds.
 */
import { connect, type Socket } from 'node:net'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import type { ISocketFactory } from 'kafkajs'
import { clientOf } from '../../test/support/broker-view'
import { clusterOptions, controllerOf, coordinatorOf, inSync } from '../../test/support/chaos/cluster'
import { readOffsetsLog } from '../../test/support/chaos/offsets-log'
import { problems } from '../../test/support/chaos/report'
import { runChaos } from '../../test/support/chaos/run'
import { type KafkaNode, type RunningKafka, startKafka } from '../../test/support/kafka'
import type { MemberProcess } from '../../test/support/member-process'
import { root } from '../../test/support/root'
import { startGroup } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { say, sleep, until } from '../../test/support/wait'

const { cooperativeStickyAssignor }: typeof import('../../src') = require(root)

const racks = ['north', 'south', 'west']
let kafka: RunningKafka

beforeAll(async () => {
  const nearest = { 'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector' }
  kafka = await startKafka({ ...clusterOptions(nearest), racks })
})
afterAll(() => kafka?.remove())

const inRack = (rackId: string, topics: string[]) => ({ topics, consumer: { rackId }, options: { rackId } })

// The two cases put the members into different racks, so that an assignor that ignores racks cannot pass both by luck.
test.each([
  ['local', racks],
  ['rotated', [...racks.slice(1), racks[0]!]],
])('%s: each member owns the partitions whose replica is in its rack', async (topic, memberRacks) => {
  const group = await startGroup({ topics: {}, traffic: 0 }, kafka)
  const nodeOf = Array.from({ length: 12 }, (_, partition) => (Math.floor(partition / 2) % 3) + 1)
  await createTopics(group.admin, { [topic]: 12 }, nodeOf)
  await Promise.all(['a', 'b', 'c'].map((name, i) => group.addWith(name, inRack(memberRacks[i]!, [topic]))))
  const { owners } = await group.settled()
  const memberBeside = (node: number) => 'abc'[memberRacks.indexOf(racks[node - 1]!)]
  const expected = nodeOf.map((node, partition) => [`${topic}-${partition}`, memberBeside(node)])
  expect(Object.fromEntries(owners)).toEqual(Object.fromEntries(expected))
  // Delete the topic, because its partitions have a single replica and would lose their leader when a later test kills
  // a broker. kafkajs' admin client fails as long as any topic has a partition without a leader.
  await group.deleteTopic(topic)
})

test('records are read from the nearest replica, before and after a join', async () => {
  const group = await startGroup({ topics: { near: 12 } }, kafka)
  const readsFrom = ({ name, events }: MemberProcess, { address }: KafkaNode) =>
    until(`that ${name} reads from ${address} only`, () => {
      const brokers = events.filter(({ payload }) => payload.apiName === 'Fetch').map(({ payload }) => payload.broker)
      return brokers.length >= 10 && brokers.slice(-10).every(broker => broker === address)
    })
  const [north, south] = kafka.nodes
  const a = await group.addWith('a', { ...inRack('north', ['near']), events: ['REQUEST'] })
  await group.settled()
  await readsFrom(a, north!)
  const b = await group.addWith('b', { ...inRack('south', ['near']), events: ['REQUEST'] })
  expect((await group.settled()).moved).toBe(6)
  await Promise.all([readsFrom(a, north!), readsFrom(b, south!)])
  await a.stop()
  expect((await group.settled()).moved).toBe(6)
  await group.everyRecordOnce()
})

test('a commit does not go back when its connection breaks while the coordinator waits for a replica', async () => {
  const [topic, groupId] = ['late', 'late']
  await startGroup({ topics: { [topic]: 2 }, traffic: 0 }, kafka)
  const sockets: Socket[] = []
  const socketFactory: ISocketFactory = ({ host, port, onConnect }) => {
    sockets.push(connect({ host, port, noDelay: true }, onConnect))
    return sockets.at(-1)!
  }
  const partitionAssigners = [cooperativeStickyAssignor({ stateDirectory: false })]
  const consumer = clientOf(kafka, { socketFactory }).consumer({ groupId, partitionAssigners })
  const commit = (partition: number, offset: string) => consumer.commitOffsets([{ topic, partition, offset }])
  try {
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ autoCommit: false, eachMessage: async () => {} })
    await inSync(kafka, topic)
    const leaders = [await coordinatorOf(kafka), await controllerOf(kafka)]
    const replica = kafka.nodes.find(node => !leaders.includes(node))!
    await replica.pause()
    // The first commit waits for the replica, the second behind it on the connection, and the third in the consumer.
    const commits = Promise.all([commit(1, '1'), commit(0, '1'), commit(0, '2')])
    await sleep(500)
    // The broker sees an orderly close, as it does behind a proxy, and so goes on to read what it has received.
    for (const socket of sockets) socket.destroy(new Error('broken'))
    await commits.finally(() => replica.resume())
  } finally {
    await consumer.disconnect()
  }
  await inSync(kafka, topic)
  const log = await readOffsetsLog(kafka, groupId)
  const offsets = log.flatMap(entry => (entry.type === 'commit' && entry.partition === 0 ? entry.offset : []))
  expect(offsets.join(' ')).toMatch(/^(1 )+2( 2)*$/)
})

test('members, links, brokers and topics fail at random: the group breaks no rule, and recovers', async () => {
  // The first minute of seed 55 has every kind of member and broker fault, and most kinds of network fault.
  // At this rate, the member that commits each record catches up even while other tests keep the brokers short of CPU.
  const ours = await runChaos(kafka, { seed: 55, minutes: 10, rate: 20, withStock: false, onEvent: say })
  say(`timeline in ${ours.folder}\n${ours.table}`)
  expect(problems(ours).slice(0, 10)).toEqual([])
  // A run in which nothing was produced or committed would break no rule either, so check that both have happened.
  expect(ours.history.acknowledged.length).toBeGreaterThan(0)
  expect(ours.history.log.some(({ type }) => type === 'commit')).toBe(true)
}, 1_800_000)
