import { listsOf } from '../planner/input/claims'
import type { ClaimedPartitions } from '../planner/types'

/** Formats a count with its noun: `1 partition`, `2 partitions`. */
export const counted = (n: number, thing: string): string => `${n} ${thing}${n === 1 ? '' : 's'}`

/** Formats partitions as `orders 0-3,7 · audit 1`, truncated after `limit` characters. */
export function describePartitions(all: ClaimedPartitions, limit = 300): string {
  const list = listsOf(all)
  const text = list.map(({ topic, partitions }) => `${topic} ${ranges(partitions)}`).join(' · ')
  return text.length > limit ? `${text.slice(0, limit)}…` : text
}

/** Formats ascending partition ids as `0-3,7`. */
function ranges(partitions: readonly number[]): string {
  const parts: string[] = []
  for (let i = 0; i < partitions.length; i++) {
    const first = partitions[i]!
    while (partitions[i + 1] === partitions[i]! + 1) i++
    parts.push(partitions[i] === first ? `${first}` : `${first}-${partitions[i]}`)
  }
  return parts.join(',')
}
