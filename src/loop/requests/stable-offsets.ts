import type { Broker } from '../../cluster/requests'
import type { KafkaJSBroker } from '../../kafkajs/internals'
import { Writer } from '../../protocol/writer'
import { offers, requestOf } from './own-requests'
import { FlexibleFields } from './response-fields'

/** Version 7 came with Kafka 2.5. It is the first with `require_stable`. */
const api = { apiKey: 9, apiVersion: 7, apiName: 'OffsetFetch' }
const noTags = 0

type Request = Parameters<Broker['offsetFetch']>[0]

/** Returns kafkajs' `offsetFetch()` of a connected broker, extended by `requireStable` (KIP-447). */
export function withStableOffsets(broker: KafkaJSBroker): Broker['offsetFetch'] {
  const { offsetFetch } = broker
  return content => {
    if (!content.requireStable || !offers(broker, api)) return offsetFetch.call(broker, content)
    // kafkajs still sends the request, and turns the response's error codes into errors.
    const view: KafkaJSBroker = Object.create(broker)
    view.lookupRequest = (apiKey, formats) => fields => {
      const { response } = broker.lookupRequest(apiKey, formats)(fields)
      return { request: requestOf(api, encode(content)), response: { ...response, decode } }
    }
    return offsetFetch.call(view, content)
  }
}

function encode({ groupId, topics }: Request): Writer {
  const writer = new Writer()
  // kafkajs writes the header of the older versions, which lacks the tagged fields.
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
  return writer
}

async function decode(bytes: Buffer) {
  const fields = new FlexibleFields(bytes)
  // The properties are in the order of the fields in the response.
  const readPartition = () => ({
    partition: fields.int32(),
    offset: String(fields.int64()),
    leaderEpoch: fields.int32(),
    metadata: fields.string(),
    errorCode: fields.int16(),
  })
  // These are the header's tagged fields, which kafkajs has left unread.
  fields.skipTags()
  return {
    clientSideThrottleTime: fields.int32(),
    responses: fields.structs(() => ({ topic: fields.string(), partitions: fields.structs(readPartition) })),
    errorCode: fields.int16(),
  }
}
