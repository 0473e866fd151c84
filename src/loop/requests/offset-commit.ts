import type { MemberIdentity, Offsets } from '../../cluster/requests'
import type { Writer } from '../../protocol/writer'
import { Fields } from './response-fields'

/** The newest version that this file knows, as kafkajs does. */
export const offsetCommitApi = { apiKey: 8, apiVersion: 5, apiName: 'OffsetCommit' }
const brokersRetention = -1n

/** Writes the body of an OffsetCommit of versions 0 to 5. Throws for metadata that are no string, or far too long. */
export function writeOffsetCommit(writer: Writer, request: MemberIdentity & Offsets, version: number): void {
  writer.string(request.groupId)
  if (version >= 1) {
    writer.int32(request.groupGenerationId)
    writer.string(request.memberId)
  }
  if (version >= 2 && version <= 4) writer.int64(brokersRetention)
  writer.byTopic(request.topics, ({ partition, offset, metadata = null }) => {
    if (metadata !== null && Buffer.byteLength(metadata) >= 2 ** 15)
      throw new RangeError(`The metadata of a commit must have fewer than ${2 ** 15} bytes`)
    writer.int32(Number(partition))
    writer.int64(BigInt(String(offset)))
    if (version === 1) writer.int64(BigInt(Date.now()))
    writer.nullableString(metadata)
  })
}

export function readOffsetCommitResponse(bytes: Buffer, version: number) {
  const fields = new Fields(bytes)
  const throttleTime = version >= 3 ? fields.int32() : 0
  const readPartition = () => ({ partition: fields.int32(), errorCode: fields.int16() })
  const responses = fields.array(() => ({ topic: fields.string(), partitions: fields.array(readPartition) }))
  // Before version 4, a broker enforces a quota by delaying its response (KIP-219).
  return { clientSideThrottleTime: version >= 4 ? throttleTime : 0, responses }
}
