/** Simple reference decoders that throw on malformed bytes. Tests compare the package's lenient decoders with them. */

export function strictSubscription(bytes: Uint8Array) {
  const input = new Input(bytes)
  const version = input.count(2)
  return {
    topics: input.array(() => input.string()),
    userData: input.nullable(4),
    ownedPartitions: version >= 1 ? input.topicPartitions() : [],
    generationId: version >= 2 ? input.int(4) : -1,
    rackId: version >= 3 ? (input.nullable(2)?.toString() ?? null) : null,
  }
}

export function strictAssignment(bytes: Uint8Array) {
  const input = new Input(bytes)
  return { version: input.count(2), partitions: input.topicPartitions(), userData: input.nullable(4) }
}

class Input {
  constructor(private rest: Uint8Array) {}

  take(length: number): Buffer {
    if (length < 0 || length > this.rest.length) throw new RangeError(`invalid length ${length}`)
    const taken = Buffer.from(this.rest.subarray(0, length))
    this.rest = this.rest.subarray(length)
    return taken
  }

  int(size: 2 | 4): number {
    return this.take(size).readIntBE(0, size)
  }

  count(size: 2 | 4): number {
    const count = this.int(size)
    if (count < 0) throw new RangeError(`${count} is negative`)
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
