import { isGroupTooLarge } from '../../assignment/group-size'
import type { LoadReport, PartitionLoad } from '../../protocol'
import type { Reporter } from '../../report/reporter'
import { maxOf, sumOf } from '../../support/lists'
import { now } from '../../support/timing'
import type { Membership } from '../group/membership'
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

/** A member's part in `weights: 'measured'`: it reports its load when it joins, and joins if that is too much. */
export class LoadReports {
  /** A few members get the group's weights and repeat them, so that those outlive any one member. */
  private weights: string | null = null
  private isOverloaded = false
  /** The lowest load since the last round. The leader has seen that load, and could not mend it. */
  private lowest = 0
  private fullSince = Number.POSITIVE_INFINITY
  private checkAt = 0
  private unstoredRounds = 0
  private silentUntil = 0

  /** @param loads measures the member's partitions */
  constructor(
    private readonly membership: Pick<Membership, 'options' | 'lastRound' | 'syncedAt' | 'rejoin'>,
    private readonly loads: () => { partitions: PartitionLoad[]; concurrency: number },
    private readonly reporter: Pick<Reporter, 'warnOnce'>,
  ) {}

  private get isOn(): boolean {
    return this.membership.options.measuresLoad && now() >= this.silentUntil
  }

  /** What the next JoinGroup says. */
  get report(): LoadReport | undefined {
    const { weights, isOverloaded } = this
    return this.isOn ? { weights, isOverloaded, partitions: this.loads().partitions } : undefined
  }

  roundEnded(weights: string | undefined): void {
    this.weights = weights ?? null
    this.isOverloaded = false
    this.unstoredRounds = 0
    if (this.isOn) this.lowest = this.busy.atMost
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
    if (!this.isOn || now() < this.checkAt || !membership.lastRound?.isCooperative) return
    this.checkAt = now() + checkEveryMs
    const { atLeast, mean, atMost } = this.busy
    this.lowest = Math.min(this.lowest, atMost)
    if (mean > 1) this.fullSince = Math.min(this.fullSince, now())
    else if (mean < stillFull) this.fullSince = Number.POSITIVE_INFINITY
    if (now() - membership.syncedAt < measuringMs || atLeast <= maxBusy) return
    if (atLeast <= minRise * this.lowest && now() < this.asksAt) return
    this.isOverloaded = true
    membership.rejoin('this member is overloaded')
  }

  /** A full member falls ever further behind, and others may have got room. So it asks without a rise, ever more rarely. */
  private get asksAt(): number {
    const { syncedAt } = this.membership
    return this.fullSince > syncedAt ? this.fullSince : syncedAt + askAgainMs + 2 * (syncedAt - this.fullSince)
  }

  /** The share of the workers' time that is needed. One partition can fill its worker while others are idle. */
  private get busy(): { atLeast: number; mean: number; atMost: number } {
    const { partitions, concurrency } = this.loads()
    const bound = (some: readonly PartitionLoad[], deviations: number) =>
      sumOf(some.map(({ share }) => share)) + deviations * Math.sqrt(sumOf(some.map(each => each.share * each.grain)))
    const highest = (deviations: number) =>
      maxOf(
        partitions.map(each => bound([each], deviations)),
        bound(partitions, deviations) / concurrency,
      )
    return { atLeast: highest(-certainty), mean: highest(0), atMost: highest(certainty) }
  }
}
