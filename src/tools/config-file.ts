import { isUtf8 } from 'node:buffer'
import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { KafkaConfig } from 'kafkajs'
import { within } from '../support/timing'
import { UsageError } from './command'
import { errorName } from './error-names'
import { isObject } from './fields'
import { mebibyte, readInputFile, saveAsUtf8 } from './input'

/** How long the `--config` module may take to load. It can be slow, for example if it fetches a secret. */
const loadMs = 10_000

/** Node's loader has no limit of its own. This one leaves room for a bundle. */
export const maxConfigBytes = 8 * mebibyte

/** Whether `broker` is a plain `host:port`. Unlike a URL, such an address cannot contain credentials. */
export const isAddress = (broker: unknown): boolean =>
  typeof broker === 'string' && Number(/^[\p{L}\w.-]+:(\d{1,5})$/u.exec(broker)?.[1]) <= 65_535

/** The options that decide whether a client can connect. Each has a description of its valid values, and a test. */
const expected: Record<string, [string, (value: unknown) => boolean]> = {
  brokers: [
    'a list of "host:port", or a function',
    value => typeof value === 'function' || (Array.isArray(value) && value.length > 0 && value.every(isAddress)),
  ],
  ssl: ['a boolean or an object', value => typeof value === 'boolean' || isObject(value)],
  sasl: ['an object with a mechanism', value => isObject(value) && typeof value.mechanism === 'string'],
  socketFactory: ['a function', value => typeof value === 'function'],
}

/**
 * Runs the CommonJS or ES module of `--config`, and returns the options for `new Kafka()` that it exports.
 *
 * @throws UsageError or InputError if the module cannot be loaded or exports something else. The message quotes nothing
 *   from the file.
 */
export async function loadConfig(file: string): Promise<Partial<KafkaConfig>> {
  const invalid = (problem: string) => new UsageError(`--config: ${problem}`)
  const path = resolve(file)
  if (!existsSync(path)) throw invalid('no such file')
  const stats = statSync(path)
  if (!stats.isFile() && !stats.isDirectory()) throw invalid('expected a file, not a pipe or a device')
  if (stats.isFile() && !isUtf8(await readInputFile(path, '--config', maxConfigBytes)))
    throw invalid(`the file is not UTF-8 text; ${saveAsUtf8}`)
  const loading = exportOf(path).then(options => ({ options }))
  const loaded = await within(loading, loadMs).catch(error => {
    throw invalid(`cannot be loaded: it throws ${errorName(error)}; run it with node to see why`)
  })
  if (!loaded) throw invalid(`has not loaded within ${loadMs / 1000} s`)
  const { options } = loaded
  const names = Object.keys(expected)
  if (!isObject(options) || !names.some(name => name in options))
    throw invalid(`expected it to export the options of new Kafka(), with at least one of ${names.join(', ')}`)
  for (const [name, [what, isValid]] of Object.entries(expected))
    if (options[name] != null && !isValid(options[name])) throw invalid(`${name}: expected ${what}`)
  return options
}

/** Returns a module's default export, or else all its exports. Awaits an exported promise. */
async function exportOf(path: string): Promise<unknown> {
  let exported: { default?: unknown } | undefined
  try {
    exported = require(path)
  } catch (error) {
    if (!/^ERR_REQUIRE_(ESM|ASYNC_MODULE)$/.test(Object(error).code)) throw error
    exported = await import(pathToFileURL(path).href)
  }
  return exported?.default ?? exported
}
