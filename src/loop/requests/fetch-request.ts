import type { FetchRequest } from '../../cluster/requests'
import type { Writer } from '../../protocol/writer'

/** The newest version that `writeFetch` and `readFetchResponse` know. */
export const fetchApi = { apiKey: 1, apiVersion: 11, apiName: 'Fetch' }
const consumerReplicaId = -1
const unknownLogStart = -1n

type Topics = FetchRequest['topics']

/** Writes the body of a Fetch of versions 0 to 11. */
export function writeFetch(writer: Writer, request: FetchRequest, version: number): void {
  const { session } = request
  writer.int32(consumerReplicaId)
  writer.int32(request.maxWaitTime)
  writer.int32(request.minBytes)
  if (version >= 3) writer.int32(request.maxBytes)
  if (version >= 4) writer.int8(request.isolationLevel)
  if (version >= 7) {
    writer.int32(session?.id ?? 0)
    writer.int32(session?.epoch ?? -1)
  }
  writer.byTopic(shuffled(request.topics), ({ partition, currentLeaderEpoch = -1, fetchOffset, maxBytes }) => {
    writer.int32(partition)
    if (version >= 9) writer.int32(currentLeaderEpoch)
    writer.int64(BigInt(fetchOffset))
    if (version >= 5) writer.int64(unknownLogStart)
    writer.int32(maxBytes)
  })
  if (version >= 7) writer.topicPartitions(session?.forgotten ?? [])
  if (version >= 11) writer.string(request.rackId)
}

/**
 * A broker fills its response in the order of the request, up to `maxBytes` (KIP-74). In a random order, no partition
 * always comes too late. A topic is listed once for each series of its partitions.
 */
function shuffled(topics: Topics): Topics {
  const singles: Topics = []
  for (const { topic, partitions } of topics)
    for (const partition of partitions) {
      const single = { topic, partitions: [partition] }
      const at = Math.floor(Math.random() * singles.push(single))
      singles[singles.length - 1] = singles[at]!
      singles[at] = single
    }
  const series: Topics = []
  for (const single of singles) {
    const last = series.at(-1)
    if (last?.topic === single.topic) last.partitions.push(single.partitions[0]!)
    else series.push(single)
  }
  return series
}
