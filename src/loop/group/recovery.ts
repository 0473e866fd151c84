import { isFenced, isMembershipLost, isRebalancing, isUnknownMember, refusedWith, typeOf } from '../../cluster/failures'
import { logFailedJoin } from './failed-joins'
import type { Group } from './group'
import type { HandOver } from './hand-over/hand-over'
import { JoinBackoff } from './join-backoff'
import type { MemberListener } from './member-interfaces'
import type { Membership } from './membership'
import type { Ownership } from './ownership'

export const groupIsRebalancing = 'the group is rebalancing'

/** `stopped`, `stuck` and `Fatal` interrupt the loop in `Member.live()`, as an error from the coordinator does. */
export const stopped = Symbol('the consumer is stopped')
export const stuck = Symbol('a handler makes no progress')
export class Fatal {
  constructor(readonly error: unknown) {}
}

/** What a member does when a step of `Member.live()` has thrown: it rejoins, loses its partitions, or fails. */
export class Recovery {
  readonly backoff = new JoinBackoff()
  private wasFenced = false

  constructor(
    private readonly membership: Membership,
    private readonly group: Group,
    private readonly ownership: Pick<Ownership, 'lose'>,
    private readonly handOver: Pick<HandOver, 'lost'>,
    private readonly listener: Pick<MemberListener, 'failed'>,
  ) {}

  /** Decides how to go on after a failed request or an interruption. Never waits. */
  recover(problem: unknown): void {
    const { membership } = this
    const { coordinator } = this.group
    if (problem === stopped || membership.failure) return
    if (problem !== stuck) membership.joinError = problem
    if (problem === stuck) {
      membership.enter('stuck')
      this.lose('no progress within maxPollIntervalMs, or within sessionTimeout during a stop')
    } else if (isRebalancing(problem)) this.rejoinAfterRefusal(groupIsRebalancing)
    else if (isMembershipLost(problem)) {
      const reason = refusedWith(typeOf(problem))
      // `lose()` reads the member id for `onPartitionsLost`, so the id is forgotten only afterwards.
      this.lose(reason)
      if (isUnknownMember(problem)) coordinator.memberId = ''
      this.rejoinAfterRefusal(reason)
    } else if (isFenced(problem) && !membership.lastRound && !this.wasFenced) {
      // FENCED_INSTANCE_ID normally means that another process has this instance id. But at start-up, a coordinator
      // that just took over may still map it to the old process. A join without a member id replaces that entry.
      this.wasFenced = true
      coordinator.memberId = ''
      this.lose('the new coordinator does not know this member')
      membership.rejoin('the new coordinator does not know this member')
    } else if (problem instanceof Fatal) this.fail(problem.error)
    else this.retryOrFail(problem)
  }

  private rejoinAfterRefusal(reason: string): void {
    this.backoff.refused()
    this.membership.rejoin(reason)
  }

  private retryOrFail(error: unknown): void {
    try {
      const failures = this.backoff.attemptFailed(error)
      this.group.inBackground(() => logFailedJoin(this.group, error, failures))
      this.membership.rejoin(groupIsRebalancing)
    } catch {
      this.fail(error)
    }
  }

  private fail(error: unknown): void {
    if (isFenced(error)) this.lose('another consumer has the same groupInstanceId')
    this.membership.failed(error)
    this.listener.failed(error)
  }

  lose(reason: string): void {
    const { coordinator, partitions, reporter } = this.group
    if (this.membership.isInRound) coordinator.abortJoin()
    coordinator.generation = -1
    this.membership.lost()
    if (partitions.held.length > 0) reporter.lost(reason, partitions.held.length)
    this.handOver.lost()
    this.ownership.lose()
  }
}
