// The *extension* is what this package adds to Kafka's consumer protocol, inside the userData of subscriptions and
// assignments. docs/maintainers/protocol.md has both layouts. Each layout has a version number, and a later version may
// only append fields.

import { canonicalPartitions, canonicalTopics, isWritable } from './canonical'
import { type LoadReport, readLoadReport, writeLoadReport } from './load-report'
import { NameTable } from './names'
import { Reader } from './reader'
import type { PartitionList, Problem } from './types'
import { Writer } from './writer'

/** The ASCII bytes "KJSA". They distinguish this package's userData from the userData of other clients. */
const marker = 0x4b4a5341
const extensionVersion = 0

/**
 * What a member tells the leader about hand-overs and co-partitioning. The planner's `PlanMember` explains the fields.
 */
export interface SubscriptionExtension {
  readonly version: string | null
  readonly waiting: boolean
  readonly leaving: boolean
  readonly warmsUp: boolean
  readonly hasSought?: boolean | undefined
  /** The member runs kafkajs' loop, as with the emergency switch, and so cannot be a successor. */
  readonly isPlain?: boolean | undefined
  readonly incoming: readonly PartitionList[]
  readonly warming: readonly PartitionList[]
  readonly coPartitioned: readonly (readonly string[])[]
  readonly waitingSince: number | null
  /**
   * The partitions that the member's last assignment told it to revoke. The leader uses the list to count moves. If the
   * member still owns these partitions, the leader moves them rather than others.
   */
  readonly revoked: readonly PartitionList[]
  readonly load?: LoadReport | undefined
}

/** The timeouts in ms that the coordinator applies to a static member. Only that member's successor reads them. */
export interface Timeouts {
  readonly sessionTimeout: number
  readonly rebalanceTimeout: number
}

/** What the leader tells a member in addition to its assigned partitions. */
export interface AssignmentExtension {
  /** The assigned partitions that were just added to their topic. The member reads them from their first record. */
  readonly added: readonly PartitionList[]
  /** The member is new, and gets no partitions until an old member stops or until its own wait times out. */
  readonly waiting: boolean
  /** The leader has understood that the member is leaving, and looks for a successor. */
  readonly leaving: boolean
  /** The member is leaving, and its successor is not ready for some of its partitions yet. */
  readonly hasSuccessor: boolean
  /** The group has a member that `isPlain`, and none that waits to take over. So waiting for a successor is useless. */
  readonly expectsNoSuccessor?: boolean | undefined
  /** The member gets nothing only because other members have to give up its partitions first. */
  readonly isOwed: boolean
  readonly incoming: readonly (PartitionList & { readonly from: string; readonly isRevoked: boolean })[]
  /** Only for the leader and a few members that measure: the weights of the plan (see assignment/weights.ts). */
  readonly weights?: string | undefined
}

export const noAssignmentExtension: AssignmentExtension = {
  added: [],
  waiting: false,
  leaving: false,
  hasSuccessor: false,
  isOwed: false,
  incoming: [],
}

/**
 * Appends the extension to the `standard` userData of a subscription. The extension's length and the marker come last,
 * so that a reader can find the extension from the end. Other clients read the standard bytes and ignore the rest.
 */
export function extendUserData(
  standard: Uint8Array,
  extension: SubscriptionExtension,
  timeouts?: Timeouts,
): Uint8Array {
  const writer = new Writer()
  writer.int16(extensionVersion)
  const { waiting, leaving, warmsUp, hasSought = false, isPlain = false, load } = extension
  const [hasTimeouts, hasLoad] = [timeouts !== undefined, Boolean(load)]
  writer.int16(flagsOf(waiting, leaving, warmsUp, hasTimeouts, false, false, hasSought, hasLoad, isPlain))
  writer.nullableString(extension.version && isWritable(extension.version) ? extension.version : null)
  writer.topicPartitions(canonicalPartitions(extension.incoming))
  writer.topicPartitions(canonicalPartitions(extension.warming))
  writer.int32(extension.coPartitioned.length)
  for (const topics of extension.coPartitioned) writer.strings(canonicalTopics(topics))
  writer.int32(extension.waitingSince ?? -1)
  writer.topicPartitions(canonicalPartitions(extension.revoked))
  if (timeouts) for (const ms of [timeouts.sessionTimeout, timeouts.rebalanceTimeout]) writer.int32(ms)
  if (load) writeLoadReport(writer, load)
  writer.int32(writer.written.length)
  writer.int32(marker)
  return Uint8Array.from([...standard, ...writer.written])
}

interface SplitUserData {
  readonly standard: Uint8Array | null
  readonly extension: SubscriptionExtension | null
  readonly timeouts?: Timeouts | undefined
  readonly problem: Problem | null
}

