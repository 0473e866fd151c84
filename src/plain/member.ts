import { isDeepStrictEqual } from 'node:util'
import { isMembershipLost, refusedWith, typeOf } from '../cluster/failures'
import type { JoinGroupResponse, MemberIdentity } from '../cluster/requests'
import { onCrashEvent } from '../kafkajs/client'
import type { ConsumerParts } from '../kafkajs/consumer-parts'
import type { CrashEvent } from '../kafkajs/internals'
import { partitionsByTopic, sizeOf } from '../planner/partition-lists'
import type { PartitionList } from '../protocol'
import type { Reporter, Round } from '../report/reporter'
import {
  type ConsumerStatus,
  describeState,
  type HandOverResult,
  type MemberState,
  needsAttention,
  notStarted,
} from '../report/status'
import { describeError } from '../support/errors'
import { dateOf, now } from '../support/timing'
import { Session } from './session'

/** The state of a member that kafkajs runs, as far as its requests to the coordinator and its crashes show it. */
export class PlainMember {
  /** Null until the first round of each run. */
  lastRound: Round | null = null
  /** Why the membership was lost since the last round; null if it was not. */
  loss: string | null = null
  /** True from a crash until the next round. */
  hasCrashed = false
  private state: MemberState = 'stopped'
  /** When the member entered its `state`, by `now()`; 0 before it has started. */
  private since = 0
  private session: Session | null = null
  /** Describes the crash that makes the consumer unhealthy until it has rejoined its group; null if there is none. */
  private failure: string | null = null
  private handOverResult: HandOverResult | null = null
  private readonly reporter: Reporter

  constructor({ cluster, reporter, inBackground }: ConsumerParts) {
    this.reporter = reporter
    inBackground(() => onCrashEvent(cluster, crash => inBackground(() => this.crashed(crash))))
  }

  /** The fields about handlers and hand-overs keep their initial values, because a plain assigner sees neither. */
  status(): ConsumerStatus {
    const { state, lastRound } = this
    const problem = this.failure ?? lastRound?.splitUnit
    return {
      ...notStarted,
      loop: 'kafkajs',
      state,
      since: dateOf(this.since),
      partitions: sizeOf(this.assigned),
      assigned: partitionsByTopic(this.assigned),
      ready: lastRound !== null,
      healthy: !problem,
      reason: problem ?? describeState(state, lastRound),
    }
  }

  handOver(): HandOverResult {
    const remaining = partitionsByTopic(this.assigned)
    return (this.handOverResult ??= { outcome: 'eager', handedOver: partitionsByTopic([]), remaining })
  }

  /** Whether the member is new, or knows that the coordinator awaits its JoinGroup. */
  get mustJoin(): boolean {
    return this.loss !== null || (this.session?.isAskedToJoin ?? true)
  }

  joining(memberId: string): void {
    // An empty member id means that kafkajs has got UNKNOWN_MEMBER_ID.
    if (this.lastRound && memberId === '') this.loss = refusedWith('UNKNOWN_MEMBER_ID')
    this.release('joining')
    this.reporter.joining()
  }

  synced(round: Round, sessionMs: number): void {
    if (!this.lastRound) this.failure = this.handOverResult = null
    this.hasCrashed = false
    this.lastRound = round
    this.session = new Session(round.generation, sessionMs)
    this.loss = null
    this.enter('consuming')
  }

  /** If a JoinGroup and its SyncGroup have only repeated the last round, goes on with that round and returns true. */
  confirm({ generationId, memberId, leaderId }: JoinGroupResponse, assigned: readonly PartitionList[]): boolean {
    const last = this.loss ? null : this.lastRound
    const isSame = last?.generation === generationId && last.memberId === memberId && last.leaderId === leaderId
    if (!isSame || !isDeepStrictEqual(last.assigned, assigned)) return false
    this.enter('consuming')
    return true
  }

  /** Records the outcome of a heartbeat or a commit, and settles as `response` does. */
  watch<Response>(request: MemberIdentity, response: Promise<Response>): Promise<Response> {
    return this.session?.watch(request, response) ?? response
  }

  /** After a failed round, kafkajs reads on. An accepted heartbeat then shows that the last round still stands. */
  async heartbeat(request: MemberIdentity, response: Promise<unknown>): Promise<void> {
    const sentAt = now()
    await this.watch(request, response)
    const isCurrent = !this.loss && request.groupGenerationId === this.lastRound?.generation
    if (isCurrent && sentAt > this.since) this.enter('consuming')
  }

  readonly noteLoss = (error: unknown): never => {
    if (isMembershipLost(error)) this.loss = refusedWith(typeOf(error))
    throw error
  }

  async leave(send: () => Promise<unknown>): Promise<void> {
    const revoked = sizeOf(this.assigned)
    this.end()
    await send().catch(error => {
      this.reporter.left(revoked, { error })
      throw error
    })
    this.reporter.left(revoked)
  }

  /** Ends a member for which kafkajs has sent no LeaveGroup, as after a crash in a round. */
  disconnected(): void {
    if (this.state === 'stopped') return
    this.end()
    this.reporter.ended()
  }

  private crashed({ error, restart }: CrashEvent): void {
    // kafkajs emits CRASH only after `restartOnFailure` has returned. By then the service may have run the consumer
    // again. If the member has joined since, the crash is over.
    if (this.lastRound) return
    this.hasCrashed = true
    if (needsAttention(error, restart)) this.failure = describeError(error)
  }

  private end(): void {
    this.release('stopped')
    this.lastRound = this.session = this.loss = null
  }

  private release(next: MemberState): void {
    const held = sizeOf(this.assigned)
    if (this.state === 'consuming') this.loss ??= this.session!.loss
    this.enter(next)
    if (this.loss && held > 0) this.reporter.lost(this.loss, held)
  }

  private enter(state: MemberState): void {
    if (state === this.state) return
    this.state = state
    this.since = now()
  }

  private get assigned(): readonly PartitionList[] {
    return this.state === 'consuming' ? this.lastRound!.assigned : []
  }
}
