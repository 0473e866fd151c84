import type { Broker, OffsetsResponse } from '../../cluster/requests'
import { type Call, whole } from './call'
import { FlexibleFields } from './response-fields'

/** Version 7 came with Kafka 2.5. It is the first with `require_stable`. */
export const stableOffsetsApi = { apiKey: 9, apiVersion: 7, apiName: 'OffsetFetch' }
const noTags = 0

type Request = Parameters<Broker['offsetFetch']>[0]

/** An OffsetFetch with `requireStable` (KIP-447), which kafkajs lacks. */
export const stableOffsetsCall = ({ groupId, topics }: Request): Call<OffsetsResponse> => ({
  api: stableOffsetsApi,
  body(writer) {
    // `Wire` writes the header of the older versions, which lacks the tagged fields.
    writer.unsignedVarint(noTags)
    writer.compactString(groupId)
    writer.unsignedVarint(topics.length + 1)
    for (const { topic, partitions } of topics) {
      writer.compactString(topic)
      writer.unsignedVarint(partitions.length + 1)
      for (const { partition } of partitions) writer.int32(partition)
      writer.unsignedVarint(noTags)
    }
    writer.boolean(true)
    writer.unsignedVarint(noTags)
  },
  read: whole(decode),
})

function decode(bytes: Buffer) {
  const fields = new FlexibleFields(bytes)
  // The properties are in the order of the fields in the response.
  const readPartition = () => ({
    partition: fields.int32(),
    offset: String(fields.int64()),
    leaderEpoch: fields.int32(),
    metadata: fields.string(),
    errorCode: fields.int16(),
  })
  // These are the header's tagged fields, which `ResponseFrames` has left unread.
  fields.skipTags()
  return {
    clientSideThrottleTime: fields.int32(),
    responses: fields.structs(() => ({ topic: fields.string(), partitions: fields.structs(readPartition) })),
    errorCode: fields.int16(),
  }
}