/** Splits a subscription's userData into its standard bytes and the extension (null if malformed). Never throws. */
export function splitUserData(userData: Uint8Array | null, names: NameTable): SplitUserData {
  const end = (userData?.length ?? 0) - 8
  const tail = new Reader(end < 0 ? null : userData?.subarray(end), names)
  const length = tail.int32('extension')
  if (!userData || tail.int32('extension') !== marker) return { standard: userData, extension: null, problem: null }
  const oversized: Problem = { field: 'extension', reason: 'oversized', offset: end }
  if (length < 0 || length > end) return { standard: userData, extension: null, problem: oversized }
  const reader = new Reader(userData.subarray(end - length, end), names)
  reader.int16('extension.version')
  const flags = reader.int16('extension.flags')
  const extension: SubscriptionExtension = {
    waiting: (flags & 1) !== 0,
    leaving: (flags & 2) !== 0,
    warmsUp: (flags & 4) !== 0,
    ...(flags & 64 && { hasSought: true }),
    ...(flags & 256 && { isPlain: true }),
    version: reader.nullableString('extension.applicationVersion'),
    incoming: reader.topicPartitions('extension.incoming'),
    warming: reader.topicPartitions('extension.warming'),
    coPartitioned: reader.array('extension.coPartitioned', 4, () => stringsOf(reader, 'extension.coPartitioned')),
    waitingSince: reader.generation('extension.waitingSince'),
    revoked: reader.topicPartitions('extension.revoked'),
  }
  const readMs = () => reader.int32('extension.timeouts')
  const timeouts = flags & 8 ? { sessionTimeout: readMs(), rebalanceTimeout: readMs() } : undefined
  if (flags & 32) skipHandled(reader)
  if (flags & 128) Object.assign(extension, { load: readLoadReport(reader) })
  const listed = extension.coPartitioned.flat()
  if (new Set(listed).size < listed.length) reader.fail('extension.coPartitioned', 'repeated', end - length)
  const { problem } = reader
  const standard = userData.subarray(0, end - length)
  return problem ? { standard, extension: null, problem } : { standard, extension, timeouts, problem }
}

export const timeoutsIn = (userData: Uint8Array | null): Timeouts | undefined =>
  splitUserData(userData, new NameTable()).timeouts

/**
 * Encodes an assignment's userData. Returns null if the extension has nothing to report, because Kafka can convert a
 * group to the new consumer protocol (KIP-848) only if its assignments have no userData.
 */
export function encodeAssignmentUserData(extension: Partial<AssignmentExtension>): Uint8Array | null {
  const { added, waiting, leaving, hasSuccessor, isOwed, incoming, weights } = {
    ...noAssignmentExtension,
    ...extension,
  }
  const hasWeights = weights !== undefined
  const { expectsNoSuccessor = false } = extension
  const hasRole = waiting || leaving || isOwed || expectsNoSuccessor
  if (added.length + incoming.length === 0 && !hasRole && !hasWeights) return null
  const writer = new Writer()
  writer.int32(marker)
  writer.int16(extensionVersion)
  writer.int16(flagsOf(waiting, leaving, hasSuccessor, isOwed, false, hasWeights, expectsNoSuccessor))
  writer.topicPartitions(canonicalPartitions(added))
  writer.int32(incoming.length)
  for (const each of incoming) {
    writer.string(each.from)
    writer.int16(flagsOf(each.isRevoked))
    writer.topicPartitions([each])
  }
  if (hasWeights) writer.string(weights)
  return writer.written
}

/**
 * Decodes an assignment's userData. The `extension` in the result is null if another client wrote the userData, or if
 * the bytes are malformed. Never throws.
 */
export function decodeAssignmentUserData(userData: Uint8Array | null, names: NameTable) {
  const reader = new Reader(userData, names)
  if (reader.int32('extension') !== marker) return { extension: null, problem: null }
  reader.int16('extension.version')
  const flags = reader.int16('extension.flags')
  const added = reader.topicPartitions('extension.added')
  const incoming = reader.array('extension.incoming', 8, () => {
    const from = reader.string('extension.incoming')
    const isRevoked = (reader.int16('extension.incoming') & 1) !== 0
    return canonicalPartitions(reader.topicPartitions('extension.incoming')).map(list => ({ ...list, from, isRevoked }))
  })
  if (flags & 16) skipHandled(reader)
  const extension: AssignmentExtension = {
    added,
    waiting: (flags & 1) !== 0,
    leaving: (flags & 2) !== 0,
    hasSuccessor: (flags & 4) !== 0,
    isOwed: (flags & 8) !== 0,
    ...(flags & 64 && { expectsNoSuccessor: true }),
    incoming: incoming.flat(),
    ...(flags & 32 && { weights: reader.string('extension.weights') }),
  }
  return { extension: reader.problem ? null : extension, problem: reader.problem }
}

/** Only 762b9163 writes this field. It has no meaning to this release, but other fields may follow it. */
function skipHandled(reader: Reader): void {
  const field = 'extension.handled'
  const readRange = () => [reader.int32(field), reader.int32(field)]
  reader.array(field, 6, () => [reader.string(field), reader.array(field, 8, readRange)])
}

const stringsOf = (reader: Reader, field: string) => reader.array(field, 2, () => reader.string(field))

/** Packs booleans into a bit field, the first into the lowest bit. */
const flagsOf = (...bits: boolean[]): number => bits.reduce((flags, bit, i) => flags | (Number(bit) << i), 0)
