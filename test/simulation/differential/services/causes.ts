// Tells the causes of worse figures apart, by the choices that they need.
import { type Choice, type Drawn, sizes } from './choices'
import { type Admissible, type Figure, type Figures, figureNames, kindOf } from './scales'

/** A service that is worse off, shrunk to the choices that matter. */
export interface Worse {
  readonly figure: Figure
  readonly service: Drawn
  /** The medians of all sides. */
  readonly text: string
}

/** Makes these figures worse in services that have one of the values of each of these choices, or any. */
export interface Cause {
  readonly name: string
  readonly figures: readonly Figure[]
  readonly needs: { readonly [Name in Choice]?: readonly unknown[] | 'any' }
}

/** A cause that is accepted. Each of its figures may be `times` the other side's, `plus` a margin, and no more. */
export interface Admitted extends Omit<Cause, 'figures'> {
  readonly ceilings: { readonly [Name in Admissible]?: readonly [times: number, plus: number] }
}

export const asCause = (admitted: Admitted): Cause => ({
  ...admitted,
  figures: Object.keys(admitted.ceilings) as Figure[],
})

/** Whether the cause may have made the figure worse, and the figure is within the cause's ceiling. */
export function admits(admitted: Admitted, figure: Figure, service: Drawn, ours: Figures, other: Figures): boolean {
  if (!choicesBehind(asCause(admitted), figure, service)) return false
  const [times, plus] = admitted.ceilings[figure as Admissible]!
  return ours[figure] <= times * other[figure] + plus
}

const isEvent = (name: string) => name === 'event' || name === 'secondEvent'
/** Events that a consumer meets in the same way. */
const alike = [
  ['throttle', 'brief throttle'],
  ['join', 'deploy'],
  ['election', 'reassign'],
  ['broker restart', 'broker crash'],
]
const valuesLike = (value: string) => alike.find(each => each.includes(value)) ?? [value]

export function causeOf({ figure, service }: Worse): Cause {
  const entries = Object.entries(service)
  // Most causes show with several kinds of handler.
  const behaviour = entries.filter(([name]) => !sizes.includes(name as Choice) && name !== 'handler')
  const needs = (behaviour.length > 0 ? behaviour : entries).map(([name, value]) => [
    name,
    typeof value === 'string' ? valuesLike(value) : 'any',
  ])
  const figures = figureNames.filter(each => kindOf(each) === kindOf(figure))
  return { name: 'a reported cause', figures, needs: Object.fromEntries(needs) }
}

/** The choices of the service that the cause needs. An event counts whether it comes first or second. */
function meeting({ needs }: Cause, service: Drawn): string[][] {
  return Object.entries(needs).map(([needed, values]) =>
    Object.entries(service)
      .filter(([name]) => name === needed || (isEvent(name) && isEvent(needed)))
      .flatMap(([name, value]) => (values === 'any' || values.includes(value) ? name : [])),
  )
}

/** The choices through which the cause may have made the figure worse; null if it cannot have. */
export function choicesBehind(cause: Cause, figure: Figure, service: Drawn): string[] | null {
  const met = meeting(cause, service)
  return cause.figures.includes(figure) && met.every(names => names.length > 0) ? met.flat() : null
}

/** Many causes need these, so they say little. */
const common = ['concurrency', 'maxBytesPerPartition', 'join']

/** Two findings probably have one cause if they need the same choices, or share a rare one and a kind of figure. */
export function haveOneCause(a: Worse, b: Worse): boolean {
  const [mine, theirs] = [a, b].map(worse =>
    Object.entries(causeOf(worse).needs).map(([name, values]) =>
      isEvent(name) ? String(values[0]) : values === 'any' ? name : `${name} ${values}`,
    ),
  ) as [string[], string[]]
  const shared = mine.filter(each => theirs.includes(each))
  if (shared.length === mine.length && shared.length === theirs.length) return true
  return kindOf(a.figure) === kindOf(b.figure) && shared.some(each => !common.includes(each))
}
