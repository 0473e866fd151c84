/** Reads what the members of a group with `weights: 'measured'` have reported in their last JoinGroup. */

import { figuresOf } from '../../assignment/measured-weights'
import { nameOf } from '../../cluster/by-topic'
import type { LiveGroup } from '../cluster/live-group'

const reportsIn = ({ members }: LiveGroup) => members.flatMap(({ claims }) => claims.load ?? [])

/** By partition, the share of a worker that it needs. One that has just moved is estimated from its weight. */
export function sharesOf(group: LiveGroup): ReadonlyMap<string, number> | null {
  const reports = reportsIn(group)
  if (group.weights === 'unknown' || reports.every(({ partitions }) => partitions.length === 0)) return null
  const figures = figuresOf(group.topics, reports, group.weights ?? {})
  return new Map(figures.map(({ topic, id, share }) => [nameOf(topic, id), share]))
}

/** A report can be weeks old, so only a partition that still lags is named. */
export const tooBusyIn = (group: LiveGroup): string[] =>
  reportsIn(group)
    .flatMap(({ partitions }) => partitions)
    .flatMap(({ topic, id, share }) => (share >= 1 && group.lags.get(topic)?.[id] ? nameOf(topic, id) : []))
