// A script is a hand-written differential test: one service, and what it must measure.
import { inspect, isDeepStrictEqual as same } from 'node:util'
import { asStock } from './helpers'
import type { Setup, Testbed } from './testbed'

/**
 * Is called twice: once with stock kafkajs, and once with the package. It creates its `testbed()`, runs a service on
 * it, and says with `sim.expect()` and `sim.check()` what must have come of that.
 */
export type Script<Result = void> = (testbed: (setup?: Setup) => Testbed) => Promise<Result>
export type Scripts = Record<string, Script & Marks>

interface Marks {
  isWithoutStock?: true
  /** Variants that differ only in microtasks. The package passes if it does as well as stock kafkajs in one of them. */
  retimed?: Script[]
}

/** Marks a script about something that only the package has, such as the partition callbacks. It is called once. */
export const withoutStock = (script: Script) => Object.assign(script, { isWithoutStock: true as const })

/** Something that a differential test has noticed. It fails the test, unless `allowedAs` says why it need not. */
export interface Finding {
  kind: string
  text: string
  allowedAs?: string | undefined
}

export const show = (value: unknown) => inspect(value, { breakLength: Infinity, compact: true, depth: 4 })

/** Compares the figures of a script's two runs with its expectations, and with each other. */
export function* judge(name: string, stock: Testbed, ours: Testbed): Iterable<Finding> {
  const { difference, stockFails, breaks = {} } = ours.setup
  for (const { rule, detail, at } of ours.recorder.check())
    if (!breaks[rule]) yield { kind: `${name}: ${rule}`, text: `${detail}, at ${Math.round(at)} ms` }
  if (ours.expected.size === 0) yield { kind: name, text: 'the script expects nothing' }
  const stockMayMiss = stockFails || difference
  let hasStockMissed = false
  for (const [figure, expected] of ours.expected) {
    const [theirs, mine] = [stock.figures[figure], ours.figures[figure]]
    const isPredicate = typeof expected === 'function'
    // A predicate that takes a second parameter reads stock's figure, as those of atMost() and atLeast() do.
    if (stock === ours && (expected === asStock || (isPredicate && expected.length > 1)))
      yield { kind: name, text: `${figure}: a script without stock cannot compare with stock; give a value or a limit` }
    // That is the Math.max() of an empty list, which would be below every limit.
    if (mine === Number.NEGATIVE_INFINITY) yield { kind: name, text: `${figure}: nothing was measured` }
    const holds = (value: unknown) => {
      if (isPredicate) return typeof value === 'number' && expected(value, Number(theirs))
      return same(value, expected === asStock ? theirs : expected)
    }
    hasStockMissed ||= !holds(theirs)
    if (!holds(mine) || !(holds(theirs) || isPredicate || stockMayMiss))
      yield { kind: name, text: `${figure}: ${stock === ours ? '' : `stock ${show(theirs)}, `}ours ${show(mine)}` }
  }
  if (stockMayMiss && !hasStockMissed)
    yield { kind: name, text: `stock kafkajs is said to differ, but meets every expectation: ${show(stock.figures)}` }
  else if (difference) yield { kind: name, text: show(stock.figures), allowedAs: difference }
}
