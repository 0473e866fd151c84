/** Simple reference decoders that return null for malformed bytes. Tests compare the lenient decoders with them. */

export const strictSubscription = (bytes: Uint8Array) =>
  decode(bytes, (input, version) => {
    const topics = input.array(input.string)
    const userData = input.nullable(input.int(4))
    const ownedPartitions = version >= 1 ? input.topicPartitions() : []
    const generation = version >= 2 ? input.int(4) : -1
    const rackId = version >= 3 ? (input.nullable(input.int(2))?.toString() ?? null) : null
    const generationId = generation < 0 ? null : generation
    return { topics, userData: userData && new Uint8Array(userData), ownedPartitions, generationId, rackId }
  })

export const strictAssignment = (bytes: Uint8Array) =>
  decode(bytes, input => ({ partitions: input.topicPartitions(), userData: input.nullable(input.int(4)) }))

/** One error for all cases, because the fuzzer would spend most of its time on stack traces. */
const malformed = new RangeError('malformed')

function decode<Result>(bytes: Uint8Array, read: (input: ReturnType<typeof inputOf>, version: number) => Result) {
  const input = inputOf(Buffer.from(bytes))
  try {
    return read(input, nonNegative(input.int(2)))
  } catch (error) {
    if (error === malformed) return null
    throw error
  }
}

function nonNegative(value: number): number {
  if (value < 0) throw malformed
  return value
}

function inputOf(bytes: Buffer) {
  let offset = 0
  const take = (length: number) => {
    offset += nonNegative(length)
    if (offset > bytes.length) throw malformed
    return bytes.subarray(offset - length, offset)
  }
  const int = (size: 2 | 4) => take(size).readIntBE(0, size)
  const nullable = (length: number) => (length === -1 ? null : take(length))
  const string = () => take(int(2)).toString()
  const array = <Item>(item: () => Item) => {
    const items: Item[] = []
    for (let left = nonNegative(int(4)); left > 0; left--) items.push(item())
    return items
  }
  const topicPartitions = () => array(() => ({ topic: string(), partitions: array(() => int(4)) }))
  return { int, nullable, string, array, topicPartitions }
}
