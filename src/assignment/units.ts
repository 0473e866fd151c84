// A unit is a set of co-partitioned partitions: those with the same number in topics that are listed together in
// `coPartitioned`. Any other partition is a unit by itself. The planner assigns each unit to a single member
// (src/planner/sticky/co-partitioning.ts). This file has the related checks that members and the leader make.

import { nameOf } from '../cluster/by-topic'
import type { KnownTopics } from '../cluster/known-topics'
import { isSticky } from '../planner'
import { partitionsOf } from '../planner/input/numbered-group'
import { sizeOf } from '../planner/partition-lists'
import { readCoPartitioning } from '../planner/sticky/co-partitioning'
import type { PartitionList, PlanRequest } from '../planner/types'
import { list as shortList } from '../report/log-lines'
import type { Reporter } from '../report/reporter'
import { groupBy } from '../support/lists'
import { invalidOption } from '../support/option-checks'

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
  { cluster, reporter }: { cluster: Pick<KnownTopics, 'partitions'>; reporter: Reporter },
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
 * On the leader, warns if co-partitioned topics have different partition counts. When the group first becomes sticky,
 * also warns of topics that an application may be joining without `coPartitioned`.
 */
export class UnitWarnings {
  /** Whether this member has seen its group use a sticky protocol. A later change of protocol is a rollback. */
  private hasBeenSticky = false

  constructor(private readonly reporter: Pick<Reporter, 'warnOnce' | 'forget'>) {}

  /** Called after each round, on followers too. */
  roundEnded(protocol: string): void {
    this.hasBeenSticky ||= isSticky(protocol)
  }

  /** Called for each sticky plan. `previousProtocol` is null if only the members' claims can show it. */
  check(request: PlanRequest, previousProtocol: string | null): void {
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

    const isChange = previousProtocol === null ? followsEagerRound(request) : !isSticky(previousProtocol)
    if (this.hasBeenSticky || !isChange) return
    // The previous assignment does not show which topics are usually together. A rolling deploy may have made that
    // assignment for one pod more than the group normally has.
    const separable = [...groupBy(Object.keys(request.topics).sort(), countOf).values()].filter(
      topics => new Set(topics.map(topic => together.get(topic) ?? topic)).size > 1,
    )
    if (separable.length === 0) return
    const topics = separable.flat()
    const nameOrList = (topic: string) =>
      together.has(topic) ? `the coPartitioned list of ${together.get(topic)![0]}` : topic
    const names = shortList([...new Set(topics.map(nameOrList))], 5)
    const exception = topics.some(topic => together.has(topic)) ? ' The topics within a list stay together.' : ''
    this.reporter.warnOnce(
      'topics-separated',
      { topics: shortList(topics, 5) },
      `Topics with equal partition counts (${names}) can now be separated: equal partition numbers may go to different members.${exception} You have to act only if your application joins such topics: list them in the option coPartitioned`,
    )
  }
}

/** Cooperative members have all released their partitions if their last round had another protocol. */
const followsEagerRound = ({ members }: PlanRequest): boolean =>
  members.some(({ released = [] }) => sizeOf(released) > 0) && members.every(({ owned = [] }) => sizeOf(owned) === 0)
