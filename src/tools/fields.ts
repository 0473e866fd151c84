/** Helpers that validate the JSON input of the commands. Each error names the field, the expected value and the actual value. */
import { StickyAssignorError } from '../errors'

export function invalid(field: string, expected: string, value: unknown): StickyAssignorError {
  return fieldError(field, `expected ${expected}, got ${describe(value)}`)
}

export function fieldError(field: string, problem: string): StickyAssignorError {
  return new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', field, `${field}: ${problem}`)
}

/** Parses JSON text or its UTF-8 bytes. Decoding drops a byte order mark, which some shells and editors write. */
export function parseJson(json: string | Uint8Array, field: string): unknown {
  const text = typeof json === 'string' ? json : new TextDecoder().decode(json)
  try {
    return JSON.parse(text)
  } catch (error) {
    // JSON.parse quotes the input in its message. Line feeds are replaced, so that the error stays on one line.
    throw fieldError(field, `expected JSON (${(error as Error).message.replace(/\s+/g, ' ')})`)
  }
}

/** Builds a field path for an error message: `topics.orders`, or `topics["my topic"]` for an unusual name. */
export function fieldOf(parent: string, name: string): string {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name) ? `${parent}.${name}` : `${parent}[${JSON.stringify(shorten(name))}]`
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function readNames(value: unknown, field: string, expected: string): string[] {
  if (!Array.isArray(value)) throw invalid(field, expected, value)
  value.forEach((name, i) => {
    if (typeof name !== 'string') throw invalid(`${field}[${i}]`, 'a name', name)
  })
  return value as string[]
}

function describe(value: unknown): string {
  if (value === undefined) return 'nothing'
  if (Array.isArray(value)) return `a list of ${value.length}`
  if (isObject(value)) return 'an object'
  return typeof value === 'string' ? JSON.stringify(shorten(value)) : String(value)
}

const shorten = (text: string): string => (text.length <= 60 ? text : `${text.slice(0, 60)}…`)
