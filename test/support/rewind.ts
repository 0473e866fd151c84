import type { Admin } from 'kafkajs'

/** Sets a stopped group's offsets to the oldest records of a topic. docs/recipes.md quotes this function. */
export async function rewind(admin: Admin, groupId: string, topic: string): Promise<void> {
  const offsets = await admin.fetchTopicOffsets(topic)
  const partitions = offsets.map(({ partition, low }) => ({ partition, offset: low }))
  await admin.setOffsets({ groupId, topic, partitions })
}
