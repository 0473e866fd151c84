import { readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { join } from 'node:path'
import markdownTable from 'markdown-table'
import { percentile } from '../../test/support/figures'
import { root } from '../../test/support/root'
import { output } from '../../test/support/system'

export type Cell = string | number

export const table = (heads: string[], rows: Cell[][]): string =>
  markdownTable([heads, ...rows.map(row => row.map(String))], { align: heads.map((_, i) => (i === 0 ? 'l' : 'r')) })

/** Formats a value as a whole number, or as a dash if it is undefined because there was nothing to measure. */
export const whole = (value: number | undefined): string =>
  value === undefined ? '–' : Math.round(value).toLocaleString('en-US')

/** Formats a value with three significant digits, because measurements on a real broker are no more precise. */
export const figure = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })

/** Formats the values of several runs as their median and, if they differ, their range: "5 (3–9)". */
export function medianAndRange(values: number[], format: (value: number) => string): string {
  const [median, least, most] = [percentile(values, 0.5), Math.min(...values), Math.max(...values)].map(format)
  return least === most ? median! : `${median} (${least}–${most})`
}

/** Returns the paragraph above a result table: the command, commit, date, machine and versions of the run. */
export function origin(script: string, argv: string[], node = process.versions.node): string {
  const { version } = require('kafkajs/package.json') as { version: string }
  const kafka = /<kafka\.version>(.+?)</.exec(readFileSync(join(root, 'test/support/kafka/pom.xml'), 'utf8'))![1]
  const commit = output('git', ['-C', root, 'describe', '--always', '--dirty']) ?? 'unknown'
  return `Measured by \`${['npm run', script, ...(argv.length > 0 ? ['--'] : []), ...argv].join(' ')}\` at commit ${commit} on ${new Date().toISOString().slice(0, 10)}.
Broker, producer and consumers share ${availableParallelism()} cores and ${Math.round(totalmem() / 2 ** 30)} GB. Kafka ${kafka}, kafkajs ${version} on Node ${node}.`
}

export function select<T>(all: Record<string, T>, names = Object.keys(all)): [string, T][] {
  for (const name of names) if (!(name in all)) throw new Error(`${name} is not one of ${Object.keys(all).join(', ')}`)
  return names.map(name => [name, all[name]!])
}
