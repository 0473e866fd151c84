import { isMembershipLost, isRebalancing, refusedWith, typeOf } from '../cluster/failures'
import type { MemberIdentity } from '../cluster/requests'
import { now } from '../support/timing'

/** Whether kafkajs responds to this error of a group request with another JoinGroup. */
const causesJoin = (error: unknown): boolean =>
  isRebalancing(error) || isMembershipLost(error) || typeOf(error) === 'NOT_COORDINATOR_FOR_GROUP'

/** Tells from kafkajs' heartbeats and commits whether a member is still in the generation of its last round. */
export class Session {
  /** Whether the coordinator has refused a request of this generation with an error that asks for a JoinGroup. */
  isAskedToJoin = false
  /** When the last heartbeat or commit was sent that has renewed the session at the coordinator. */
  #renewedAt = now()
  #refusal: string | null = null

  constructor(
    private readonly generation: number,
    private readonly timeoutMs: number,
  ) {}

  /** Why other members may own this member's partitions by now; null if they cannot. */
  get loss(): string | null {
    const hasExpired = now() - this.#renewedAt > this.timeoutMs
    return this.#refusal ?? (hasExpired ? 'no heartbeat was acknowledged within sessionTimeout' : null)
  }

  /**
   * Records the outcome of a request, and settles as `response` does. A request of another generation is ignored: a
   * handler that outlasts a round may still commit in the previous generation.
   */
  async watch<Response>(request: MemberIdentity, response: Promise<Response>) {
    if (request.groupGenerationId !== this.generation) return response
    const sentAt = now()
    try {
      const result = await response
      this.#renewedAt = sentAt
      return result
    } catch (error) {
      if (causesJoin(error)) this.isAskedToJoin = true
      if (isRebalancing(error)) this.#renewedAt = sentAt
      if (isMembershipLost(error)) this.#refusal = refusedWith(typeOf(error))
      throw error
    }
  }
}
