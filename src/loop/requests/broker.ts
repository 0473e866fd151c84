import { errorCodes } from '../../cluster/codes'
import { retriableError } from '../../cluster/failures'
import type { Broker, MetadataResponse, OffsetsResponse, PartitionResults } from '../../cluster/requests'
import { encodedByKafkaJS as apiKeys } from '../../kafkajs/assumptions'
import type { Modules } from '../../kafkajs/internals'
import { type Api, type Call, callOf, type Send, type Versions, whole } from './call'
import { epochEndsApi, epochEndsCall } from './epoch-ends'
import { fetchApi, writeFetch } from './fetch-request'
import { readFetchResponse } from './fetch-response'
import { metadataApi, metadataCall } from './metadata'
import { offsetCommitApi, readOffsetCommitResponse, writeOffsetCommit } from './offset-commit'
import { stableOffsetsApi, stableOffsetsCall } from './stable-offsets'
import { txnOffsetCommitApi } from './txn-offset-commit'

/** kafkajs lets a Fetch take this much longer than its `maxWaitTime`, even if that exceeds `requestTimeout`. */
const networkDelayMs = 100
/** FETCH_SESSION_ID_NOT_FOUND and INVALID_FETCH_SESSION_EPOCH, which only call for a new session. */
const sessionErrors = [70, 71]

/** What the requests of one connection on one socket depend on. */
export interface Line {
  readonly modules: Pick<Modules, 'protocol' | 'protocolErrors' | 'errors'>
  readonly versions: Versions
  /** The `group.instance.id` of a static member (KIP-345). */
  readonly groupInstanceId: string | null
  readonly allowAutoTopicCreation: boolean
  readonly send: Send
  /** Gets the errors of the partitions in a response, if there are any. */
  noteErrors(errors: readonly unknown[]): void
}

type ErrorCodes = PartitionResults<{ errorCode?: number }> & { errorCode?: number }

/**
 * The requests to one broker. Each record can need a Fetch and an OffsetCommit, so this package has its own formats for
 * them, and for what kafkajs lacks. The others use kafkajs' encoders.
 */
export function brokerOf(line: Line): Broker {
  const { modules, versions, groupInstanceId, allowAutoTopicCreation, send } = line
  const { createErrorFromCode } = modules.protocolErrors
  const newest = (apiKey: number) => versions[apiKey]?.maxVersion ?? -1
  const offers = ({ apiKey, apiVersion }: Api) =>
    apiVersion <= newest(apiKey) && apiVersion >= versions[apiKey]!.minVersion
  const unsupported = ({ apiKey, apiName }: Api) =>
    new modules.errors.KafkaJSServerDoesNotSupportApiKey(`The broker does not offer ${apiName}`, { apiKey, apiName })

  /** The newest version, up to that of `api`, that the broker has. */
  function best(api: Api): Api {
    if (newest(api.apiKey) < 0) throw unsupported(api)
    return newest(api.apiKey) < api.apiVersion ? { ...api, apiVersion: newest(api.apiKey) } : api
  }

  async function encoded<Response extends object>(
    name: keyof typeof apiKeys,
    content: object,
    changes?: Partial<Call<Response>>,
  ): Promise<Response> {
    const encode = modules.protocol.lookup(versions)(apiKeys[name], modules.protocol.requests[name]!)
    return send({ ...callOf<Response>(encode(content)), ...changes })
  }

  /** kafkajs throws if any partition has an error. This sets its `error` instead, so that the rest stays usable. */
  function parse<Response extends ErrorCodes>(response: Response): Response {
    if (response.errorCode && !sessionErrors.includes(response.errorCode)) throw createErrorFromCode(response.errorCode)
    const errors = []
    for (const { partitions } of response.responses)
      for (const each of partitions)
        if (each.errorCode !== errorCodes.NONE) errors.push((each.error = createErrorFromCode(each.errorCode!)))
    if (errors.length > 0) line.noteErrors(errors)
    return response
  }

  return {
    issuesMemberIds: newest(apiKeys.JoinGroup) >= 4,
    fencesTransactions: offers(txnOffsetCommitApi),
    // Fetch version 15 came with Kafka 3.5. No version reveals the earlier releases that have the fix.
    updatesTimeouts: newest(fetchApi.apiKey) >= 15,
    // Metadata version 11 came with Kafka 2.8.
    rotatesFetchSessions: newest(apiKeys.Metadata) >= 11,
    metadata: topics =>
      // Version 9 came with Kafka 2.4. Older brokers report an outdated leader epoch for as long as a reassignment lasts,
      // so that the leader would refuse each Fetch (KAFKA-9212).
      offers(metadataApi) && newest(apiKeys.Metadata) >= 9
        ? send({ ...metadataCall(topics, allowAutoTopicCreation), parse: withBrokers })
        : encoded('Metadata', { topics, allowAutoTopicCreation }, { parse: withBrokers }),
    findGroupCoordinator: groupId => encoded('GroupCoordinator', { groupId, coordinatorType: 0 }),
    joinGroup: request => encoded('JoinGroup', { ...request, groupInstanceId, protocolType: 'consumer' }),
    syncGroup: request => encoded('SyncGroup', { ...request, groupInstanceId }),
    heartbeat: request => encoded('Heartbeat', { ...request, groupInstanceId }),
    leaveGroup: request => encoded('LeaveGroup', { ...request, groupInstanceId }),
    describeGroups: request => encoded('DescribeGroups', request),
    listGroups: () => encoded('ListGroups', {}),
    deleteGroups: groupIds => encoded('DeleteGroups', groupIds),
    listOffsets: request =>
      encoded<OffsetsResponse>('ListOffsets', request, { parse: response => parse(withSingleOffsets(response)) }),
    offsetFetch: request =>
      request.requireStable && offers(stableOffsetsApi)
        ? send({ ...stableOffsetsCall(request), parse })
        : encoded<OffsetsResponse>('OffsetFetch', request, { parse }),
    offsetForLeaderEpoch: request =>
      offers(epochEndsApi)
        ? send(epochEndsCall(request, createErrorFromCode))
        : Promise.reject(unsupported(epochEndsApi)),
    offsetCommit(request) {
      const api = best(offsetCommitApi)
      const body: Call['body'] = writer => writeOffsetCommit(writer, request, api.apiVersion)
      return send({ api, body, read: whole(readOffsetCommitResponse), parse })
    },
    fetch(request) {
      const api = best(fetchApi)
      const body: Call['body'] = writer => writeFetch(writer, request, api.apiVersion)
      return send({ api, body, read: readFetchResponse, parse, waitMs: request.maxWaitTime + networkDelayMs })
    },
  }
}

/** A broker that has just started names no broker and no topic, without an error. That is no answer. */
function withBrokers(response: MetadataResponse): MetadataResponse {
  if (response.brokers.length === 0) throw retriableError('The broker has sent metadata without brokers')
  return response
}

/** Version 0 of ListOffsets has a list of `offsets` for each partition. */
function withSingleOffsets(response: OffsetsResponse): OffsetsResponse {
  for (const { partitions } of response.responses)
    for (const each of partitions) each.offset ??= (each as { offsets?: string[] }).offsets?.at(-1) ?? '-1'
  return response
}
