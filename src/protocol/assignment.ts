import { canonicalPartitions } from './canonical'
import { type AssignmentExtension, decodeAssignmentUserData, encodeAssignmentUserData } from './extension'
import { NameTable } from './names'
import { Reader } from './reader'
import type { PartitionList, Problem } from './types'
import { Writer } from './writer'

/** What a member receives in SyncGroup: Kafka's ConsumerProtocolAssignment. */
export interface Assignment {
  /** The assigned partitions, one entry per topic, sorted by name. The list is empty if its bytes were malformed. */
  readonly partitions: readonly PartitionList[]
  readonly extension?: AssignmentExtension
  readonly problem: Problem | null
}

/**
 * Decodes the assignment from SyncGroup. All versions of this format have the same layout. Never throws: a malformed
 * partition list decodes as empty, and `problem` in the result says what was wrong.
 */
export function decodeAssignment(bytes: Uint8Array | null | undefined, names = new NameTable()): Assignment {
  const reader = new Reader(bytes, names)
  reader.version()
  const partitions = reader.topicPartitions('partitions')
  const { extension, problem } = decodeAssignmentUserData(reader.nullableBytes('userData'), names)
  if (partitions.some(each => each.partitions.some(partition => partition < 0)))
    reader.fail('partitions', 'negative-partition', 2)
  const assignment = { partitions: canonicalPartitions(partitions), problem: reader.problem ?? problem }
  return extension ? { ...assignment, extension } : assignment
}

type AssignmentFields = Pick<Assignment, 'partitions'> & Partial<AssignmentExtension>

/** Encodes an assignment in version 3. The fields of the extension go to its userData. */
export function encodeAssignment({ partitions, ...extension }: AssignmentFields): Uint8Array {
  const writer = new Writer()
  writer.int16(3)
  writer.topicPartitions(canonicalPartitions(partitions))
  writer.nullableBytes(encodeAssignmentUserData(extension))
  return writer.written
}
