/** Forms a large, stable group on a real broker. Its members only join, so that they cost the measurement nothing. */
import { Kafka, logLevel, type PartitionAssigner, PartitionAssigners } from 'kafkajs'
import { plan } from '../../src/planner'
import { encodeAssignment, encodeSubscription } from '../../src/protocol'
import { until } from '../../test/support/wait'
import { type Broker, createTopic } from '../live/broker'

const groupId = 'large'
const protocol = 'cooperative-sticky'
const patienceMs = 1_800_000

/** Opens a connection of its own to the coordinator, because a JoinGroup blocks its connection. */
async function connect(address: string, clientId: string) {
  let cluster!: Parameters<PartitionAssigner>[0]['cluster']
  const capture: PartitionAssigner = config => {
    cluster = config.cluster
    return PartitionAssigners.roundRobin(config)
  }
  const kafka = new Kafka({ clientId, brokers: [address], logLevel: logLevel.NOTHING, requestTimeout: patienceMs })
  kafka.consumer({ groupId, partitionAssigners: [capture] })
  await cluster.connect()
  // kafkajs' types of these requests lack most fields.
  return (await cluster.findGroupCoordinator({ groupId })) as unknown as {
    joinGroup(request: object): Promise<{ memberId: string; generationId: number; members: { memberId: string }[] }>
    syncGroup(request: object): Promise<unknown>
  }
}

/** Returns the flags with which a command reads the group. */
export async function formGroup(broker: Broker, size: Record<'members' | 'topics' | 'partitions', number>) {
  const topics = Array.from({ length: size.topics }, (_, i) => `large-${i}`)
  const each = size.partitions / size.topics
  const connections = []
  for (let i = 0; i < size.members; i++) connections.push(await connect(broker.address, `member-${i}`))
  for (const topic of topics) await createTopic(broker, topic, each)

  const groupProtocols = [{ name: protocol, metadata: Buffer.from(encodeSubscription({ topics })) }]
  const timeouts = { sessionTimeout: patienceMs, rebalanceTimeout: patienceMs }
  const request = { groupId, protocolType: 'consumer', groupProtocols, ...timeouts }
  const leader = connections.shift()!
  const { memberId } = await leader.joinGroup(request)
  const joins = connections.map(member => member.joinGroup(request))
  const joined = async () => (await broker.admin.describeGroups([groupId])).groups[0]!.members.length
  await until('that all members have joined', async () => (await joined()) === size.members)
  const [{ generationId, members }] = await Promise.all([leader.joinGroup({ ...request, memberId }), ...joins])

  const planned = plan({
    strategy: protocol,
    topics: Object.fromEntries(topics.map(topic => [topic, each])),
    members: members.map(({ memberId }) => ({ memberId, topics })),
  })
  const groupAssignment = members.map(({ memberId }) => ({
    memberId,
    memberAssignment: Buffer.from(encodeAssignment({ partitions: planned.assignment(memberId) })),
  }))
  await leader.syncGroup({ groupId, generationId, memberId, groupAssignment })
  return ['--brokers', broker.address, '--group', groupId]
}
