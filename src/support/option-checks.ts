import { StickyAssignorError } from './errors'

/** Checks one option's value. Returns true if it is valid, else what was expected, such as "a non-empty string". */
export type Check = (value: unknown) => true | string

/** Returns a copy of `options`. Throws a `StickyAssignorError` for the first unknown or invalid option. */
export function validateAgainst(callee: string, options: unknown, allowed: Readonly<Record<string, Check>>): object {
  if (typeof options !== 'object' || options === null || Array.isArray(options))
    throw invalidOption('options', `${callee}: expected an object of options, got ${describeValue(options)}`)
  for (const [name, value] of Object.entries(options)) {
    const check = Object.hasOwn(allowed, name) ? allowed[name] : undefined
    if (!check) throw invalidOption(name, `${callee}: unknown option "${name}"; use ${alternatives(name, allowed)}`)
    const expected = value === undefined || check(value)
    if (expected !== true)
      throw invalidOption(name, `${callee}: option "${name}" must be ${expected}, got ${describeValue(value)}`)
  }
  return { ...options }
}

/**
 * Suggests what to use instead of the unknown option `name`. If exactly one option begins with `name`, ignoring case,
 * returns that option. Otherwise lists all options.
 */
function alternatives(name: string, allowed: object): string {
  const names = Object.keys(allowed)
  const similar = names.filter(each => each.toLowerCase().startsWith(name.toLowerCase()))
  return similar.length === 1 ? similar[0]! : `one of ${names.join(', ')}`
}

export function invalidOption(option: string, message: string): StickyAssignorError {
  return new StickyAssignorError('STICKY_ERR_INVALID_OPTION', option, message)
}

export function hasMethods(value: unknown, ...names: string[]): boolean {
  if ((typeof value !== 'object' && typeof value !== 'function') || value === null) return false
  return names.every(name => typeof (value as Record<string, unknown>)[name] === 'function')
}

export function describeValue(value: unknown): string {
  if (value === '') return 'an empty string'
  if (value === null || value === undefined) return String(value)
  if (Array.isArray(value)) return 'an array'
  if (typeof value === 'object') return 'an object'
  if (typeof value === 'number') return `number ${value}`
  return typeof value === 'string' ? `string ${JSON.stringify(value)}` : typeof value
}

/**
 * Reads an environment variable that turns something on or off, ignoring case and surrounding white space. A variable
 * that is unset or empty is off. Returns null for an unknown value, which the caller must not take for off in silence.
 */
export function parseSwitch(value = ''): boolean | null {
  const word = value.trim().toLowerCase()
  if (['1', 'true', 'yes', 'on'].includes(word)) return true
  return ['', '0', 'false', 'no', 'off'].includes(word) ? false : null
}

export function milliseconds(least: number): Check {
  const isValid = (value: number) => Number.isInteger(value) && value >= least && value < 2 ** 31
  return value => (typeof value === 'number' && isValid(value)) || `a whole number of milliseconds, ${least} or more`
}
