// @ts-nocheck
// Encodes and decodes Kafka's wire format, as described by a schema. A schema is a primitive type from this file (such as `int32`
// or `string`), `[schema]` for an array, or an object whose values are schemas, in the order of the fields on the wire. `encode`
// writes a missing field as 0, null or an empty array.

/** `encode` writes into this buffer and copies the result out, so it need not know sizes in advance. 32 MiB fit any response. */
const scratch = Buffer.allocUnsafe(32 * 2 ** 20)

/** Moves the cursor forward by `size` bytes, and returns the position that the cursor had before. */
const advance = (cursor, size) => (cursor.at += size) - size

const integer = size => ({
  read: cursor => cursor.buffer.readIntBE(advance(cursor, size), size),
  write: (cursor, value = 0) => cursor.buffer.writeIntBE(value, advance(cursor, size), size),
})
export const [int8, int16, int32] = [1, 2, 4].map(integer)
export const int64 = {
  read: cursor => Number(cursor.buffer.readBigInt64BE(advance(cursor, 8))),
  write: (cursor, value = 0) => cursor.buffer.writeBigInt64BE(BigInt(value), advance(cursor, 8)),
}
/** The schema type for bytes without a length prefix. Decoding it returns the whole rest of the buffer. */
export const raw = {
  read: cursor => cursor.buffer.subarray(cursor.at),
  write: (cursor, value) => cursor.buffer.set(value, advance(cursor, value.length)),
}

const lengthPrefixed = (lengthType, fromBuffer, toBuffer) => ({
  read(cursor) {
    const length = lengthType.read(cursor)
    return length < 0 ? null : fromBuffer(cursor.buffer.subarray(advance(cursor, length), cursor.at))
  },
  write(cursor, value) {
    const buffer = value == null ? null : toBuffer(value)
    lengthType.write(cursor, buffer?.length ?? -1)
    if (buffer) raw.write(cursor, buffer)
  },
})
export const string = lengthPrefixed(int16, String, Buffer.from)
export const bytes = lengthPrefixed(int32, Buffer.from, buffer => buffer)

function read(schema, cursor) {
  if (schema.read) return schema.read(cursor)
  if (Array.isArray(schema)) {
    const length = int32.read(cursor)
    return length < 0 ? null : Array.from({ length }, () => read(schema[0], cursor))
  }
  const value = {}
  for (const field in schema) value[field] = read(schema[field], cursor)
  return value
}

function write(schema, cursor, value) {
  if (schema.write) schema.write(cursor, value)
  else if (Array.isArray(schema)) {
    int32.write(cursor, value?.length)
    for (const item of value ?? []) write(schema[0], cursor, item)
  } else for (const field in schema) write(schema[field], cursor, value[field])
}

export const decode = (schema, buffer) => read(schema, { buffer, at: 0 })

export function encode(schema, value) {
  const cursor = { buffer: scratch, at: 0 }
  write(schema, cursor, value)
  return Buffer.from(scratch.subarray(0, cursor.at))
}
