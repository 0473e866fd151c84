import { isGroupTooLarge } from '../../assignment/group-size'
import { areNearlyIdle } from '../../assignment/measured-weights'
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
/** The load must exceed both limits by this many standard deviations, or a few slow records would start rounds. */
const certainty = 2
/** A member is full from when its handlers need all of their time, until they need less than this share. */
const stillFull = 0.9
/** The least time until a full member starts another round, if the last one has not relieved it. */
const askAgainMs = 1_800_000
const checkEveryMs = 5000
/** For how long a member reports nothing after the coordinator has failed twice to store the group. */
const silentMs = 3_600_000
/** The least busy share of a member that falls behind. Its growing lag shows that it is full, whatever was measured. */
const full = 1.01
/** The partitions that a round has revoked are usually gone after this time. Until then, the round may yet help. */
const settlingMs = 60_000

export interface MemberLoad {
  /** The partitions whose load is known. */
  readonly partitions: PartitionLoad[]
  /** How many partitions can be handled at once. */
  readonly concurrency: number
  /** How many of them were being handled, on average over about the last minute. */
  readonly busyWorkers: number
  /** The partitions in which the member falls behind. One that `fillsWorker` needs more than its one worker. */
  readonly growing: readonly { readonly name: string; readonly isMeasured: boolean; readonly fillsWorker: boolean }[]
}

interface Member {
  readonly options: { readonly measuresLoad: boolean }
  readonly lastRound: { readonly isCooperative: boolean } | null
  readonly syncedAt: number
  rejoin(reason: string): void
}

/**
 * A member's part in `weights: 'measured'`: it reports its load in each JoinGroup, and starts a round if it is
 * overloaded. Even without that option, this class warns when the member falls behind.
 */
export class LoadReports {
  /** The group's weights, if this member is one of the few that send them back, so that they outlive the leader. */
  private weights: string | null = null
  private isOverloaded = false
  /** The figures stay fixed during a round, because a repeated JoinGroup with other bytes would cost a second round. */
  private reported: PartitionLoad[] | null = null
  /**
   * The lowest load since the last round. A rise counts from here, because that round has left the member this load.
   */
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
    const mayAsk = this.isOn && membership.lastRound?.isCooperative
    // A partition is measured only once a turn has ended. A round before that would move nothing, and delay the next.
    const isEarly = load.growing.length > 0 && !load.growing.some(({ isMeasured }) => isMeasured)
    const roundAt = mayAsk && !isEarly ? this.nextRoundAt(load) : null
    if (load.growing.length > 0) this.warn(load, roundAt, Boolean(mayAsk))
    if (roundAt === null || now() < roundAt) return
    this.isOverloaded = true
    membership.rejoin('this member is overloaded')
  }

  /** Notes the load, and returns when the member will start a round if the load stays the same; Infinity for never. */
  private nextRoundAt(load: MemberLoad): number {
    const { atLeast, mean, atMost } = busyOf(load)
    this.lowest = Math.min(this.lowest, atMost)
    if (mean > 1) this.fullSince = Math.min(this.fullSince, now())
    else if (mean < stillFull) this.fullSince = Number.POSITIVE_INFINITY
    if (atLeast <= maxBusy) return Number.POSITIVE_INFINITY
    return Math.max(now(), this.membership.syncedAt + measuringMs, atLeast > minRise * this.lowest ? 0 : this.asksAt)
  }

  private warn({ growing, busyWorkers }: MemberLoad, roundAt: number | null, mayAsk: boolean): void {
    const { options, syncedAt } = this.membership
    let outlook: Outlook = options.measuresLoad ? 'cannot-measure' : 'weights'
    if (mayAsk) outlook = 'measuring'
    if (roundAt !== null) outlook = this.fullSince > syncedAt ? 'rebalance' : 'no-move'
    if (outlook === 'no-move' && now() - syncedAt < settlingMs) return
    if (areNearlyIdle(busyWorkers)) outlook = 'idle-handlers'
    if (!this.reporter.mayWarn(`falling behind: ${outlook}`)) return
    this.reporter.log('warn', fallingBehindLine(growingMinutes, growing, outlook, dateOf(roundAt ?? 0)))
  }

  /**
   * When a full member starts a round although its load has not risen. It keeps falling behind, and other members may
   * have got room meanwhile. The delay grows with each round that has not helped.
   */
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
