/**
 * Reads the fields of a response, one after another. The response may be in pieces. If the bytes end too soon, reading
 * a number or a length throws a RangeError, whereas the other methods return the bytes that are there.
 */
export class Fields {
  private readonly pieces: readonly Buffer[]
  private bytes: Buffer
  private nextPiece = 1
  private at = 0

  constructor(response: Buffer | readonly Buffer[]) {
    this.pieces = Array.isArray(response) ? response : [response]
    this.bytes = this.pieces[0]!
  }

  get size(): number {
    let size = 0
    for (const piece of this.pieces) size += piece.length
    return size
  }

  /** Advances the read position by a field of `size` bytes, and returns where that field begins in `bytes`. */
  skip(size: number): number {
    while (this.at + size > this.bytes.length && this.nextPiece < this.pieces.length) {
      this.bytes = Buffer.concat([this.bytes.subarray(this.at), this.pieces[this.nextPiece++]!])
      this.at = 0
    }
    this.at += size
    return this.at - size
  }

  uint8(): number {
    const at = this.skip(1)
    return this.bytes.readUInt8(at)
  }

  int16(): number {
    const at = this.skip(2)
    return this.bytes.readInt16BE(at)
  }

  int32(): number {
    const at = this.skip(4)
    return this.bytes.readInt32BE(at)
  }

  int64(): bigint {
    const at = this.skip(8)
    return this.bytes.readBigInt64BE(at)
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

  /** Fills `target` with the next bytes, and returns the part of it that they have filled. */
  copyTo(target: Buffer): Buffer {
    for (let filled = 0; ; this.bytes = this.pieces[this.nextPiece++]!, this.at = 0) {
      const count = this.bytes.copy(target, filled, this.at)
      this.at += count
      filled += count
      if (filled === target.length) return target
      if (this.nextPiece === this.pieces.length) return target.subarray(0, filled)
    }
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
