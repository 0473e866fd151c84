import type { KafkaJSBroker, ProtocolRequest } from '../../kafkajs/internals'
import { offers } from './own-requests'
import { Fields } from './response-fields'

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
  const fields = new Fields(bytes)
  // The properties are in the order of the fields in the response.
  const readPartition = () => ({
    partitionErrorCode: fields.int16(),
    partitionId: fields.int32(),
    leader: fields.int32(),
    leaderEpoch: fields.int32(),
    replicas: fields.array(() => fields.int32()),
    isr: fields.array(() => fields.int32()),
    offlineReplicas: fields.array(() => fields.int32()),
  })
  const readTopic = () => ({
    topicErrorCode: fields.int16(),
    topic: fields.string(),
    isInternal: fields.uint8() === 1,
    partitionMetadata: fields.array(readPartition),
  })
  return {
    clientSideThrottleTime: fields.int32(),
    brokers: fields.array(() => ({
      nodeId: fields.int32(),
      host: fields.string(),
      port: fields.int32(),
      rack: fields.string() || null,
    })),
    clusterId: fields.string(),
    controllerId: fields.int32(),
    topicMetadata: fields.array(readTopic),
  }
}
