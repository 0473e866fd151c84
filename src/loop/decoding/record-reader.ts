type HeaderValue = Buffer | null
type Headers = Record<string, HeaderValue | HeaderValue[]>

/** Reads the fields of records. Their numbers and lengths are zigzag-encoded, with seven bits in each byte. */
export class RecordReader {
  at = 0

  /** @param headerNames a cache of the latest header name at each position in a record. The reader updates it. */
  constructor(
    private readonly bytes: Buffer,
    private readonly headerNames: string[],
  ) {}

  get isAtEnd(): boolean {
    return this.at === this.bytes.length
  }

  int8(): number {
    return this.bytes.readInt8(this.at++)
  }

  varint(): number {
    for (let zigzag = 0, shift = 0; ; shift += 7) {
      const byte = this.bytes.readUInt8(this.at++)
      zigzag |= (byte & 0x7f) << shift
      if (byte < 0x80) return (zigzag >>> 1) ^ -(zigzag & 1)
    }
  }

  /** Returns a number if the field has at most four bytes, which always fit into 32 bits. Otherwise a bigint. */
  varlong(): number | bigint {
    const start = this.at
    const short = this.varint()
    if (this.at - start <= 4) return short
    this.at = start
    for (let zigzag = 0n, shift = 0n; ; shift += 7n) {
      const byte = this.bytes.readUInt8(this.at++)
      zigzag |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return (zigzag >> 1n) ^ -(zigzag & 1n)
      // Damaged bytes could otherwise make up a number of a million digits, which would take minutes.
      if (shift >= 63n) throw new RangeError('a timestamp has more than 64 bits')
    }
  }

  nullableBytes(): Buffer | null {
    const length = this.varint()
    if (length < 0) return null
    this.at += length
    return this.bytes.subarray(this.at - length, this.at)
  }

  /** A header that occurs more than once becomes an array of its values. */
  headers(): Headers {
    const headers: Headers = {}
    const count = this.varint()
    for (let i = 0; i < count; i++) {
      const name = this.headerName(i)
      const value = this.nullableBytes()
      const earlier = headers[name]
      if (earlier === undefined) headers[name] = value
      // All objects inherit a property of this name. Define it instead of assigning it, because an assignment to
      // `__proto__` would replace the prototype.
      else if (!Object.hasOwn(headers, name))
        Object.defineProperty(headers, name, { value, writable: true, enumerable: true, configurable: true })
      else if (Array.isArray(earlier)) earlier.push(value)
      else headers[name] = [earlier, value]
    }
    return headers
  }

  /**
   * Reads a header's name. Most records have the same header names as the previous record, and comparing the bytes with
   * the cached name is much faster than decoding them.
   */
  private headerName(position: number): string {
    const length = this.varint()
    if (length < 0) return 'null'
    const start = this.at
    this.at += length
    const previous = this.headerNames[position]
    if (previous?.length === length && hasAsciiAt(this.bytes, start, previous)) return previous
    const name = this.bytes.toString('utf8', start, this.at)
    this.headerNames[position] = name
    return name
  }
}

/** Whether `text` is ASCII, in which each character is one byte, and `bytes` has it at `start`. */
function hasAsciiAt(bytes: Buffer, start: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code >= 0x80 || code !== bytes[start + i]) return false
  }
  return true
}
