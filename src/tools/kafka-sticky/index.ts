/** The planner, extended by the strategy `kafka-sticky` for the tools' comparisons. Consumers do not load this module. */
import { plan as planAsConsumers, planBy } from '../../planner'
import type { Group } from '../../planner/group'
import type { PlanRequest as ConsumerRequest, Plan } from '../../planner/types'
import { runAtOnce, type Work } from '../../planner/work'
import { assignConstrained } from './constrained'
import { assignGeneral } from './general'
import { readKafkaGroup } from './group'

/** An assignment strategy, by its name in Kafka. `kafka-sticky` is a port of Java's StickyAssignor, only for comparisons. */
export type Strategy = 'range' | 'roundrobin' | 'sticky' | 'cooperative-sticky' | 'kafka-sticky'

/** All strategies, in the order in which `compare` and the lab's page show them. */
export const strategies: readonly Strategy[] = ['range', 'roundrobin', 'kafka-sticky', 'sticky', 'cooperative-sticky']

/** The planner's input: a strategy, the topics by name, and the members with their subscriptions and claims. */
export interface PlanRequest extends Omit<ConsumerRequest, 'strategy'> {
  readonly strategy: Strategy
}

/**
 * Assigns partitions to members with the requested strategy. Invalid claims cause no exception: the plan lists them in
 * `report.rejectedClaims`.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST if the strategy is unknown.
 */
export function plan(request: PlanRequest): Plan {
  const { strategy } = request
  if (strategy !== 'kafka-sticky') return planAsConsumers({ ...request, strategy })
  return runAtOnce(planBy(request, group => kafkaSticky(group, request), false))
}

/**
 * Returns the fewest partition moves that bring the group to the best balance. If the given plan is proven optimal, its report
 * has that number. Otherwise the moves of a new `sticky` plan are counted, as that strategy never moves more than necessary.
 */
export function fewestMoves(request: PlanRequest, { report }: Plan): number {
  return report.spread.proven ? report.minimumMoves : plan({ ...request, strategy: 'sticky' }).report.moved
}

/**
 * Reproduces the assignments of Java's StickyAssignor (Kafka 3.9 and 4.3), including its dependence on hash codes and its bugs:
 * - A member can get a partition of a topic that it does not subscribe to. This happens if the member has an empty subscription
 *   and is first in Java's HashMap order, or if it claimed the partition in an older generation.
 * - If two members claim a partition with the same generation, nobody keeps it, not even a third member with a newer claim.
 *
 * Every subscription is assumed to carry a generation, as those of Java clients do since 3.4.
 *
 * This code deliberately differs in three cases in which Java can fail:
 * - A claim on a partition that does not exist is dropped.
 * - A partition is not moved back to a previous owner that takes no part in balancing (see `participants` in general.ts).
 * - Balancing stops when an assignment repeats, so that it cannot loop for ever.
 */
function* kafkaSticky(planned: Group, request: PlanRequest): Work<Int32Array> {
  if (planned.members.length === 0) return new Int32Array(0)
  const group = readKafkaGroup(planned, request)
  yield
  return group.isUniform ? assignConstrained(group) : assignGeneral(group)
}
