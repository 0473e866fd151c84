import type { KafkaJSBroker, ProtocolRequest } from '../../kafkajs/internals'
import { offers } from './own-requests'
import { fieldsOf } from './response-fields'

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

async function decode(bytes: Buffer) {
  const { skip, int16, int32, string, array } = fieldsOf(bytes)
  // The properties are in the order of the fields in the response.
  const readPartition = () => ({
    partitionErrorCode: int16(),
    partitionId: int32(),
    leader: int32(),
    leaderEpoch: int32(),
    replicas: array(int32),
    isr: array(int32),
    offlineReplicas: array(int32),
  })
  const readTopic = () => ({
    topicErrorCode: int16(),
    topic: string(),
    isInternal: bytes[skip(1)] === 1,
    partitionMetadata: array(readPartition),
  })
  return {
    clientSideThrottleTime: int32(),
    brokers: array(() => ({ nodeId: int32(), host: string(), port: int32(), rack: string() || null })),
    clusterId: string(),
    controllerId: int32(),
    topicMetadata: array(readTopic),
  }
}
