import { latest } from '../../cluster/codes'
import { typeOf } from '../../cluster/failures'
import type { Broker } from '../../cluster/requests'
import type { GroupConnection } from '../cluster/connection'
import { isolationLevel, resultsOf } from './truncation'

/**
 * Whether the user has the Read permission on the topic. The check's members are paused and need only Describe, so this
 * function sends a Fetch, for the end of partition 0. Any broker will do, because a broker checks the permission before
 * it checks whether it leads the partition. Throws if no broker answers.
 */
export async function mayRead({ cluster }: GroupConnection, topic: string): Promise<boolean> {
  const topicsWith = <Fields>(fields: Fields) => [{ topic, partitions: [{ partition: 0, ...fields }] }]
  const ask = async (broker: Broker) => {
    const [end] = resultsOf(await broker.listOffsets({ isolationLevel, topics: topicsWith({ timestamp: latest }) }))
    const topics = topicsWith({ fetchOffset: end && !end.error ? end.offset : '0', maxBytes: 1 })
    const settings = { maxWaitTime: 100, minBytes: 0, maxBytes: 1, isolationLevel, rackId: '' }
    const [fetched] = resultsOf(await broker.fetch({ ...settings, topics }))
    return typeOf(fetched?.error) !== 'TOPIC_AUTHORIZATION_FAILED'
  }
  let failure: unknown
  for (const address of cluster.brokers.values()) {
    try {
      return await cluster.send(address, ask)
    } catch (error) {
      failure = error
    }
  }
  throw failure
}
