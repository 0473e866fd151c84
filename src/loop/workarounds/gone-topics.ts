import { errorCodes } from '../../cluster/codes'
import type { MetadataResponse } from '../../cluster/requests'
import type { KafkaJSCluster, KafkaJSConnection } from '../../kafkajs/internals'
import type { Steps } from '../../kafkajs/steps'

/**
 * Works around a bug of kafkajs: an error of one topic or partition fails the whole Metadata response. So a consumer
 * cannot start or restart while one of its topics is deleted, or one partition has no leader. With this workaround such
 * errors are ignored, except that `subscribe()` still fails if a topic that it names has an error.
 */
export function tolerateGoneTopics(): Steps<KafkaJSCluster & Pick<KafkaJSConnection, 'send'>> {
  /** The topics of each `subscribe()` in progress. Two calls may name the same topic. */
  const subscribing = new Set<readonly string[]>()
  const isUsable = ({ topicMetadata }: MetadataResponse) =>
    topicMetadata.every(
      ({ topic, topicErrorCode }) => topicErrorCode === errorCodes.NONE || ![...subscribing].flat().includes(topic),
    )
  return {
    async addMultipleTargetTopics(subscribe, topics) {
      subscribing.add(topics)
      try {
        await subscribe(topics)
      } finally {
        subscribing.delete(topics)
      }
    },
    send(send, request) {
      if (request.request.apiName !== 'Metadata') return send(request)
      const parse = async (data: unknown) => (isUsable(data as MetadataResponse) ? data : request.response.parse(data))
      return send({ ...request, response: { ...request.response, parse } })
    },
  }
}
