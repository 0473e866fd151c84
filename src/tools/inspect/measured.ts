/** Reads what the members of a group with `weights: 'measured'` have reported in their last JoinGroup. */

import { areNearlyIdle, figuresOf } from '../../assignment/measured-weights'
import { nameOf } from '../../cluster/by-topic'
import { namesOf } from '../../planner/partition-lists'
import { sumOf } from '../../support/lists'
import type { LiveGroup } from '../cluster/live-group'

const reportsIn = ({ members }: LiveGroup) => members.flatMap(({ claims }) => claims.load ?? [])

/**
 * The share of a worker that each partition needs. For a partition that has just moved, it is estimated from the
 * weight.
 */
export function sharesOf(group: LiveGroup): ReadonlyMap<string, number> | null {
  const reports = reportsIn(group)
  if (group.weights === 'unknown' || reports.every(({ partitions }) => partitions.length === 0)) return null
  const figures = figuresOf(group.topics, reports, group.weights ?? {})
  return new Map(figures.map(({ topic, id, share }) => [nameOf(topic, id), share]))
}

/**
 * The members whose present partitions kept their handlers nearly idle. A member's own report would not do, because it
 * lacks a busy partition that the rebalance has moved there.
 */
export function idleIn(group: LiveGroup): string[] {
  const shares = sharesOf(group)
  return group.members.flatMap(({ memberId, claims, assignment }) => {
    const workers = sumOf(namesOf(assignment.partitions).map(name => shares?.get(name) ?? 0))
    return shares && claims.load?.partitions.length && areNearlyIdle(workers) ? memberId : []
  })
}

/** The partitions that need more than one worker. A report can be weeks old, so only those that still lag are named. */
export const tooBusyIn = (group: LiveGroup): string[] =>
  reportsIn(group)
    .flatMap(({ partitions }) => partitions)
    .flatMap(({ topic, id, share }) => (share >= 1 && group.lags.get(topic)?.[id] ? nameOf(topic, id) : []))
