/** Figures that the page shows beside a board, which is the drawing of one strategy's assignment (view/board.tsx). */

import { type Group, topicSpec } from '../../src/tools/scenario/scenario'
import { countsOf, type Outcome, type Owners, running, subscription } from '../../src/tools/scenario/simulate'

/** Running consumers that have a subscription but no partitions. */
export function idleOf(group: Group, owners: Owners): string[] {
  const counts = countsOf(group, owners)
  return running(group).flatMap(member =>
    counts.get(member.id) === 0 && subscription(group, member).length > 0 ? [member.id] : [],
  )
}

/** Whether a partition stayed with its owner. One that returns to a restarted consumer counts as moved. */
export function hasStayed(
  { before, rounds }: Outcome,
  topic: string,
  partition: number,
  owner: string | null,
): boolean {
  if (owner !== (before.get(topic)?.[partition] ?? null)) return false
  return !rounds[0]?.request.members.some(({ memberId, generation }) => memberId === owner && generation === null)
}

/** Counts partitions whose owner is in none of their replicas' racks (KIP-881). Undefined where racks do not matter. */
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

/** Formats the range of the counts: `3` or `2–4`. */
export function formatRange(counts: readonly number[]): string {
  const [min, max] = [Math.min(...counts), Math.max(...counts)]
  return counts.length === 0 ? '–' : min === max ? String(min) : `${min}–${max}`
}
