/** The place from which a value was decoded: the range of `bytes` from `start` up to, but excluding, `end`. */
interface Source {
  readonly bytes: Uint8Array
  readonly start: number
  readonly end: number
}

interface Name extends Source {
  readonly text: string
  /** The name that followed this name the last time it was read. `NameTable.read` tries it before the hash lookup. */
  next: Name | undefined
}

/** Limits the cache of `NameTable.single`, so that a member cannot inflate it by sending arbitrary partition ids. */
const maxSingles = 0x4000

/**
 * A cache that lets the subscriptions of a group share their decoded topic names, topic lists and one-partition lists.
 * The leader of thousands of members decodes millions of topic names, of which only a few hundred differ.
 *
 * Use a new table for each rebalance round, because the table keeps the bytes that it has read in memory. The values
 * that it returns are shared, so do not modify them.
 */
export class NameTable {
  /**
   * The decoded names by hash. A collision replaces the old name, so a malicious member cannot slow lookups down by
   * sending many names with the same hash.
   */
  private readonly byHash = new Map<number, Name>()
  private last: Name | undefined
  private lastTopics: (Source & { readonly topics: readonly string[] }) | undefined
  private readonly singles = new Map<number, readonly number[]>()

  /** Returns the string that `bytes` encodes from `start` up to `end`. Invalid UTF-8 becomes U+FFFD, as in Java. */
  read(bytes: Uint8Array, start: number, end: number): string {
    // Members mostly list their topics in the same order, so the name can usually be predicted, which saves a hash.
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
    const name = { bytes, start, end, text: utf8.decode(bytes.subarray(start, end)), next: undefined }
    this.byHash.set(key, name)
    return name
  }

  /**
   * If the bytes at `start` repeat the topic list last passed to `rememberTopics`, returns that list and its end
   * offset. Members with equal subscriptions thus share one array, which the planner can compare by identity.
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

  /** Returns `[partition]` from a cache. In a large group, this sharing halves the memory of decoded subscriptions. */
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

/** Computes the FNV-1a hash of the bytes, cut to 16 bits so that a `NameTable` never holds more than 65,536 names. */
function hash(bytes: Uint8Array, start: number, end: number): number {
  let h = 0x811c9dc5
  for (let i = start; i < end; i++) h = Math.imul(h ^ bytes[i]!, 0x01000193)
  return (h ^ (h >>> 16)) & 0xffff
}

// By default TextDecoder strips a leading byte order mark. `ignoreBOM` keeps the mark in the name, as Java does.
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
