import { canonicalPartitions } from './canonical'
import { NameTable } from './names'
import { Reader } from './reader'
import type { PartitionList, Problem } from './types'
import { Writer } from './writer'

/** What a member of Kafka's `sticky` strategy puts into its subscription's userData: its previous assignment. */
interface StickyUserData {
  readonly partitions: readonly PartitionList[]
  /** The generation in which the member was assigned `partitions`. Null if the member sent none, or a negative one. */
  readonly generation: number | null
  readonly problem: Problem | null
}

/**
 * Decodes the previous assignment that a member of the `sticky` strategy sends in userData. Never throws. Null or empty
 * input yields no partitions. Two layouts are tried in turn:
 * - Java's has the partitions and, since Kafka 2.3, a generation. Any further bytes are ignored.
 * - kafka-python's has an int16 version, the partitions and a generation. No further bytes may follow.
 */
export function decodeStickyUserData(bytes: Uint8Array | null | undefined, names = new NameTable()): StickyUserData {
  if (!bytes || bytes.length === 0) return { partitions: [], generation: null, problem: null }
  const java = new Reader(bytes, names)
  const partitions = java.topicPartitions('userData.partitions')
  if (!java.problem) return { partitions, generation: java.remaining < 4 ? null : generationIn(java), problem: null }

  const python = new Reader(bytes, names)
  const version = python.int16('userData.version')
  const claims = { partitions: python.topicPartitions('userData.partitions'), generation: generationIn(python) }
  if (version === 1 && !python.problem && python.remaining === 0) return { ...claims, problem: null }
  return { partitions: [], generation: null, problem: { field: 'userData', reason: 'unknown-layout', offset: 0 } }
}

/** Encodes a member's previous assignment, sorted, as Java's StickyAssignor userData. A null generation becomes -1. */
export function encodeStickyUserData(partitions: readonly PartitionList[], generation: number | null): Uint8Array {
  const writer = new Writer()
  writer.topicPartitions(canonicalPartitions(partitions))
  writer.int32(generation ?? -1)
  return writer.written
}

/**
 * Decodes the userData of Java's `cooperative-sticky`, which holds only a generation. Returns null if the generation is
 * negative, or the userData is not exactly 4 bytes long.
 */
export function decodeCooperativeUserData(bytes: Uint8Array | null | undefined): number | null {
  if (bytes?.length !== 4) return null
  return generationIn(new Reader(bytes, new NameTable()))
}

/** Encodes the userData of `cooperative-sticky`: the generation of the member's last assignment, or -1 for null. */
export function encodeCooperativeUserData(generation: number | null): Uint8Array {
  const writer = new Writer()
  writer.int32(generation ?? -1)
  return writer.written
}

const generationIn = (reader: Reader) => reader.generation('userData.generation')
