/** Compares this package with stock kafkajs and other clients under equal conditions. */
import { percentile } from '../../test/support/figures'
import { say } from '../../test/support/wait'
import type { Contender } from './measured'
import { type Cell, figure, table } from './page'

export const comparisonOptions = { only: { type: 'string' }, runs: { type: 'string', default: '3' } } as const

export const otherClientsOptions = { 'other-clients': { type: 'boolean' }, sides: { type: 'string' } } as const

/** Measures each side `runs` times. Every other run is in reverse order, because a broker changes while it is used. */
export async function inTurns<Side extends string, Result>(
  name: string,
  sides: Side[],
  runs: number,
  measure: (side: Side) => Promise<Result>,
) {
  const results = Object.fromEntries(sides.map(side => [side, [] as Result[]])) as Record<Side, Result[]>
  for (let run = 0; run < runs; run++)
    for (const side of run % 2 ? sides.toReversed() : sides) {
      results[side].push(await measure(side))
      say(`${name}, ${side}: ${JSON.stringify(results[side].at(-1))}`)
    }
  return results
}

/**
 * Measures both contenders. Returns a function that makes the table cells for one figure of the results: both medians,
 * and their ratio.
 */
export async function compare<Result>(name: string, runs: number, measure: (contender: Contender) => Promise<Result>) {
  const results = await inTurns(name, ['stock', 'ours'], runs, measure)
  return (of: (result: Result) => number): Cell[] => {
    const stock = percentile(results.stock.map(of), 0.5)
    const ours = percentile(results.ours.map(of), 0.5)
    return [figure(stock), figure(ours), stock > 0 ? figure(ours / stock) : '–']
  }
}

export const comparisonTable = (runs: string, lines: Cell[][]): string =>
  table([`median of ${runs}`, 'kafkajs', 'this package', 'ratio'], lines)
