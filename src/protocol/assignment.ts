import { canonicalPartitions } from './canonical'
import { NameTable } from './names'
import { Reader } from './reader'
import type { Assignment, PartitionList } from './types'
import { Writer } from './writer'

/**
 * Decodes the assignment from SyncGroup. All versions of this format have the same layout. Never throws: a malformed partition
 * list decodes as empty, and `problem` in the result says what was wrong.
 */
export function decodeAssignment(bytes: Uint8Array | null | undefined, names = new NameTable()): Assignment {
  const reader = new Reader(bytes, names)
  reader.version()
  const partitions = reader.topicPartitions('partitions')
  // userData is read only so that a truncated assignment is reported in `problem`.
  reader.nullableBytes('userData')
  if (partitions.some(each => each.partitions.some(partition => partition < 0)))
    reader.fail('partitions', 'negative-partition', 2)
  return { partitions: canonicalPartitions(partitions), problem: reader.problem }
}

/** The ASCII bytes "NP". They distinguish this package's list of new partitions from the userData of other clients. */
const addedMarker = 0x4e50

/** Returns the partitions that the leader marked as new in their topic. The member reads those from their first record. */
export function decodeAddedPartitions(bytes: Uint8Array): readonly PartitionList[] {
  const assignment = new Reader(bytes, new NameTable())
  assignment.version()
  assignment.topicPartitions('partitions')
  const userData = new Reader(assignment.nullableBytes('userData'), new NameTable())
  return userData.version() === addedMarker ? userData.topicPartitions('partitions') : []
}

/** Encodes an assignment in version 3. `added` (partitions new in their topic) goes to userData for `decodeAddedPartitions`. */
export function encodeAssignment({
  partitions,
  added = [],
}: {
  readonly partitions: readonly PartitionList[]
  readonly added?: readonly PartitionList[]
}): Uint8Array<ArrayBuffer> {
  const writer = withPartitions(3, partitions)
  writer.nullableBytes(added.length > 0 ? withPartitions(addedMarker, added).written : null)
  return writer.written
}

function withPartitions(header: number, partitions: readonly PartitionList[]): Writer {
  const writer = new Writer()
  writer.int16(header)
  writer.topicPartitions(canonicalPartitions(partitions))
  return writer
}
