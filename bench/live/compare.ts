/** Compares this package with stock kafkajs under equal conditions. */
import { percentile } from '../../test/support/figures'
import { say } from '../../test/support/wait'
import type { Contender } from './measured'
import { type Cell, figure, table } from './page'

export const comparisonOptions = { only: { type: 'string' }, runs: { type: 'string', default: '3' } } as const

/**
 * Measures each contender `runs` times. They take turns in going first, because a broker changes while it is used.
 * Returns a function that makes the table cells for one figure of the results: both medians, and their ratio.
 */
export async function compare<Result>(name: string, runs: number, measure: (contender: Contender) => Promise<Result>) {
  const results: Record<Contender, Result[]> = { stock: [], ours: [] }
  for (let run = 0; run < runs; run++)
    for (const contender of run % 2 ? (['ours', 'stock'] as const) : (['stock', 'ours'] as const)) {
      say(`${name}: ${contender}`)
      results[contender].push(await measure(contender))
    }
  return (of: (result: Result) => number): Cell[] => {
    const stock = percentile(results.stock.map(of), 0.5)
    const ours = percentile(results.ours.map(of), 0.5)
    return [figure(stock), figure(ours), stock > 0 ? figure(ours / stock) : '–']
  }
}

export const comparisonTable = (runs: string, lines: Cell[][]): string =>
  table([`median of ${runs}`, 'stock kafkajs', 'this package', 'ratio'], lines)
