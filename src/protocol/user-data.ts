import { canonicalPartitions } from './canonical'
import { NameTable } from './names'
import { Reader } from './reader'
import type { Problem, TopicPartitions } from './types'
import { Writer } from './writer'

/** Claims in userData of the sticky assignor. */
interface StickyUserData {
  readonly partitions: readonly TopicPartitions[]
  /** Generation of the claims; null where absent or negative. */
  readonly generation: number | null
  readonly problem: Problem | null
}

/**
 * Decodes sticky userData. Tries Java's layout first: partitions, a generation (since 2.3), and ignored trailing bytes.
 * Then tries kafka-python's: the same after an int16 version, without trailing bytes. Null or empty input claims
 * nothing. Never throws.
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

/** Writes sticky userData in canonical form. A generation that is null is written as -1: unknown. */
export function encodeStickyUserData(
  partitions: readonly TopicPartitions[],
  generation: number | null,
): Uint8Array<ArrayBuffer> {
  const writer = new Writer()
  writer.topicPartitions(canonicalPartitions(partitions))
  writer.int32(generation ?? -1)
  return writer.written
}

/**
 * Reads the userData of Java's cooperative-sticky: the generation of the last assignment. Null where it is negative,
 * or where there are not exactly 4 bytes.
 */
export function decodeCooperativeUserData(bytes: Uint8Array | null | undefined): number | null {
  if (bytes?.length !== 4) return null
  return generationIn(new Reader(bytes, new NameTable()))
}

/** Writes the userData of cooperative-sticky. A null generation (no assignment yet) is written as -1. */
export function encodeCooperativeUserData(generation: number | null): Uint8Array<ArrayBuffer> {
  const writer = new Writer()
  writer.int32(generation ?? -1)
  return writer.written
}

/** Reads a generation. A negative one means unknown and is returned as null. */
function generationIn(reader: Reader): number | null {
  const generation = reader.int32('userData.generation')
  return generation < 0 ? null : generation
}
