// A unit is a set of co-partitioned partitions: those with the same number in topics that are listed together in
// `coPartitioned`. Any other partition is a unit by itself. The planner assigns each unit to a single member
// (src/planner/sticky/co-partitioning.ts). This file has the related checks that members and the leader make.

import type { Cluster } from '../cluster/cluster'
import { nameOf } from '../cluster/requests'
import { invalidOption } from '../option-checks'
import { listsOf } from '../planner/input/claims'
import { partitionsOf } from '../planner/input/numbered-group'
import { readCoPartitioning, topicsTogether } from '../planner/sticky/co-partitioning'
import type { PartitionList, Plan, PlanRequest } from '../planner/types'
import type { Reporter } from '../report/reporter'

type Lists = readonly (readonly string[])[]

/** Throws if the consumer subscribes to some topics of a `coPartitioned` list, but not to all of them. */
export function checkSubscription(lists: Lists, topics: readonly string[]): void {
  const subscribed = new Set(topics)
  for (const list of lists) {
    const missing = list.filter(topic => !subscribed.has(topic))
    if (missing.length > 0 && missing.length < list.length)
      throw invalidOption(
        'coPartitioned',
        `coPartitioned: the consumer subscribes to only a part of [${list.join(', ')}]; subscribe to ${missing.join(', ')} too, or change the list`,
      )
  }
}

/**
 * If only part of a unit is `assigned`, logs an error and returns a description for `status()`. Otherwise returns null.
 * A leader that does not know `coPartitioned` may split a unit between members. An application that joins those topics
 * by key then sees only one side of the join.
 */
export function reportSplitUnit(
  lists: Lists,
  assigned: readonly PartitionList[],
  { cluster, reporter }: { cluster: Pick<Cluster, 'partitions'>; reporter: Reporter },
): string | null {
  if (lists.length === 0) return null
  const idsOf = new Map(assigned.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  for (const list of lists) {
    // By partition id, a topic of which this member has that partition.
    const units = new Map(list.flatMap(topic => Array.from(idsOf.get(topic) ?? [], id => [id, topic] as const)))
    for (const [id, topic] of units) {
      const other = list.find(each => id in cluster.partitions(each) && !idsOf.get(each)?.has(id))
      if (other === undefined) continue
      const split = `${nameOf(topic, id)} is assigned without ${nameOf(other, id)}, although coPartitioned lists both topics`
      reporter.error(
        'co-partitioning-broken',
        { topic, partition: id, missing: other },
        `${split}. The leader of the group is another client, or the members' lists contradict each other`,
      )
      return split
    }
  }
  return null
}

/**
 * On the leader, warns if co-partitioned topics have different partition counts. Also warns if a plan separates topics
 * whose equal partition numbers were on the same members before, but that are not listed in `coPartitioned`.
 */
export class UnitWarnings {
  /** The sets of topics whose equal partition numbers were on the same members before the first sticky plan. */
  private inherited: string[][] = []

  constructor(private readonly reporter: Pick<Reporter, 'warnOnce' | 'forget'>) {}

  /**
   * @param isTakeOver whether the previous assignment was made by a strategy that is not sticky. Such a strategy may
   * have kept equal partition numbers together without being told to.
   */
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
