/** The strategies that the tools offer: the planner's, and models of other assignors to compare them with. */
import { isSticky, plan, planBy } from '../planner'
import type { Plan } from '../planner/types'
import { runAtOnce } from '../planner/work'
import { kafkaSticky } from './kafka-sticky'
import { type KafkaJSRequest, planAsKafkaJS } from './kafkajs-round-robin'

export const strategies = ['kafkajs', 'range', 'roundrobin', 'kafka-sticky', 'sticky', 'cooperative-sticky'] as const

export type ToolStrategy = (typeof strategies)[number]

export interface ToolRequest extends KafkaJSRequest {
  readonly strategy: ToolStrategy
}

/** @throws StickyAssignorError if the strategy is `kafka-sticky` and its model does not describe the group. */
export function planAny({ strategy, ...group }: ToolRequest): Plan {
  if (strategy === 'kafkajs') return planAsKafkaJS(group)
  if (strategy !== 'kafka-sticky') return plan({ ...group, strategy })
  return runAtOnce(planBy({ ...group, strategy }, kafkaSticky))
}

/**
 * Returns the fewest moves that bring the group to the best balance.
 *
 * If the report is known to be optimal, or describes a hand-over or a plan by weights, its `minimumMoves` is that number. Otherwise the
 * group is planned again with `sticky`, which always makes the fewest moves. That plan evens out the topics only if the
 * request's own strategy supports `evenTopics`.
 */
export function fewestMoves(request: ToolRequest, { report }: Plan): number {
  const evenTopics = isSticky(request.strategy) && request.evenTopics
  return report.spread.proven || report.handOver || (report.load && isSticky(request.strategy))
    ? report.minimumMoves
    : plan({ ...request, strategy: 'sticky', evenTopics }).report.moved
}

/** How many of the `fewestMoves` the request would not need with `evenTopics: false`. */
export function movesForEvenTopics(request: ToolRequest, fewest: number): number {
  const { strategy, topics, evenTopics = true } = request
  if (!isSticky(strategy) || !evenTopics || Object.keys(topics).length < 2) return 0
  return Math.max(0, fewest - plan({ ...request, strategy: 'sticky', evenTopics: false }).report.moved)
}
