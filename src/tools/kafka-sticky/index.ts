/** The planner's strategies plus Kafka's own sticky algorithm, for comparisons. Consumers do not load this module. */
import { plan as planAsConsumers, planBy } from '../../planner'
import type { Group } from '../../planner/group'
import type { PlanRequest as ConsumerRequest, Plan } from '../../planner/types'
import { runAtOnce, type Work } from '../../planner/work'
import { assignConstrained } from './constrained'
import { assignGeneral } from './general'
import { readKafkaGroup } from './group'

/** A strategy by its Kafka protocol name. `kafka-sticky` reproduces Java's StickyAssignor, for comparison. */
export type Strategy = 'range' | 'roundrobin' | 'sticky' | 'cooperative-sticky' | 'kafka-sticky'

/** All strategies, in display order. */
export const strategies: readonly Strategy[] = ['range', 'roundrobin', 'kafka-sticky', 'sticky', 'cooperative-sticky']

/** The planner's input: a strategy, the topics by name, and the members with their subscriptions and claims. */
export interface PlanRequest extends Omit<ConsumerRequest, 'strategy'> {
  readonly strategy: Strategy
}

/**
 * Assigns partitions to members with the requested strategy. Invalid claims are reported, not thrown.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST if the strategy is unknown.
 */
export function plan(request: PlanRequest): Plan {
  const { strategy } = request
  if (strategy !== 'kafka-sticky') return planAsConsumers({ ...request, strategy })
  return runAtOnce(planBy(request, group => kafkaSticky(group, request), false))
}

/** The fewest moves needed to reach the best balance, which is the number that `sticky` makes. */
export function fewestMoves(request: PlanRequest, { report }: Plan): number {
  return report.spread.proven ? report.minimumMoves : plan({ ...request, strategy: 'sticky' }).report.moved
}

/**
 * Reproduces Java's StickyAssignor (3.9 and 4.3) exactly, including its dependence on hash codes and its bugs:
 * - A member can get a partition of a topic it does not subscribe to. This happens if the member has an empty
 *   subscription and is first in Java's HashMap order, or if it claimed the partition in an older generation.
 * - A tied claim stays contested even if a newer claim follows.
 *
 * Assumes that subscriptions carry a generation, as Java's do since 3.4. For older clients Kafka accepts the last
 * claim.
 *
 * Java throws in two cases that this code handles: claims on nonexistent partitions are dropped, and a previous owner
 * excluded from balancing gets nothing back. This code also stops balancing when an assignment repeats.
 */
function* kafkaSticky(planned: Group, request: PlanRequest): Work<Int32Array> {
  if (planned.members.length === 0) return new Int32Array(0)
  const group = readKafkaGroup(planned, request)
  yield
  return group.isUniform ? assignConstrained(group) : assignGeneral(group)
}
