import type { NameTable } from './names'
import type { PartitionList, Problem, ProblemReason } from './types'

const noBytes = new Uint8Array(0)
const noPartitions: readonly number[] = Object.freeze([])

/**
 * Reads the primitive types of Kafka's protocol. Integers are big-endian. A string starts with an int16 length, a byte
 * field with an int32 length, and an array with an int32 count.
 *
 * No method throws. The first error is stored in `problem`, and all later reads return 0, '', null or an empty list.
 * Counts and lengths are checked against the remaining bytes before anything is allocated.
 */
export class Reader {
  problem: Problem | null = null
  private readonly bytes: Uint8Array
  private offset = 0

  constructor(
    bytes: Uint8Array | null | undefined,
    private readonly names: NameTable,
  ) {
    this.bytes = bytes ?? noBytes
  }

  get remaining(): number {
    return this.bytes.length - this.offset
  }

  fail(field: string, reason: ProblemReason, offset: number): void {
    this.problem ??= { field, reason, offset }
  }

  /** Reads the version that starts a subscription or an assignment. */
  version(): number {
    if (this.bytes.length === 0) this.fail('version', 'empty', 0)
    const version = this.int16('version')
    if (version < 0) this.fail('version', 'negative', 0)
    return version
  }

  int16(field: string): number {
    const at = this.offset
    return this.advance(field, 2) ? ((this.bytes[at]! << 24) | (this.bytes[at + 1]! << 16)) >> 16 : 0
  }

  int32(field: string): number {
    const at = this.offset
    return this.advance(field, 4) ? int32At(this.bytes, at) : 0
  }

  /** Reads a generation. Returns null for a negative value, which means that the member has no generation. */
  generation(field: string): number | null {
    const generation = this.int32(field)
    return generation < 0 ? null : generation
  }

  /** Advances the read offset by `size` bytes. Returns false if too few remain, or an earlier field was malformed. */
  private advance(field: string, size: number): boolean {
    if (size > this.remaining) this.fail(field, 'truncated', this.offset)
    if (this.problem) return false
    this.offset += size
    return true
  }

  string(field: string): string {
    const at = this.offset
    const value = this.nullableString(field)
    if (value === null) this.fail(field, 'null', at)
    return value ?? ''
  }

  nullableString(field: string): string | null {
    const at = this.offset
    return this.skipContent(field, at, this.int16(field)) ? this.names.read(this.bytes, at + 2, this.offset) : null
  }

  /** Reads a byte field, or null. The result shares its memory with the reader's input; it is not a copy. */
  nullableBytes(field: string): Uint8Array | null {
    const at = this.offset
    return this.skipContent(field, at, this.int32(field)) ? this.bytes.subarray(at + 4, this.offset) : null
  }

  /**
   * Skips the `length` bytes of content of a string or byte field that began at offset `at`. Returns false if the field
   * is null (length -1) or malformed.
   */
  private skipContent(field: string, at: number, length: number): boolean {
    if (length < -1 || length > this.remaining) this.fail(field, lengthProblem(length), at)
    return length >= 0 && this.advance(field, length)
  }

  topics(): readonly string[] {
    const start = this.offset
    const repeated = this.problem ? null : this.names.repeatedTopics(this.bytes, start)
    if (repeated) {
      this.offset = repeated.end
      return repeated.topics
    }
    const topics = this.array('topics', 2, () => this.string('topics'))
    if (this.problem) return []
    this.names.rememberTopics(this.bytes, start, this.offset, topics)
    return topics
  }

  /** Reads an array whose items take at least `itemSize` bytes each. */
  array<Item>(field: string, itemSize: number, item: () => Item): Item[] {
    const items: Item[] = []
    for (let left = this.count(field, itemSize); left > 0 && !this.problem; left--) items.push(item())
    return items
  }

  topicPartitions(field: string): PartitionList[] {
    const count = this.count(field, 6)
    const list = new Array<PartitionList>(count)
    for (let i = 0; i < count; i++) {
      const topic = this.string(field)
      const partitions = this.int32s(this.count(field, 4))
      if (this.problem) return []
      list[i] = { topic, partitions }
    }
    return list
  }

  /** Reads an array's item count. Records a problem and returns 0 if it is negative, or the items cannot fit. */
  private count(field: string, itemSize: number): number {
    const at = this.offset
    const count = this.int32(field)
    if (this.problem) return 0
    if (count >= 0 && count <= this.remaining / itemSize) return count
    this.fail(field, count === -1 ? 'null' : lengthProblem(count), at)
    return 0
  }

  /** Reads `count` int32 values without a bounds check. The caller must have checked that enough bytes remain. */
  private int32s(count: number): readonly number[] {
    if (count === 0) return noPartitions
    const { bytes, offset } = this
    this.offset += 4 * count
    if (count === 1) return this.names.single(int32At(bytes, offset))
    const values = new Array<number>(count)
    for (let i = 0; i < count; i++) values[i] = int32At(bytes, offset + 4 * i)
    return values
  }
}

const lengthProblem = (length: number): ProblemReason => (length < 0 ? 'negative' : 'oversized')

function int32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}
