import type { HandOverReport, PartitionList, PlanReport } from '../../planner/types'
import { canonicalPartitions } from '../../protocol'
import { type PartitionsByTopic, partitionsByTopic } from '../../report/topics'
import { parseJson } from '../fields'
import { fewestMoves, planAny } from '../strategies'
import { type DryRunRequest, type MetadataProblem, readRequest } from './read-request'

/** The result of `planFromJson`, which the `plan` command prints as JSON. docs/cli.md shows an example. */
export interface PlanAnswer extends Omit<PlanReport, 'members' | 'partitions' | 'withheld' | 'handOver' | 'changes'> {
  /**
   * The fewest partitions that must be moved or withheld to reach the best balance. A strategy that leaves the group
   * less balanced, such as `range`, may move fewer.
   */
  readonly minimumMoves: number
  /** The partitions that each member is assigned in this round, by member id. Every member has an entry, possibly empty. */
  readonly assignment: Record<string, PartitionsByTopic>
  /**
   * The partitions that each member gets only in the next round, after other members have revoked them, by member id.
   * Only `cooperative-sticky` withholds partitions. Members that wait for nothing have no entry.
   */
  readonly withheld: Record<string, PartitionsByTopic>
  /** The partitions that each member owned and does not keep, by member id. Members that keep everything have no entry. */
  readonly revoked: Record<string, PartitionsByTopic>
  /** Present only while a member waits, warms up or leaves. `incoming` has the partitions on their way to each member. */
  readonly handOver?: HandOverReport & { readonly incoming: Record<string, PartitionsByTopic> }
  /** The members whose `metadata` bytes could not be fully decoded, each with the reason. */
  readonly metadataProblems: readonly MetadataProblem[]
  /** A one-line explanation for each moved or withheld partition. Present only if the request has `reasons: true`. */
  readonly reasons?: readonly string[]
  /** How many milliseconds the planning took, without parsing the request and building this response. */
  readonly planMs: number
}

/**
 * Computes an assignment without a broker, like the command `kafkajs-sticky-assignor plan`.
 *
 * @param request `{ strategy, topics, members }`, as an object or as JSON text. Each member has either fields such as
 *   `topics` and `owned`, or `metadata`: the base64 of the bytes that it sends in JoinGroup. docs/cli.md describes
 *   the request and the response.
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST and the name of the invalid field.
 */
export function planFromJson(request: unknown): PlanAnswer {
  return responseTo(readRequest(typeof request === 'string' ? parseJson(request, 'request') : request))
}

export function responseTo({ request, reasons, metadataProblems }: DryRunRequest): PlanAnswer {
  const start = performance.now()
  const result = planAny(request)
  const planMs = Math.round((performance.now() - start) * 1000) / 1000
  const { memberIds } = result
  const { strategy, members, partitions, handOver, changes, ...figures } = result.report
  const waits = (id: string) => result.withheld(id).length > 0
  const givesUp = (id: string) => result.revoked(id).length > 0
  const incoming = (id: string) => canonicalPartitions(result.incoming(id))
  return {
    strategy,
    assignment: byMember(memberIds, id => result.assignment(id)),
    ...figures,
    minimumMoves: fewestMoves(request, result),
    withheld: byMember(memberIds.filter(waits), id => result.withheld(id)),
    revoked: byMember(memberIds.filter(givesUp), id => result.revoked(id)),
    ...(handOver && {
      handOver: {
        ...handOver,
        incoming: byMember(
          memberIds.filter(id => incoming(id).length > 0),
          incoming,
        ),
      },
    }),
    metadataProblems,
    ...(reasons ? { reasons: result.reasons() } : {}),
    planMs,
  }
}

/** Builds `{ memberId: { topic: partitions } }`. `Object.fromEntries` also copes with a member or topic named `__proto__`. */
const byMember = (
  memberIds: readonly string[],
  listsOf: (memberId: string) => readonly PartitionList[],
): Record<string, PartitionsByTopic> => Object.fromEntries(memberIds.map(id => [id, partitionsByTopic(listsOf(id))]))
