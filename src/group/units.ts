// A unit is the partitions with one number in topics that are listed together in `coPartitioned`. The planner keeps
// units together (src/planner/sticky/co-partitioning.ts). This file has what a member and a leader check beside that.

import type { Cluster } from '../cluster/cluster'
import { nameOf } from '../cluster/requests'
import { invalidOption } from '../option-checks'
import { listsOf } from '../planner/input/claims'
import { partitionsOf } from '../planner/input/numbered-group'
import { readCoPartitioning, topicsTogether } from '../planner/sticky/co-partitioning'
import type { PartitionList, Plan, PlanRequest } from '../planner/types'
import type { Reporter } from '../report/reporter'
import type { Partition } from './partitions'

type Lists = readonly (readonly string[])[]

/** Throws if the consumer subscribes to some topics of a list, but not to all. */
export function checkSubscription(lists: Lists, topics: readonly string[]): void {
  for (const list of lists) {
    const missing = list.filter(topic => !topics.includes(topic))
    if (missing.length > 0 && missing.length < list.length)
      throw invalidOption(
        'coPartitioned',
        `coPartitioned: the consumer subscribes to only a part of [${list.join(', ')}]; subscribe to ${missing.join(', ')} too, or change the list`,
      )
  }
}

/** A key that the partitions of one unit share. */
export const unitOf = (lists: Lists, { topic, id }: Partition): string =>
  nameOf(lists.find(list => list.includes(topic))?.[0] ?? topic, id)

/**
 * A leader that knows nothing of `coPartitioned` may split a unit, and the service would miss records that it joins.
 * This logs an error if only part of a unit is `assigned`, and returns its description for `status()`, else null.
 */
export function reportSplitUnit(
  lists: Lists,
  assigned: readonly PartitionList[],
  { cluster, reporter }: { cluster: Pick<Cluster, 'partitions'>; reporter: Reporter },
): string | null {
  if (lists.length === 0) return null
  const idsOf = new Map(assigned.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  for (const { topic, partitions } of assigned)
    for (const other of lists.find(list => list.includes(topic)) ?? []) {
      const id = partitions.find(each => each in cluster.partitions(other) && !idsOf.get(other)?.has(each))
      if (id === undefined) continue
      const split = `${nameOf(topic, id)} is assigned without ${nameOf(other, id)}, although coPartitioned lists both topics`
      reporter.error(
        'co-partitioning-broken',
        { topic, partition: id, missing: other },
        `${split}. The leader of the group is another client, or the members' lists contradict each other`,
      )
      return split
    }
  return null
}

/** Warns the leader of lists with unequal partition counts and of topics that it splits without being told not to. */
export class UnitWarnings {
  /** The sets of topics that were together when this package took over the planning. */
  private inherited: string[][] = []

  constructor(private readonly reporter: Pick<Reporter, 'warnOnce' | 'forget'>) {}

  /** @param isTakeOver whether the members' claims come from a strategy that keeps equal topics together by itself */
  check(request: PlanRequest, plan: Plan, isTakeOver: boolean): void {
    const together = readCoPartitioning(request)
    const countOf = (topic: string) => partitionsOf(request.topics, topic)
    const uneven = [...new Set(together.values())].filter(list => new Set(list.map(countOf)).size > 1)
    const counts = uneven.map(list => list.map(topic => `${topic} ${countOf(topic)}`).join(', ')).join('; ')
    if (!counts) this.reporter.forget('co-partitioning-uneven')
    else
      this.reporter.warnOnce(
        'co-partitioning-uneven',
        { counts },
        `Co-partitioned topics have different partition counts (${counts}). Equal numbers stay together and all partitions are read, but equal keys may be in different numbers`,
      )

    if (isTakeOver) {
      const claims = request.members.map(({ owned, released }) => [...listsOf(owned), ...listsOf(released)])
      this.inherited = topicsTogether(claims, request.topics)
    }
    if (this.inherited.length === 0) return
    const shares = plan.memberIds.map(id => [...plan.assignment(id), ...plan.withheld(id)])
    const planned = topicsTogether(shares, request.topics)
    const separated = this.inherited.find(
      topics => topics.every(countOf) && !planned.some(list => topics.every(topic => list.includes(topic))),
    )
    if (!separated) return
    this.inherited = []
    this.reporter.warnOnce(
      'topics-separated',
      { topics: separated.join(', ') },
      `Equal partition numbers of ${separated.join(', ')} were on one member, and this assignment separates them. If your application joins these topics, list them in the option coPartitioned`,
    )
  }
}
