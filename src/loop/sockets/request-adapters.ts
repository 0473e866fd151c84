// How this package's requests and responses differ from those that kafkajs' `Broker` makes by itself.

import { errorCodes } from '../../cluster/codes'
import type { ConnectionOptions } from '../../cluster/connection'
import type { Broker, PartitionResults } from '../../cluster/requests'
import type { KafkaJSBroker, ProtocolRequest } from '../../kafkajs/internals'
import { viewOf } from '../../kafkajs/steps'
import { fetchApi, writeFetch } from '../requests/fetch-request'
import { readFetchResponse } from '../requests/fetch-response'
import { offsetCommitApi, readOffsetCommitResponse, writeOffsetCommit } from '../requests/offset-commit'
import type { Api } from '../requests/own-requests'
import { linesOf, type Wire } from './wire'

/** For these requests, kafkajs throws if any partition has an error. `addPartitionErrors` keeps the rest usable. */
const withPartitionErrors = new Set(['ListOffsets', 'OffsetFetch'])

/**
 * Returns a copy of a kafkajs request that uses this package's response parsers. It also turns off kafkajs' logging of
 * error responses, because errors such as REBALANCE_IN_PROGRESS are routine, and the callers handle them.
 */
export function adapt(protocol: ProtocolRequest): ProtocolRequest {
  const { apiName } = protocol.request
  const response = { ...protocol.response }
  if (apiName === 'Metadata') response.parse = async data => data
  if (withPartitionErrors.has(apiName)) response.parse = data => addPartitionErrors(data, protocol.response)
  return { ...protocol, response, logResponseError: false }
}

/** kafkajs lets a Fetch take this much longer than its `maxWaitTime`, even if that exceeds `requestTimeout`. */
const networkDelayMs = 100

type ErrorCodes = PartitionResults<{ errorCode: number }>

/**
 * Returns the `fetch` and `offsetCommit` of a connected broker. Each record can need both, so this package encodes and
 * decodes them itself. If the broker offers no such request, kafkajs' method remains, and rejects.
 *
 * @param onErrors gets each response in which a partition has an `error`, and returns it
 */
export function recordRequestsOf(broker: KafkaJSBroker, wire: Wire, onErrors: (response: unknown) => unknown) {
  const stock = viewOf(broker, {
    fetch: broker.fetch,
    offsetCommit: broker.offsetCommit,
    // Its methods resolve with the request that they would have sent, which has kafkajs' parser for the error codes.
    connectionPool: { pool: [], send: async request => request },
  })
  const formatOf = (newest: Api, name: 'fetch' | 'offsetCommit') => {
    const maxVersion = broker.versions?.[newest.apiKey]?.maxVersion
    if (maxVersion === undefined) return undefined
    const api = { ...newest, apiVersion: Math.min(newest.apiVersion, maxVersion) }
    const addErrors = async (decoded: ErrorCodes) => {
      const { response } = (await stock[name]({ topics: [] } as never)) as unknown as ProtocolRequest
      return onErrors(await addPartitionErrors(decoded, response))
    }
    const parse = (decoded: ErrorCodes) => (decoded.responses.some(hasErrorCode) ? addErrors(decoded) : decoded)
    return { api, lines: linesOf(api), parse }
  }
  const [fetch, commit] = [formatOf(fetchApi, 'fetch'), formatOf(offsetCommitApi, 'offsetCommit')]
  const fetchFormat = fetch && { ...fetch, write: writeFetch, decode: readFetchResponse }
  const commitFormat = commit && { ...commit, write: writeOffsetCommit, decode: readOffsetCommitResponse }
  return {
    fetch: fetchFormat
      ? request => wire.send(fetchFormat, request, request.maxWaitTime + networkDelayMs)
      : broker.fetch,
    offsetCommit: commitFormat ? request => wire.send(commitFormat, request) : broker.offsetCommit,
  } as Pick<Broker, 'fetch' | 'offsetCommit'>
}

const hasErrorCode = ({ partitions }: ErrorCodes['responses'][number]) =>
  partitions.some(({ errorCode }) => errorCode !== errorCodes.NONE)

/**
 * Sets `error` on each partition of the response that has an error code. To get the same error object as stock kafkajs,
 * it calls kafkajs' `parse` on a response with only that partition, and catches what `parse` throws.
 */
async function addPartitionErrors(data: unknown, { parse }: ProtocolRequest['response']): Promise<unknown> {
  const response = data as ErrorCodes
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
