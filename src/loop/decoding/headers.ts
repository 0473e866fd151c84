import { viewOf } from './batch-format'

type Value = Buffer | null
export type Headers = Record<string, Value | Value[]>

export interface HeaderName {
  readonly name: string
  /** The name's length and bytes, as a record has them. */
  readonly field: DataView
}

const known = new Map<string, HeaderName>()
/** Producers can put ids into names, so `known` starts anew when its fields have this many bytes. */
const maxKnownBytes = 2 ** 14
let knownBytes = 0

/** The `HeaderName` for a name whose field lies in `bytes`, from `start` to `end`. */
export function headerName(name: string, bytes: Buffer, start: number, end: number): HeaderName {
  const earlier = known.get(name)
  if (earlier) return earlier
  if (knownBytes >= maxKnownBytes) {
    known.clear()
    knownBytes = 0
  }
  knownBytes += end - start
  // A copy, because a view would keep the whole Fetch response alive.
  const field = viewOf(new Uint8Array(bytes.subarray(start, end)))
  // A string that comes from an object's keys is the one that V8 itself uses for that property, and needs no lookup.
  return known.set(name, { name: Object.keys({ [name]: 0 })[0]!, field }).get(name)!
}

/** A header that occurs more than once becomes an array of its values. Returns whether an assignment was enough. */
export function addHeader(headers: Headers, name: string, value: Value): boolean {
  const earlier = headers[name]
  if (earlier === undefined) headers[name] = value
  // All objects inherit a property of this name. Define it instead of assigning it, because an assignment to
  // `__proto__` would replace the prototype.
  else if (!Object.hasOwn(headers, name))
    Object.defineProperty(headers, name, { value, writable: true, enumerable: true, configurable: true })
  else if (Array.isArray(earlier)) earlier.push(value)
  else headers[name] = [earlier, value]
  return earlier === undefined
}
