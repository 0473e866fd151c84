import type { KafkaJSCluster } from './internals'
import { wrap } from './steps'

/**
 * After a failed `subscribe()`, kafkajs keeps the topics in its subscription, but no longer loads their metadata. Its
 * own assigner then passes them over, even once they exist, and its loop crashes if it gets one of their partitions.
 *
 * Returns a function that leaves such topics out of a list.
 */
export function watchSubscribe(cluster: KafkaJSCluster): (topics: readonly string[]) => readonly string[] {
  // `targetTopics` alone would not do: it also lacks the topics of a `subscribe()` that waits for an earlier one.
  const failed = new Set<string>()
  wrap(cluster, 'addMultipleTargetTopics', [
    // Awaits nothing, so that it shifts none of kafkajs' races.
    (add, topics) => {
      for (const topic of topics) failed.delete(topic)
      const adding = add(topics)
      adding.catch(() => {
        for (const topic of topics) failed.add(topic)
      })
      return adding
    },
  ])
  return topics => {
    const { targetTopics } = cluster
    // Without any `targetTopics`, kafkajs loads the metadata of all topics.
    if (failed.size === 0 || !targetTopics?.size) return topics
    return topics.filter(topic => targetTopics.has(topic) || !failed.has(topic))
  }
}
