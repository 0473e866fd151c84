import type { KafkaJSBroker, ProtocolRequest } from '../../kafkajs/internals'
import { readMetadataResponse } from './metadata-response'
import { offers } from './own-requests'

/** Version 7 has the same request as version 6, the last that kafkajs knows. Its response adds the leader epochs. */
const api = { apiKey: 3, apiVersion: 7, apiName: 'Metadata' }
/**
 * The version that came with Kafka 2.4. Older brokers report an outdated epoch for as long as a reassignment lasts, so
 * that the leader would refuse each Fetch (KAFKA-9212).
 */
const reliableSince = { ...api, apiVersion: 9 }

/** Makes a Metadata request of kafkajs ask for the leader epochs too (KIP-320). Returns other requests as they are. */
export function withLeaderEpochs(protocol: ProtocolRequest, broker: KafkaJSBroker): ProtocolRequest {
  const { request, response } = protocol
  if (request.apiName !== api.apiName || !offers(broker, api) || !offers(broker, reliableSince)) return protocol
  return { ...protocol, request: { ...request, ...api }, response: { ...response, decode } }
}

const decode = async (bytes: Buffer) => readMetadataResponse(bytes, api.apiVersion)
