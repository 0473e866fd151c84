// A script is a hand-written differential test: one service, and what it must measure.
import { isDeepStrictEqual as same } from 'node:util'
import type { Violation } from '../../support/checker'
import type { Assigner } from '../driver/service'
import type { Deliberate } from './allowed'
import { type Finding, show } from './finding'
import type { ClusterOptions, Testbed } from './testbed'

export type Figures = Record<string, unknown>
export type Predicate = (ours: number, stock: number) => boolean
type Value = number | string | boolean | null | undefined | readonly unknown[] | Figures
export type Expected = Record<string, Value | Predicate>

export interface Script {
  /** Returns measurements. It is called twice: once with stock kafkajs, and once with the package. */
  run(sim: Testbed): Promise<Figures>
  cluster?: ClusterOptions
  /** The package's factory to use. The default is 'cooperative'. */
  assigner?: Assigner
  /**
   * For a measurement, its value, or a predicate for the package's number. A measurement that is not listed must be
   * equal in both runs. Stock kafkajs must produce the listed values too, unless one of the next two fields is set.
   */
  expect?: Expected
  /** The deliberate difference that the script shows. Stock kafkajs must then miss an expectation. */
  difference?: Deliberate
  /** Marks a bug of kafkajs. Stock kafkajs must then miss an expectation. */
  stockFails?: true
  /** The checker judges the package's run. These are the rules that the service itself breaks, each with the reason. */
  breaks?: { [Rule in Violation['rule']]?: string }
}
export type Scripts = Record<string, Script>

interface Runs {
  stock: Figures
  ours: Figures
  /** What the checker has found in the package's run. */
  violations: Violation[]
}

/** Compares the measurements of a script's two runs with its expectations, and with each other. */
export function* judge(name: string, script: Script, { stock, ours, violations }: Runs): Iterable<Finding> {
  const { expect = {}, difference, stockFails, breaks = {} } = script
  for (const { rule, detail, at } of violations)
    if (!breaks[rule]) yield { kind: `${name}: ${rule}`, text: `${detail}, at ${Math.round(at)} ms` }
  const stockMayMiss = stockFails || difference
  let hasStockMissed = false
  for (const figure of Object.keys({ ...stock, ...ours, ...expect })) {
    const [theirs, mine, expected] = [stock[figure], ours[figure], expect[figure]]
    const isPredicate = typeof expected === 'function'
    const holds = (value: unknown) => {
      if (isPredicate) return typeof value === 'number' && expected(value, Number(theirs))
      return same(value, figure in expect ? expected : theirs)
    }
    hasStockMissed ||= !holds(theirs)
    if (!holds(mine) || !(holds(theirs) || isPredicate || stockMayMiss))
      yield { kind: name, text: `${figure}: stock ${show(theirs)}, ours ${show(mine)}` }
  }
  if (stockMayMiss && !hasStockMissed)
    yield { kind: name, text: `stock kafkajs is said to differ, but meets every expectation: ${show(stock)}` }
  else if (difference) yield { kind: name, text: show(stock), allowedAs: difference }
}
