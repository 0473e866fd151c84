import type { Admin } from 'kafkajs'
import { until } from './wait'

/** Creates topics (name → partition count) with a replica on every broker, and waits until their partitions have leaders. */
export async function createTopics(admin: Admin, topics: Record<string, number>): Promise<void> {
  const wanted = Object.entries(topics).map(([topic, numPartitions]) => ({ topic, numPartitions }))
  if (wanted.length === 0) return
  // CreateTopics fails until all brokers have registered with the controller, so it is retried. `waitForLeaders` is off,
  // because kafkajs then throws if it asks a broker that does not know the topic yet. `topicsReady` waits instead.
  await until('that the topics are created', async () => {
    await admin.createTopics({ waitForLeaders: false, topics: wanted })
    return true
  })
  await topicsReady(admin, topics)
}

/** Waits until every partition has a leader and all its replicas are in sync. */
export async function topicsReady(admin: Admin, topics: Record<string, number>): Promise<void> {
  await until(`that ${Object.keys(topics)} have leaders and in-sync replicas`, async () => {
    const metadata = await admin.fetchTopicMetadata({ topics: Object.keys(topics) })
    return metadata.topics.every(
      ({ name, partitions }) =>
        partitions.length === topics[name] &&
        partitions.every(({ leader, isr, replicas }) => leader > 0 && isr.length === replicas.length),
    )
  })
}
