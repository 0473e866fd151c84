import { listsOf } from '../planner/input/claims'
import type { ClaimedPartitions } from '../planner/types'
import { formatRanges, union } from '../support/ranges'

/** Formats a count with its noun: `1 partition`, `2 partitions`. */
export const counted = (n: number, thing: string): string => `${n} ${thing}${n === 1 ? '' : 's'}`

/** Rounds a rate, a weight or a load to three digits, but keeps all digits before the point. */
export const rounded = (figure: number): number => (figure >= 100 ? Math.round(figure) : Number(figure.toPrecision(3)))

/** Formats partitions as `orders 0-3,7 · audit 1`, truncated after `limit` characters. */
export function describePartitions(all: ClaimedPartitions, limit = 300): string {
  const list = listsOf(all)
  const text = list.map(({ topic, partitions }) => `${topic} ${rangesOf(partitions)}`).join(' · ')
  return text.length > limit ? `${text.slice(0, limit)}…` : text
}

const rangesOf = (ids: readonly number[]) => formatRanges(union(ids.map(id => [id, id])))
