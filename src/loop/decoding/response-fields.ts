/**
 * Returns functions that read the fields of a response, one after another. If the bytes end too soon, reading a number
 * or a length throws a RangeError, whereas `slice` and `string` return the bytes that are there.
 */
export function fieldsOf(bytes: Buffer) {
  let at = 0
  /** Advances the read position by a field of `size` bytes, and returns the position at which that field begins. */
  const skip = (size: number) => (at += size) - size
  const int16 = () => bytes.readInt16BE(skip(2))
  const int32 = () => bytes.readInt32BE(skip(4))
  const int64 = () => bytes.readBigInt64BE(skip(8))
  const slice = (length: number) => bytes.subarray(skip(Math.max(0, length)), at)
  const string = () => slice(int16()).toString()
  const array = <Item>(item: () => Item): Item[] => Array.from({ length: Math.max(0, int32()) }, item)
  return { skip, int16, int32, int64, slice, string, array }
}

/** Like `fieldsOf`, for a flexible version of a response, which has compact lengths and tagged fields (KIP-482). */
export function flexibleFieldsOf(bytes: Buffer) {
  const { skip, int16, int32, int64, slice } = fieldsOf(bytes)
  const unsignedVarint = (): number => {
    const byte = bytes.readUInt8(skip(1))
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
