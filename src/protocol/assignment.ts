import { canonicalPartitions } from './canonical'
import { NameTable } from './names'
import { Reader } from './reader'
import type { Assignment, TopicPartitions } from './types'
import { Writer } from './writer'

/**
 * Decodes a ConsumerProtocolAssignment; all versions share one layout. Merges entries of the same topic. Never throws:
 * a malformed partition list decodes as empty, and `problem` says why.
 */
export function decodeAssignment(bytes: Uint8Array | null | undefined, names = new NameTable()): Assignment {
  const reader = new Reader(bytes, names)
  reader.version()
  const partitions = reader.topicPartitions('partitions')
  // Read the userData only to detect a truncated assignment.
  reader.nullableBytes('userData')
  if (partitions.some(each => each.partitions.some(partition => partition < 0)))
    reader.fail('partitions', 'negative-partition', 2)
  return { partitions: canonicalPartitions(partitions), problem: reader.problem }
}

/** The first two bytes of the userData with which this package's leader lists added partitions: "NP". */
const addedMarker = 0x4e50

/** The partitions that an assignment marks as added to their topic while the group ran. Empty for any other userData. */
export function decodeAddedPartitions(bytes: Uint8Array): readonly TopicPartitions[] {
  const assignment = new Reader(bytes, new NameTable())
  assignment.version()
  assignment.topicPartitions('partitions')
  const userData = new Reader(assignment.nullableBytes('userData'), new NameTable())
  return userData.version() === addedMarker ? userData.topicPartitions('partitions') : []
}

/**
 * Writes an assignment of version 3 in canonical form: equal content gives equal bytes. The userData lists the
 * `added` partitions (see `decodeAddedPartitions`), and is null if there are none.
 */
export function encodeAssignment({
  partitions,
  added = [],
}: {
  readonly partitions: readonly TopicPartitions[]
  readonly added?: readonly TopicPartitions[]
}): Uint8Array<ArrayBuffer> {
  const writer = withPartitions(3, partitions)
  writer.nullableBytes(added.length > 0 ? withPartitions(addedMarker, added).written : null)
  return writer.written
}

function withPartitions(header: number, partitions: readonly TopicPartitions[]): Writer {
  const writer = new Writer()
  writer.int16(header)
  writer.topicPartitions(canonicalPartitions(partitions))
  return writer
}
