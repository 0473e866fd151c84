/** The bytes from which a value was decoded: `bytes[start .. end)`. */
interface Source {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
}

interface Name extends Source {
  readonly text: string
  /** The name that followed this one when it was last read. */
  next: Name | undefined
}

const maxSingles = 0x4000

/**
 * Interns topic names, topic lists and one-partition lists while subscriptions are decoded. The leader of thousands of
 * members decodes millions of names, of which only a few hundred differ.
 *
 * Use one table per rebalance round, because it retains the bytes that it has read. Returned values are shared, so do
 * not modify them.
 */
export class NameTable {
  /** One name per hash. A name replaces another of the same hash, so crafted collisions cannot slow the leader. */
  private readonly byHash = new Map<number, Name>()
  private last: Name | undefined
  private lastTopics: (Source & { readonly topics: readonly string[] }) | undefined
  private readonly singles = new Map<number, readonly number[]>()

  /** The name that `bytes[start .. end)` encodes. Invalid UTF-8 reads as U+FFFD, as in Java. */
  read(bytes: Uint8Array, start: number, end: number): string {
    // Members mostly list topics in the same order, so first try the name that followed last time.
    const expected = this.last?.next
    const name = expected && matches(expected, bytes, start, end) ? expected : this.lookUp(bytes, start, end)
    if (this.last) this.last.next = name
    this.last = name
    return name.text
  }

  private lookUp(bytes: Uint8Array, start: number, end: number): Name {
    const key = hash(bytes, start, end)
    const known = this.byHash.get(key)
    if (known && matches(known, bytes, start, end)) return known
    const name = { bytes, start, end, text: decodeName(bytes, start, end), next: undefined }
    this.byHash.set(key, name)
    return name
  }

  /**
   * Returns the previous topic list if the bytes at `start` repeat it, else null. Members with equal subscriptions then
   * share one array, which the planner can compare by identity.
   */
  repeatedTopics(bytes: Uint8Array, start: number): { topics: readonly string[]; end: number } | null {
    const last = this.lastTopics
    if (!last) return null
    const end = start + last.end - last.start
    return end <= bytes.length && matches(last, bytes, start, end) ? { topics: last.topics, end } : null
  }

  rememberTopics(bytes: Uint8Array, start: number, end: number, topics: readonly string[]): void {
    this.lastTopics = { bytes, start, end, topics }
  }

  /** Returns a shared `[partition]`. In large groups, unshared one-partition lists would take half the memory. */
  single(partition: number): readonly number[] {
    const known = this.singles.get(partition)
    if (known) return known
    const list = [partition]
    if (this.singles.size < maxSingles) this.singles.set(partition, list)
    return list
  }
}

function matches(known: Source, bytes: Uint8Array, start: number, end: number): boolean {
  const { bytes: knownBytes, start: from } = known
  const length = end - start
  if (known.end - from !== length) return false
  for (let i = 0; i < length; i++) if (knownBytes[from + i] !== bytes[start + i]) return false
  return true
}

/** FNV-1a, folded to 16 bits to limit the size of the table. */
function hash(bytes: Uint8Array, start: number, end: number): number {
  let h = 0x811c9dc5
  for (let i = start; i < end; i++) h = Math.imul(h ^ bytes[i]!, 0x01000193)
  return (h ^ (h >>> 16)) & 0xffff
}

// A byte order mark is part of a name, as it is in Java.
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

function decodeName(bytes: Uint8Array, start: number, end: number): string {
  // Fast path for valid topic names, which are ASCII and at most 249 characters long.
  if (end - start > 256) return utf8.decode(bytes.subarray(start, end))
  const units = new Array<number>(end - start)
  for (let i = start; i < end; i++) {
    const unit = bytes[i]!
    if (unit >= 0x80) return utf8.decode(bytes.subarray(start, end))
    units[i - start] = unit
  }
  return String.fromCharCode(...units)
}
