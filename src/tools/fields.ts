/** Readers that validate JSON input. Each error names the field, the expected value and the actual value. */
import { StickyAssignorError } from '../support/errors'

/** Returns `value` if it is valid, and throws otherwise. `field` is the value's path, empty for the whole request. */
export type Reader<T> = (value: unknown, field: string) => T

export const fieldError = (field: string, problem: string) =>
  new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', field, `${field}: ${problem}`)

export const invalid = (field: string, expected: string, value: unknown) =>
  fieldError(field || 'request', `expected ${expected}, got ${describe(value)}`)

export function checked<T>(expected: string, test: (value: unknown) => value is T): Reader<T> {
  return (value, field) => {
    if (!test(value)) throw invalid(field, expected, value)
    return value
  }
}

export const text = (expected: string) => checked(expected, value => typeof value === 'string')

export const integer = (expected: string, min = -Infinity) =>
  checked(expected, (value): value is number => Number.isSafeInteger(value) && Number(value) >= min)

export const wordOf = <Word extends string>(words: readonly Word[]) =>
  checked(`one of ${words.join(', ')}`, (value): value is Word => words.some(word => word === value))

export function optional<T>(read: Reader<T>): Reader<T | undefined> {
  return (value, field) => (value === undefined || value === null ? undefined : read(value, field))
}

/** Returns a reader that reads each element of an array with `item`, and passes any other value to `other`. */
export function listOr<Item, Other>(item: Reader<Item>, other: Reader<Other>): Reader<Item[] | Other> {
  return (value, field) =>
    Array.isArray(value) ? value.map((each, i) => item(each, `${field}[${i}]`)) : other(value, field)
}

export const listOf = <Item>(expected: string, item: Reader<Item>): Reader<Item[]> =>
  listOr(item, checked(expected, Array.isArray))

/** Reads an object whose keys the user chooses, such as topic names. Each value is read with `item`. */
export function recordOf<Item>(expected: string, item: Reader<Item>): Reader<Record<string, Item>> {
  return (value, field) => {
    const entries = Object.entries(checked(expected, isObject)(value, field))
    return Object.fromEntries(entries.map(([name, each]) => [name, item(each, fieldOf(field, name))]))
  }
}

/** Reads the given fields of an object, and ignores all other fields. */
export function objectOf<T>(expected: string, fields: { [Name in keyof T]: Reader<T[Name]> }): Reader<T> {
  return (value, field) => {
    const given = checked(expected, isObject)(value, field)
    const readers = Object.entries<Reader<unknown>>(fields)
    return Object.fromEntries(readers.map(([name, read]) => [name, read(given[name], fieldOf(field, name))])) as T
  }
}

/** Like `objectOf`, but refuses other fields, so that a misspelt one is not taken for absent. */
export function exactly<T>(expected: string, fields: { [Name in keyof T]: Reader<T[Name]> }): Reader<T> {
  const read = objectOf(expected, fields)
  const names = Object.keys(fields)
  const letters = (name: string) => name.toLowerCase().replace(/[^a-z]/g, '')
  return (value, field) => {
    const unknown = isObject(value) ? Object.keys(value).find(name => !names.includes(name)) : undefined
    if (unknown === undefined) return read(value, field)
    const similar = names.find(name => letters(name) === letters(unknown))
    throw fieldError(fieldOf(field, unknown), `unknown field; use ${similar ?? `one of ${names.join(', ')}`}`)
  }
}

/** Builds a field path for an error message: `topics.orders`, or `topics["my topic"]` for an unusual name. */
export function fieldOf(parent: string, name: string): string {
  if (!/^[A-Za-z_]\w{0,59}$/.test(name)) return `${parent}[${describe(name)}]`
  return parent === '' ? name : `${parent}.${name}`
}

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

function describe(value: unknown): string {
  if (value === undefined) return 'nothing'
  if (Array.isArray(value)) return `a list of ${value.length}`
  if (isObject(value)) return 'an object'
  if (typeof value !== 'string') return String(value)
  return JSON.stringify(value.length <= 60 ? value : `${value.slice(0, 60)}…`)
}
