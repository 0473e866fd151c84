/** Entry point `kafkajs-sticky-assignor/platformatic`: the cooperative sticky assigner for consumers of @platformatic/kafka. */
import { plan } from './planner'
import type { Plan } from './planner/types'

/** A group member with its subscription, as @platformatic/kafka passes it to an assigner. */
export interface PlatformaticMember {
  readonly memberId: string
  readonly topics?: readonly string[]
  readonly ownedPartitions?: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
  readonly generationId?: number
  readonly rackId?: string | null
}

/** The part of @platformatic/kafka's cluster metadata that the planner needs: brokers' racks and partitions' replicas. */
export interface PlatformaticMetadata {
  readonly brokers: ReadonlyMap<number, { readonly rack: string | null | undefined }>
  readonly topics: ReadonlyMap<string, { readonly partitions: readonly { readonly replicas: readonly number[] }[] }>
}

/** One member's partitions by topic, in the form that @platformatic/kafka expects from an assigner. */
export interface PlatformaticAssignment {
  memberId: string
  assignments: Map<string, { topic: string; partitions: number[] }>
}

/** Matches the type `GroupPartitionsAssigner` of @platformatic/kafka, which calls such a function on the group's leader. */
export type PlatformaticAssigner = (
  leaderId: string,
  members: ReadonlyMap<string, PlatformaticMember>,
  leaderTopics: ReadonlySet<string>,
  metadata: PlatformaticMetadata,
) => PlatformaticAssignment[]

/**
 * Creates the `partitionAssigner` option for a consumer of @platformatic/kafka. The consumer also needs the option
 * `protocols: [{ name: 'cooperative-sticky', version: 3 }]`.
 *
 * @param onPlan is called with each plan that this member computes as leader. It runs in a microtask after the assigner has
 * returned, so an error that it throws becomes an uncaught exception.
 */
export function cooperativeStickyAssigner(onPlan?: (plan: Plan) => void): PlatformaticAssigner {
  return (_leaderId, members, _leaderTopics, { brokers, topics }) => {
    const racksOf = (replicas: readonly number[]) => replicas.map(id => brokers.get(id)?.rack ?? null)
    const planned = plan({
      strategy: 'cooperative-sticky',
      topics: Object.fromEntries(
        [...topics].map(([topic, { partitions }]) => [topic, partitions.map(({ replicas }) => racksOf(replicas))]),
      ),
      members: [...members.values()].map(({ memberId, topics = [], ownedPartitions, generationId, rackId }) => ({
        memberId,
        topics,
        owned: ownedPartitions,
        generation: generationId,
        rackId,
      })),
    })
    if (onPlan) queueMicrotask(() => onPlan(planned))
    return planned.memberIds.map(memberId => ({
      memberId,
      assignments: new Map(
        planned.assignment(memberId).map(({ topic, partitions }) => [topic, { topic, partitions: [...partitions] }]),
      ),
    }))
  }
}
