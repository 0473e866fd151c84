import type { PlanReport, TopicPartitions } from '../../planner/types'
import { parseJson } from '../fields'
import { fewestMoves, plan } from '../kafka-sticky'
import { type DryRunRequest, type MetadataProblem, readRequest } from './read-request'

export type { MetadataProblem }

/** Partitions by topic. */
export type PartitionsByTopic = Record<string, readonly number[]>

/** The response to a plan request. It can be serialised as JSON. */
export interface PlanAnswer extends Omit<PlanReport, 'members' | 'partitions' | 'withheld' | 'waiting' | 'changes'> {
  /** The fewest moved and withheld partitions needed to reach the best balance, whatever the strategy. */
  readonly minimumMoves: number
  /** By member id: the partitions assigned in this round. Every member has an entry. */
  readonly assignment: Record<string, PartitionsByTopic>
  /** By member id: partitions that the member gets once others revoke them (`cooperative-sticky`). No empty entries. */
  readonly withheld: Record<string, PartitionsByTopic>
  /** By member id: partitions that it owned and does not keep. No empty entries. */
  readonly revoked: Record<string, PartitionsByTopic>
  /** Members whose metadata could not be read as a whole. */
  readonly metadataProblems: readonly MetadataProblem[]
  /** One line for each moved or withheld partition, if the request asked for it. */
  readonly reasons?: readonly string[]
  /** Milliseconds from the parsed request to the plan. */
  readonly planMs: number
}

/**
 * Computes an assignment without a broker, like the command `kafkajs-sticky-assignor plan`.
 *
 * @param request `{ strategy, topics, members }`, as an object or as JSON text. Each member is given in fields or as
 *   its base64 JoinGroup metadata. docs/dry-run.md describes request and response.
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST and the name of the invalid field.
 */
export function planRequest(request: unknown): PlanAnswer {
  return responseTo(readRequest(typeof request === 'string' ? parseJson(request, 'request') : request))
}

/** Plans a validated request and builds the response. */
export function responseTo({ request, reasons, metadataProblems }: DryRunRequest): PlanAnswer {
  const start = performance.now()
  const result = plan(request)
  const planMs = Math.round((performance.now() - start) * 1000) / 1000
  const { memberIds } = result
  const { strategy, members, partitions, waiting, changes, ...figures } = result.report
  const waits = (id: string) => result.withheld(id).length > 0
  const givesUp = (id: string) => result.revoked(id).length > 0
  return {
    strategy,
    assignment: byMember(memberIds, id => result.assignment(id)),
    ...figures,
    minimumMoves: fewestMoves(request, result),
    withheld: byMember(memberIds.filter(waits), id => result.withheld(id)),
    revoked: byMember(memberIds.filter(givesUp), id => result.revoked(id)),
    metadataProblems,
    ...(reasons ? { reasons: result.reasons() } : {}),
    planMs,
  }
}

/** Builds an object by member and topic. `Object.fromEntries` is safe for names like `__proto__`. */
const byMember = (
  memberIds: readonly string[],
  listsOf: (memberId: string) => readonly TopicPartitions[],
): Record<string, PartitionsByTopic> =>
  Object.fromEntries(
    memberIds.map(id => [id, Object.fromEntries(listsOf(id).map(({ topic, partitions }) => [topic, partitions]))]),
  )
