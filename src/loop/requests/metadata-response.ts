import type { KafkaJSConnection } from '../../kafkajs/internals'
import type { Step } from '../../kafkajs/steps'
import { Fields } from './response-fields'

/** A path of broker ids from the root. It has `ids` once a list has ended there. */
interface Node {
  ids?: number[]
  readonly next: Map<number, Node>
}

/**
 * Reads a Metadata response of version 6 or 7. Every member reads the metadata of all partitions of its topics after
 * each rebalance, and a cluster has few different lists of replicas. So equal lists are one array, which nobody may change.
 */
export function readMetadataResponse(bytes: Buffer, version: number) {
  const fields = new Fields(bytes)
  const root: Node = { next: new Map() }
  const read: number[] = []
  const brokerIds = () => {
    const count = Math.max(0, fields.int32())
    let node = root
    for (let i = 0; i < count; i++) {
      const id = (read[i] = fields.int32())
      node = node.next.get(id) ?? node.next.set(id, { next: new Map() }).get(id)!
    }
    return (node.ids ??= read.slice(0, count))
  }
  // The properties are in the order of the fields in the response.
  const readPartition = () => ({
    partitionErrorCode: fields.int16(),
    partitionId: fields.int32(),
    leader: fields.int32(),
    leaderEpoch: version >= 7 ? fields.int32() : undefined,
    replicas: brokerIds(),
    isr: brokerIds(),
    offlineReplicas: brokerIds(),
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

/** Uses that reader for kafkajs' own requests too. It is several times as fast, which shortens a start. */
export const withSharedReplicas: Step<KafkaJSConnection['send']> = (send, protocol) => {
  const { apiName, apiVersion } = protocol.request
  if (apiName !== 'Metadata' || apiVersion !== 6) return send(protocol)
  const decode = async (bytes: Buffer) => readMetadataResponse(bytes, apiVersion)
  return send({ ...protocol, response: { ...protocol.response, decode } })
}
