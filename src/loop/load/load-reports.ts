import { isGroupTooLarge } from '../../assignment/group-size'
import type { LoadReport, PartitionLoad } from '../../protocol'
import { fallingBehindLine, type Outlook } from '../../report/falling-behind'
import type { Reporter } from '../../report/reporter'
import { maxOf, sumOf } from '../../support/lists'
import { dateOf, now } from '../../support/timing'
import { growingMinutes } from './lag'
import { measuringMs } from './meter'

/** A member starts a round if its handlers need this share of their time, and `minRise` times what they needed before. */
const maxBusy = 0.8
const minRise = 1.15
/** Both must hold by so many standard deviations, or a few slow records would start rounds by chance. */
const certainty = 2
/** A member is full from when its handlers need all of their time, until they need less than this share. */
const stillFull = 0.9
/** The least time until it asks again, if a round has not helped. */
const askAgainMs = 1_800_000
const checkEveryMs = 5000
/** For how long a member reports nothing after the coordinator has failed twice to store the group. */
const silentMs = 3_600_000
/** The busy share of a member that falls behind: whatever holds it back, it is full. */
const full = 1.01
/** The partitions that a round has revoked are usually gone after this time. Until then, the round may yet help. */
const settlingMs = 60_000

export interface MemberLoad {
  /** The partitions whose load is known. */
  readonly partitions: PartitionLoad[]
  /** How many partitions can be handled at once. */
  readonly concurrency: number
  /** The partitions in which the member falls behind, and whether each needs more than its one worker. */
  readonly growing: readonly { readonly name: string; readonly fillsWorker: boolean }[]
}

interface Member {
  readonly options: { readonly measuresLoad: boolean }
  readonly lastRound: { readonly isCooperative: boolean } | null
  readonly syncedAt: number
  rejoin(reason: string): void
}

/**
 * A member's part in `weights: 'measured'`: it reports its load when it joins, and joins if that is too much. With any
 * weights or none, it logs that it falls behind.
 */
export class LoadReports {
  /** A few members get the group's weights and repeat them, so that those outlive any one member. */
  private weights: string | null = null
  private isOverloaded = false
  /** The figures of the round that is under way. A repeated JoinGroup with other bytes would cost a second round. */
  private reported: PartitionLoad[] | null = null
  /** The lowest load since the last round. The leader has seen that load, and could not mend it. */
  private lowest = 0
  private fullSince = Number.POSITIVE_INFINITY
  private checkAt = 0
  private unstoredRounds = 0
  private silentUntil = 0

  /** @param loads measures the member's partitions */
  constructor(
    private readonly membership: Member,
    private readonly loads: () => MemberLoad,
    private readonly reporter: Pick<Reporter, 'warnOnce' | 'mayWarn' | 'log'>,
  ) {}

  private get isOn(): boolean {
    return this.membership.options.measuresLoad && now() >= this.silentUntil
  }

  /** What the next JoinGroup says. */
  get report(): LoadReport | undefined {
    const { weights, isOverloaded } = this
    return this.isOn ? { weights, isOverloaded, partitions: (this.reported ??= this.loads().partitions) } : undefined
  }

  roundEnded(weights: string | undefined): void {
    this.weights = weights ?? null
    this.isOverloaded = false
    this.reported = null
    this.unstoredRounds = 0
    if (this.isOn) this.lowest = busyOf(this.loads()).atMost
  }

  syncFailed(error: unknown): void {
    if (!isGroupTooLarge(error) || ++this.unstoredRounds < 2 || !this.isOn) return
    this.silentUntil = now() + silentMs
    const message =
      'The coordinator cannot store the group, so this member leaves the measured weights out for an hour. If that recurs, raise max.message.bytes of the topic __consumer_offsets'
    this.reporter.warnOnce('weights-too-large', {}, message)
  }

  /** Called at each heartbeat. */
  check(): void {
    const { membership } = this
    if (now() < this.checkAt) return
    this.checkAt = now() + checkEveryMs
    const load = this.loads()
    const roundAt = this.isOn && membership.lastRound?.isCooperative ? this.nextRoundAt(load) : null
    if (load.growing.length > 0) this.warn(load, roundAt)
    if (roundAt === null || now() < roundAt) return
    this.isOverloaded = true
    membership.rejoin('this member is overloaded')
  }

  /** Notes the load, and returns when the member starts a round if it stays so. */
  private nextRoundAt(load: MemberLoad): number {
    const { atLeast, mean, atMost } = busyOf(load)
    this.lowest = Math.min(this.lowest, atMost)
    if (mean > 1) this.fullSince = Math.min(this.fullSince, now())
    else if (mean < stillFull) this.fullSince = Number.POSITIVE_INFINITY
    if (atLeast <= maxBusy) return Number.POSITIVE_INFINITY
    return Math.max(now(), this.membership.syncedAt + measuringMs, atLeast > minRise * this.lowest ? 0 : this.asksAt)
  }

  private warn({ growing }: MemberLoad, roundAt: number | null): void {
    const { options, syncedAt } = this.membership
    let outlook: Outlook = options.measuresLoad ? 'cannot-measure' : 'weights'
    if (roundAt !== null) outlook = this.fullSince > syncedAt ? 'rebalance' : 'no-move'
    if (outlook === 'no-move' && now() - syncedAt < settlingMs) return
    if (!this.reporter.mayWarn(`falling behind: ${outlook}`)) return
    this.reporter.log('warn', fallingBehindLine(growingMinutes, growing, outlook, dateOf(roundAt ?? 0)))
  }

  /** A full member falls ever further behind, and others may have got room. So it asks without a rise, ever more rarely. */
  private get asksAt(): number {
    const { syncedAt } = this.membership
    return this.fullSince > syncedAt ? this.fullSince : syncedAt + askAgainMs + 2 * (syncedAt - this.fullSince)
  }
}

/** The share of the workers' time that is needed. One partition can fill its worker while others are idle. */
function busyOf({ partitions, concurrency, growing }: MemberLoad): { atLeast: number; mean: number; atMost: number } {
  const bound = (some: readonly PartitionLoad[], deviations: number) =>
    sumOf(some.map(({ share }) => share)) + deviations * Math.sqrt(sumOf(some.map(each => each.share * each.grain)))
  const highest = (deviations: number) =>
    maxOf(
      partitions.map(each => bound([each], deviations)),
      Math.max(growing.length > 0 ? full : 0, bound(partitions, deviations) / concurrency),
    )
  return { atLeast: highest(-certainty), mean: highest(0), atMost: highest(certainty) }
}
