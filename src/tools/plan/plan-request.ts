import { partitionsOf } from '../../planner/input/numbered-group'
import { unusedWeights } from '../../planner/input/weights'
import { partitionsByTopic, sizeOf } from '../../planner/partition-lists'
import type { PartitionList } from '../../planner/types'
import { canonicalPartitions } from '../../protocol'
import { fieldError } from '../fields'
import { fewestMoves, planAny } from '../strategies'
import type { DryRunRequest } from './read-request'

/** Ten million lines of reasons would not fit into one string. */
export const maxReasons = 1_000_000

export type PlanAnswer = ReturnType<typeof responseTo>

/** Answers a request of the `plan` command, as docs/cli.md describes. For `leftBy`, see `Plan.reasons`. */
export function responseTo(request: DryRunRequest, leftBy?: (partition: string) => string | undefined) {
  const start = performance.now()
  const plan = planAny(request)
  const planMs = Math.round((performance.now() - start) * 1000) / 1000
  const { strategy, members, partitions, handOver, changes, ...figures } = plan.report
  const moves = figures.moved + figures.withheld
  if (request.reasons && moves > maxReasons)
    throw fieldError('reasons', `the plan has ${moves} moves, and the limit for explaining them is ${maxReasons}`)
  const shares = (listsOf: (memberId: string) => readonly PartitionList[]) =>
    plan.memberIds.map(id => [id, partitionsByTopic(canonicalPartitions(listsOf(id)))] as const)
  // `Object.fromEntries` also copes with a member named `__proto__`.
  const nonEmpty = (all: ReturnType<typeof shares>) => Object.fromEntries(all.filter(([, share]) => sizeOf(share) > 0))
  const unused = unusedIn(request)
  return {
    strategy,
    /** The partitions that are assigned in this rebalance. Every member has an entry, possibly empty. */
    assignment: Object.fromEntries(shares(id => plan.assignment(id))),
    ...figures,
    /** The fewest moves that reach the best balance. A strategy that balances less, such as `range`, may move fewer. */
    minimumMoves: fewestMoves(request, plan),
    /** The partitions that are planned for each member, but that other members have to revoke first. */
    withheld: nonEmpty(shares(id => plan.withheld(id))),
    revoked: nonEmpty(shares(id => plan.revoked(id))),
    ...(handOver && { handOver: { ...handOver, incoming: nonEmpty(shares(id => plan.incoming(id))) } }),
    ...(unused.length > 0 && { unusedWeights: unused }),
    metadataProblems: request.members.flatMap(({ memberId, metadataProblem: message }) =>
      message ? { memberId, message } : [],
    ),
    ...(request.reasons && { reasons: plan.reasons(leftBy) }),
    planMs,
  }
}

/** What the warning `weights-unused` would name: topics that nobody reads, and partitions that their topic lacks. */
function unusedIn({ topics, members, weights }: DryRunRequest): string[] {
  if (!weights) return []
  const subscribed = new Set(members.flatMap(member => member.topics))
  const unused = unusedWeights(new Map([...subscribed].map(topic => [topic, partitionsOf(topics, topic)])), weights)
  return [...unused.topics, ...unused.partitions]
}
