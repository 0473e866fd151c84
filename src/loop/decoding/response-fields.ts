/**
 * Returns functions that read the fields of a response, one after another. The response may be in pieces. If the bytes
 * end too soon, reading a number or a length throws a RangeError, whereas the others return the bytes that are there.
 */
export function fieldsOf(response: Buffer | readonly Buffer[]) {
  const pieces = Buffer.isBuffer(response) ? [response] : response
  let bytes = pieces[0]!
  let nextPiece = 1
  let at = 0
  /** Advances the read position by a field of `size` bytes, and returns where that field begins in `bytes`. */
  const skip = (size: number) => {
    while (at + size > bytes.length && nextPiece < pieces.length) {
      bytes = Buffer.concat([bytes.subarray(at), pieces[nextPiece++]!])
      at = 0
    }
    return (at += size) - size
  }
  const number =
    <Value>(size: number, read: (start: number) => Value) =>
    () =>
      read(skip(size))
  const uint8 = number(1, start => bytes.readUInt8(start))
  const int16 = number(2, start => bytes.readInt16BE(start))
  const int32 = number(4, start => bytes.readInt32BE(start))
  const int64 = number(8, start => bytes.readBigInt64BE(start))
  const slice = (length: number) => {
    const start = skip(Math.max(0, length))
    return bytes.subarray(start, at)
  }
  /** Fills `target` with the next bytes, and returns the part of it that they have filled. */
  const copyTo = (target: Buffer) => {
    for (let filled = 0; ; bytes = pieces[nextPiece++]!, at = 0) {
      const count = bytes.copy(target, filled, at)
      at += count
      filled += count
      if (filled === target.length) return target
      if (nextPiece === pieces.length) return target.subarray(0, filled)
    }
  }
  const string = () => slice(int16()).toString()
  const array = <Item>(item: () => Item): Item[] => Array.from({ length: Math.max(0, int32()) }, item)
  const size = pieces.reduce((sum, { length }) => sum + length, 0)
  return { size, skip, uint8, int16, int32, int64, slice, copyTo, string, array }
}

/** Like `fieldsOf`, for a flexible version of a response, which has compact lengths and tagged fields (KIP-482). */
export function flexibleFieldsOf(bytes: Buffer) {
  const { skip, uint8, int16, int32, int64, slice } = fieldsOf(bytes)
  const unsignedVarint = (): number => {
    const byte = uint8()
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * unsignedVarint()
  }
  const string = () => slice(unsignedVarint() - 1).toString()
  const skipTags = () => {
    for (let left = unsignedVarint(); left > 0; left--) {
      unsignedVarint()
      skip(unsignedVarint())
    }
  }
  /** Reads an array whose items each end with tagged fields. */
  const structs = <Item>(read: () => Item): Item[] =>
    Array.from({ length: unsignedVarint() - 1 }, () => {
      const item = read()
      skipTags()
      return item
    })
  return { int16, int32, int64, string, structs, skipTags }
}
