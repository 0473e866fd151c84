import type { MetadataResponse } from '../../cluster/requests'
import { type Call, whole } from './call'
import { Fields } from './response-fields'

/** kafkajs knows the versions up to 6. This one adds the leader epochs (KIP-320). */
export const metadataApi = { apiKey: 3, apiVersion: 7, apiName: 'Metadata' }
const allTopics = -1

/** An empty list asks for all topics, as with kafkajs. */
export const metadataCall = (topics: readonly string[], mayCreate: boolean): Call<MetadataResponse> => ({
  api: metadataApi,
  body(writer) {
    if (topics.length > 0) writer.strings(topics)
    else writer.int32(allTopics)
    writer.boolean(Boolean(mayCreate))
  },
  read: whole(decode),
})

function decode(bytes: Buffer) {
  const fields = new Fields(bytes)
  const brokerIds = sharingLists(fields)
  // The properties are in the order of the fields in the response.
  const readPartition = () => ({
    partitionErrorCode: fields.int16(),
    partitionId: fields.int32(),
    leader: fields.int32(),
    leaderEpoch: fields.int32(),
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

/**
 * Returns a reader for lists of broker ids. Every member reads the metadata of all partitions of its topics, and a
 * cluster has few different lists of replicas. So equal lists are one array, which nobody may change.
 */
function sharingLists(fields: Fields): () => number[] {
  const lists = new Map<string, number[]>()
  return () => {
    const ids = fields.array(() => fields.int32())
    const key = ids.join()
    return lists.get(key) ?? lists.set(key, ids).get(key)!
  }
}
