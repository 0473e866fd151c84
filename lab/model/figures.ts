/** Computes the numbers that the page shows with each strategy's assignment (view/board.tsx), such as the idle consumers. */

import { type Group, topicSpec } from '../../src/tools/scenario/scenario'
import { countsOf, type Outcome, type Owners, running, subscription } from '../../src/tools/scenario/simulate'

/** Returns the ids of the idle consumers: those that are running and subscribe to an existing topic, but have no partitions. */
export function idleOf(group: Group, owners: Owners): string[] {
  const counts = countsOf(group, owners)
  return running(group).flatMap(member =>
    counts.get(member.id) === 0 && subscription(group, member).length > 0 ? [member.id] : [],
  )
}

/** Whether `owner` kept the partition in this step. A consumer that has just restarted (generation null) kept nothing. */
export function hasStayed(
  { before, rounds }: Outcome,
  topic: string,
  partition: number,
  owner: string | null,
): boolean {
  if (owner !== (before.get(topic)?.[partition] ?? null)) return false
  return !rounds[0]?.request.members.some(({ memberId, generation }) => memberId === owner && generation === null)
}

/**
 * Counts the partitions that are fetched across racks, because their owner's rack has none of their replicas (KIP-881).
 * Returns undefined if no topic or no consumer has a rack.
 */
export function otherRackOf(group: Group, owners: Owners): number | undefined {
  const rackOf = new Map(running(group).map(({ id, rackId }) => [id, rackId || undefined]))
  const withRacks = group.topics.filter(({ racks }) => racks?.length)
  if (withRacks.length === 0 || ![...rackOf.values()].some(Boolean)) return undefined
  let count = 0
  for (const topic of withRacks) {
    const spec = topicSpec(topic) as string[][]
    owners.get(topic.topic)?.forEach((owner, partition) => {
      const rack = owner === null ? undefined : rackOf.get(owner)
      if (rack && !spec[partition]!.includes(rack)) count++
    })
  }
  return count
}

/** Formats the lowest and highest of the counts as `2–4`, or as `3` if all counts are equal. */
export function formatRange(counts: readonly number[]): string {
  const [min, max] = [Math.min(...counts), Math.max(...counts)]
  return counts.length === 0 ? '–' : min === max ? String(min) : `${min}–${max}`
}
