/** Simple reference decoders that return null for malformed bytes. Tests compare the package's lenient decoders with them. */

export const strictSubscription = (bytes: Uint8Array) =>
  decode(bytes, (input, version) => {
    const topics = input.array(() => input.string())
    const userData = input.nullable(4)
    const ownedPartitions = version >= 1 ? input.topicPartitions() : []
    const generation = version >= 2 ? input.int(4) : -1
    const rackId = version >= 3 ? (input.nullable(2)?.toString() ?? null) : null
    const generationId = generation < 0 ? null : generation
    return { topics, userData: userData && new Uint8Array(userData), ownedPartitions, generationId, rackId }
  })

export const strictAssignment = (bytes: Uint8Array) =>
  decode(bytes, input => ({ partitions: input.topicPartitions(), userData: input.nullable(4) }))

/** One error for all cases, because the fuzzer would spend most of its time on stack traces. */
const malformed = new RangeError('malformed')

function decode<Result>(bytes: Uint8Array, read: (input: Input, version: number) => Result): Result | null {
  const input = new Input(Buffer.from(bytes))
  try {
    return read(input, input.count(2))
  } catch (error) {
    if (error === malformed) return null
    throw error
  }
}

class Input {
  constructor(private rest: Buffer) {}

  take(length: number): Buffer {
    if (length < 0 || length > this.rest.length) throw malformed
    const taken = this.rest.subarray(0, length)
    this.rest = this.rest.subarray(length)
    return taken
  }

  int(size: 2 | 4): number {
    return this.take(size).readIntBE(0, size)
  }

  count(size: 2 | 4): number {
    const count = this.int(size)
    if (count < 0) throw malformed
    return count
  }

  nullable(size: 2 | 4): Buffer | null {
    const length = this.int(size)
    return length === -1 ? null : this.take(length)
  }

  string(): string {
    return this.take(this.int(2)).toString()
  }

  array<T>(item: () => T): T[] {
    const items: T[] = []
    for (let left = this.count(4); left > 0; left--) items.push(item())
    return items
  }

  topicPartitions() {
    return this.array(() => ({ topic: this.string(), partitions: this.array(() => this.int(4)) }))
  }
}
