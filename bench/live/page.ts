/** Shared helpers for the result pages that the benchmarks and `npm run versions` write. */
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { join } from 'node:path'
import markdownTable from 'markdown-table'
import { root } from '../../testkit/root'

export type Cell = string | number

/** A Markdown table with names in the first column and figures in the others. */
export const table = (heads: string[], rows: Cell[][]): string =>
  markdownTable([heads, ...rows.map(row => row.map(String))], { align: heads.map((_, i) => (i === 0 ? 'l' : 'r')) })

/** A whole number, or a dash if there was nothing to measure. */
export const whole = (value: number | undefined): string =>
  value === undefined ? '–' : Math.round(value).toLocaleString('en-US')

/** Three significant digits: a live measurement has no more. */
export const figure = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })

/** A bound for this package's figure divided by that of stock kafkajs. */
export type Goal = ['<' | '≤' | '≥', number]

export const comparisonHeads = ['stock kafkajs', 'this package', 'ratio', 'goal', 'result']

/** The cells under `comparisonHeads`. */
export function comparison(stock: number, ours: number, [relation, bound]: Goal): Cell[] {
  const ratio = ours / stock
  const met = { '<': ratio < bound, '≤': ratio <= bound, '≥': ratio >= bound }[relation]
  return [figure(stock), figure(ours), figure(ratio), `${relation} ${bound.toFixed(1)}`, met ? 'met' : '**missed**']
}

/** The first paragraph of a page: its command, date, machine and versions. */
export function origin(script: string, argv: string[]): string {
  const { version } = require('kafkajs/package.json') as { version: string }
  return `Written by \`npm run ${script} -- ${argv.join(' ')}\` on ${new Date().toISOString().slice(0, 10)}.
Broker, producer and consumers share ${availableParallelism()} cores and ${Math.round(totalmem() / 2 ** 30)} GB. Kafka 4.3.1, kafkajs ${version} on Node ${process.versions.node}.`
}

/** Replaces what a page of docs/ has between its title and its hand-written section "Method". */
export function writeResults(page: string, results: string): void {
  const file = join(root, 'docs', page)
  const text = readFileSync(file, 'utf8')
  writeFileSync(file, [text.split('\n')[0], results, text.slice(text.indexOf('## Method'))].join('\n\n'))
}

/** Returns the entries that the command line names, by default all. Throws for an unknown name. */
export function select<T>(all: Record<string, T>, names = Object.keys(all)): [string, T][] {
  for (const name of names) if (!(name in all)) throw new Error(`${name} is not one of ${Object.keys(all).join(', ')}`)
  return names.map(name => [name, all[name]!])
}
