import { canonicalPartitions } from './canonical'
import {
  type AssignmentExtension,
  decodeAssignmentUserData,
  encodeAssignmentUserData,
  noAssignmentExtension,
} from './extension'
import { NameTable } from './names'
import { Reader } from './reader'
import type { Assignment, PartitionList } from './types'
import { Writer } from './writer'

/**
 * Decodes the assignment from SyncGroup. All versions of this format have the same layout. Never throws: a malformed partition
 * list decodes as empty, and `problem` in the result says what was wrong.
 */
export function decodeAssignment(
  bytes: Uint8Array | null | undefined,
  names = new NameTable(),
): Assignment & { readonly extension?: AssignmentExtension } {
  const reader = new Reader(bytes, names)
  reader.version()
  const partitions = reader.topicPartitions('partitions')
  const { extension, problem } = decodeAssignmentUserData(reader.nullableBytes('userData'), names)
  if (partitions.some(each => each.partitions.some(partition => partition < 0)))
    reader.fail('partitions', 'negative-partition', 2)
  return {
    partitions: canonicalPartitions(partitions),
    ...(extension && { extension }),
    problem: reader.problem ?? problem,
  }
}

/** Encodes an assignment in version 3. The fields of the extension go to its userData. */
export function encodeAssignment({
  partitions,
  ...extension
}: { readonly partitions: readonly PartitionList[] } & Partial<AssignmentExtension>): Uint8Array {
  const writer = new Writer()
  writer.int16(3)
  writer.topicPartitions(canonicalPartitions(partitions))
  writer.nullableBytes(encodeAssignmentUserData({ ...noAssignmentExtension, ...extension }))
  return writer.written
}
