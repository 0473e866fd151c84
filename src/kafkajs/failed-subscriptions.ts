import { list } from '../report/log-lines'
import type { Reporter } from '../report/reporter'
import { describeError } from '../support/errors'
import type { KafkaJSCluster } from './internals'
import { wrap } from './steps'

/**
 * After a failed `subscribe()`, kafkajs keeps the topics in its subscription, but no longer loads their metadata. Its
 * own assigner then passes them over, even once they exist, and its loop crashes if it gets one of their partitions.
 *
 * Returns a function that leaves such topics out of a list. It warns of them only then, because until `run()` the service
 * may still subscribe again.
 */
export function watchSubscribe(
  cluster: KafkaJSCluster,
  reporter: Pick<Reporter, 'warn'>,
): (topics: readonly string[]) => readonly string[] {
  // `targetTopics` alone would not do: it also lacks the topics of a `subscribe()` that waits for an earlier one.
  const failed = new Set<string>()
  /** The error of the latest failed call, until the warning has named it. */
  let unreported = ''
  // Awaits nothing, so that it shifts none of kafkajs' races.
  wrap(cluster, 'addMultipleTargetTopics', (add, topics) => {
    for (const topic of topics) failed.delete(topic)
    const adding = add(topics)
    adding.catch(error => {
      unreported = describeError(error)
      for (const topic of topics) failed.add(topic)
    })
    return adding
  })
  return topics => {
    const { targetTopics } = cluster
    // Without any `targetTopics`, kafkajs loads the metadata of all topics.
    if (failed.size === 0 || !targetTopics?.size) return topics
    const isDropped = (topic: string) => failed.has(topic) && !targetTopics.has(topic)
    const dropped = unreported && list([...failed].filter(isDropped))
    if (dropped)
      reporter.warn(
        'subscribe-failed',
        { topics: dropped, error: unreported },
        `These topics are not read, because their subscribe() has failed: ${dropped}. One bad topic fails the whole call, so subscribe to an optional topic by itself`,
      )
    unreported = ''
    return topics.filter(topic => !isDropped(topic))
  }
}
