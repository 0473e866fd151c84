import type { Admin } from 'kafkajs'
import { until } from './wait'

/**
 * Creates topics (name → partition count) and waits until their partitions have leaders. A partition has a replica on
 * every broker, unless `nodeOf` names its only broker.
 */
export async function createTopics(admin: Admin, topics: Record<string, number>, nodeOf?: number[]): Promise<void> {
  const replicaAssignment = nodeOf?.map((node, partition) => ({ partition, replicas: [node] }))
  const wanted = Object.entries(topics).map(([topic, numPartitions]) =>
    replicaAssignment ? { topic, replicaAssignment } : { topic, numPartitions },
  )
  if (wanted.length === 0) return
  // CreateTopics fails until all brokers have registered at the controller, so it is retried. `waitForLeaders` is off,
  // because kafkajs then throws if it asks a broker that does not know the topic yet. `areInSync` is polled instead.
  await until('that the topics are created', () =>
    admin.createTopics({ waitForLeaders: false, topics: wanted }).then(() => true),
  )
  const names = Object.keys(topics)
  await until(`that ${names} have leaders and in-sync replicas`, () => areInSync(admin, names))
}

/** Whether every partition of the topics has a leader, and all its replicas are in sync. */
export async function areInSync(admin: Admin, topics: string[]): Promise<boolean> {
  const metadata = await admin.fetchTopicMetadata({ topics })
  return metadata.topics
    .flatMap(({ partitions }) => partitions)
    .every(({ leader, isr, replicas }) => leader >= 0 && isr.length === replicas.length)
}
