// Encodes and decodes Kafka's wire format, as described by a schema. A schema is a primitive type from this file (such
// as `int32` or `string`), `[schema]` for an array, or an object whose values are schemas, in the order of the fields
// on the wire. `encode` writes a missing field as 0, null or an empty array.

/** The version of a request or response. A flexible one has compact lengths and tagged fields (KIP-482). */
export type Format = { version?: number; isFlexible?: boolean }
type Cursor = Format & { buffer: Buffer; at: number }

class Primitive<T> {
  constructor(
    readonly read: (cursor: Cursor) => T,
    readonly write: (cursor: Cursor, value: T | undefined) => void,
  ) {}
}

type Schema = object
export type Decoded<S> =
  S extends Primitive<infer T>
    ? T
    : S extends readonly (infer Item)[]
      ? Decoded<Item>[]
      : { -readonly [K in keyof S]: Decoded<S[K]> }
export type Encodable<S> =
  S extends Primitive<infer T>
    ? T | null
    : S extends readonly (infer Item)[]
      ? readonly Encodable<Item>[]
      : { [K in keyof S]?: Encodable<S[K]> | undefined }

/** `encode` writes here and copies the result out, so it need not know sizes in advance. 32 MiB fit any response. */
const scratch = Buffer.allocUnsafe(32 * 2 ** 20)

/** Moves the cursor forward by `size` bytes, and returns the position that the cursor had before. */
const advance = (cursor: Cursor, size: number) => (cursor.at += size) - size

const integer = (size: number) =>
  new Primitive<number>(
    cursor => cursor.buffer.readIntBE(advance(cursor, size), size),
    (cursor, value = 0) => cursor.buffer.writeIntBE(value, advance(cursor, size), size),
  )
export const int8 = integer(1)
export const int16 = integer(2)
export const int32 = integer(4)
export const int64 = new Primitive<number>(
  cursor => Number(cursor.buffer.readBigInt64BE(advance(cursor, 8))),
  (cursor, value = 0) => cursor.buffer.writeBigInt64BE(BigInt(value), advance(cursor, 8)),
)
/** The schema type for bytes without a length prefix. Decoding it returns the whole rest of the buffer. */
export const raw = new Primitive<Buffer>(
  cursor => cursor.buffer.subarray(cursor.at),
  (cursor, value) => value && cursor.buffer.set(value, advance(cursor, value.length)),
)

/** A field that only `version` and later versions have. */
export const since = <T>(version: number, field: Primitive<T>) =>
  new Primitive<T | undefined>(
    cursor => (cursor.version! >= version ? field.read(cursor) : undefined),
    (cursor, value) => cursor.version! >= version && field.write(cursor, value),
  )

const varint: Primitive<number> = new Primitive(
  cursor => {
    const byte = cursor.buffer[advance(cursor, 1)]!
    return byte < 128 ? byte : byte - 128 + 128 * varint.read(cursor)
  },
  (cursor, value = 0) => {
    cursor.buffer[advance(cursor, 1)] = value < 128 ? value : (value & 127) | 128
    if (value >= 128) varint.write(cursor, value >>> 7)
  },
)
const readLength = (size: Primitive<number>, cursor: Cursor) =>
  cursor.isFlexible ? varint.read(cursor) - 1 : size.read(cursor)
const writeLength = (size: Primitive<number>, cursor: Cursor, length: number) =>
  cursor.isFlexible ? varint.write(cursor, length + 1) : size.write(cursor, length)

function lengthPrefixed<T extends string | Buffer | null>(size: Primitive<number>, parse: (bytes: Buffer | null) => T) {
  return new Primitive<T>(
    cursor => {
      const length = readLength(size, cursor)
      return parse(length < 0 ? null : cursor.buffer.subarray(advance(cursor, length), cursor.at))
    },
    (cursor, value: string | Buffer | null | undefined) => {
      const buffer = typeof value === 'string' ? Buffer.from(value) : (value ?? undefined)
      writeLength(size, cursor, buffer?.length ?? -1)
      raw.write(cursor, buffer)
    },
  )
}
export const string = lengthPrefixed(int16, buffer => buffer?.toString() ?? '')
export const nullableString = lengthPrefixed(int16, buffer => buffer?.toString() ?? null)
export const bytes = lengthPrefixed<Buffer>(int32, buffer => Buffer.from(buffer ?? []))

/** Returns null for a null array, although `Decoded` does not say so: only Metadata requests have one. */
function read(schema: Schema, cursor: Cursor): unknown {
  if (schema instanceof Primitive) return schema.read(cursor)
  if (Array.isArray(schema)) {
    const length = readLength(int32, cursor)
    if (length < 0) return null
    const items = []
    while (items.length < length) items.push(read(schema[0], cursor))
    return items
  }
  const value: Record<string, unknown> = {}
  for (const field in schema) value[field] = read(schema[field as keyof Schema], cursor)
  if (cursor.isFlexible && varint.read(cursor) !== 0) throw new Error('the simulated broker knows no tagged field')
  return value
}

function write(schema: Schema, cursor: Cursor, value: unknown) {
  if (schema instanceof Primitive) schema.write(cursor, value)
  else if (Array.isArray(schema)) {
    const items = Array.isArray(value) ? value : []
    writeLength(int32, cursor, items.length)
    for (const item of items) write(schema[0], cursor, item)
  } else {
    for (const field in schema) write(schema[field as keyof Schema], cursor, (value as Record<string, unknown>)[field])
    if (cursor.isFlexible) varint.write(cursor, 0)
  }
}

export const decode = <S extends Schema>(schema: S, buffer: Buffer, format?: Format) =>
  read(schema, { buffer, at: 0, ...format }) as Decoded<S>

export function encode<S extends Schema>(schema: S, value: Encodable<S>, format?: Format) {
  const cursor = { buffer: scratch, at: 0, ...format }
  write(schema, cursor, value)
  return Buffer.from(scratch.subarray(0, cursor.at))
}
