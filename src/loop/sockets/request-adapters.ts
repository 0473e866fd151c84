// How this package's requests and responses differ from those that kafkajs' `Broker` makes by itself.

import { errorCodes } from '../../cluster/codes'
import type { ConnectionOptions } from '../../cluster/connection'
import type { Broker, PartitionResults } from '../../cluster/requests'
import type { KafkaJSBroker, ProtocolRequest } from '../../kafkajs/internals'
import { readFetchResponse } from '../decoding/fetch-response'

/** For these requests, kafkajs throws if any partition has an error. `addPartitionErrors` keeps the rest usable. */
const withPartitionErrors = new Set(['Fetch', 'ListOffsets', 'OffsetCommit', 'OffsetFetch'])

/**
 * Returns a copy of a kafkajs request that uses this package's response parsers. It also turns off kafkajs' logging of
 * error responses, because errors such as REBALANCE_IN_PROGRESS are routine, and the callers handle them.
 */
export function adapt(protocol: ProtocolRequest): ProtocolRequest {
  const { apiName, apiVersion } = protocol.request
  const response = { ...protocol.response }
  if (apiName === 'Fetch') response.decode = async bytes => readFetchResponse(bytes, apiVersion)
  if (apiName === 'Metadata') response.parse = async data => data
  if (withPartitionErrors.has(apiName)) response.parse = data => addPartitionErrors(data, protocol.response)
  return { ...protocol, response, logResponseError: false }
}

/**
 * Sets `error` on each partition of the response that has an error code. To get the same error object as stock kafkajs,
 * it calls kafkajs' `parse` on a response with only that partition, and catches what `parse` throws.
 */
async function addPartitionErrors(data: unknown, { parse }: ProtocolRequest['response']): Promise<unknown> {
  const response = data as PartitionResults<{ errorCode: number }>
  await parse({ ...response, responses: [] })
  for (const { topic, partitions } of response.responses)
    for (const partition of partitions)
      if (partition.errorCode !== errorCodes.NONE)
        partition.error = await parse({
          ...response,
          responses: [{ topic, topicName: topic, partitions: [partition] }],
        }).catch(error => error)
  return response
}

/**
 * A first JoinGroup fails with MEMBER_ID_REQUIRED, which carries the new member id. kafkajs would catch the error by
 * name and retry without revealing the id. Renaming the error lets it reach `Coordinator.joinGroup`, which needs it.
 */
export function keepMemberId(error: Error): never {
  if (error?.name === 'KafkaJSMemberIdRequired') error.name = 'MemberIdRequired'
  throw error
}

/** Returns a view of a broker whose requests follow the options of one connection. */
export function withOptions(broker: KafkaJSBroker, { instanceId, allowAutoTopicCreation }: ConnectionOptions): Broker {
  const view: KafkaJSBroker = Object.create(broker)
  // kafkajs can encode `group.instance.id` (KIP-345), but its `Broker` never sets it.
  if (instanceId)
    view.lookupRequest = (apiKey, formats) => {
      const encode = broker.lookupRequest(apiKey, formats)
      return content => encode({ ...content, groupInstanceId: instanceId })
    }
  return Object.assign(view, allowAutoTopicCreation === false && { allowAutoTopicCreation })
}
