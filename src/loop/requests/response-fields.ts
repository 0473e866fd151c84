/**
 * Reads the fields of a response, one after another. If the bytes end too soon, reading a number or a length throws a
 * RangeError, whereas a string is cut short.
 */
export class Fields {
  protected at = 0

  constructor(protected bytes: Buffer) {}

  /** Advances the read position by a field of `size` bytes, and returns where that field begins in `bytes`. */
  skip(size: number): number {
    this.at += size
    return this.at - size
  }

  uint8(): number {
    return this.bytes.readUInt8(this.skip(1))
  }

  int16(): number {
    return this.bytes.readInt16BE(this.skip(2))
  }

  int32(): number {
    return this.bytes.readInt32BE(this.skip(4))
  }

  int64(): bigint {
    return this.bytes.readBigInt64BE(this.skip(8))
  }

  /** A null string is read as an empty one. */
  string(length = this.int16()): string {
    const at = this.skip(Math.max(0, length))
    return this.bytes.toString('utf8', at, this.at)
  }

  array<Item>(read: (fields: this) => Item): Item[] {
    const items: Item[] = []
    for (let left = this.int32(); left > 0; left--) items.push(read(this))
    return items
  }
}

/** The fields of a response that is still arriving. */
export class ArrivingFields extends Fields {
  /** @param toCome how many of its bytes have not arrived yet */
  constructor(public toCome: number) {
    super(Buffer.alloc(0))
  }

  get left(): number {
    return this.bytes.length - this.at
  }

  /** Calls `read` with the piece appended, and then copies what that has left over. */
  lend(piece: Buffer, read: () => void): void {
    this.bytes = this.left > 0 ? Buffer.concat([this.bytes, piece]) : piece
    this.at = 0
    this.toCome -= piece.length
    read()
    if (this.left === 0) return
    this.bytes = Buffer.from(this.bytes.subarray(this.at))
    this.at = 0
  }

  /** Copies as many bytes as are left into `target`, from `at` on. Returns their number. */
  copyTo(target: Buffer, at: number): number {
    const count = this.bytes.copy(target, at, this.at)
    this.at += count
    return count
  }
}

/** The fields of a flexible version of a response, which has compact lengths and tagged fields (KIP-482). */
export class FlexibleFields extends Fields {
  override string(): string {
    return super.string(this.unsignedVarint() - 1)
  }

  /** Reads an array whose items each end with tagged fields. */
  structs<Item>(read: () => Item): Item[] {
    return Array.from({ length: this.unsignedVarint() - 1 }, () => {
      const item = read()
      this.skipTags()
      return item
    })
  }

  skipTags(): void {
    for (let left = this.unsignedVarint(); left > 0; left--) {
      this.unsignedVarint()
      this.skip(this.unsignedVarint())
    }
  }

  private unsignedVarint(): number {
    const byte = this.uint8()
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * this.unsignedVarint()
  }
}
