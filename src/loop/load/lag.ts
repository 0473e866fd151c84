import { sumOf } from '../../support/lists'
import { now } from '../../support/timing'

/** A lag counts as unknown if no broker has reported the end of the log for this long. */
export const maxAgeMs = 60_000
/** A member falls behind when its lag has grown for this many minutes. */
export const growingMinutes = 5
/** A growth counts if it is more than this share of the records that were finished meanwhile. */
const minGrowth = 0.05

/** One partition's lag: the end of what the consumer may read, minus its position. */
export class Lag {
  /** When a broker last told the end of the log, by `now()`. */
  seenAt = 0
  /**
   * For each of the last minutes, its lowest lag and its final position. The lowest is used so that a burst does not
   * look like growth.
   */
  minutes: { readonly lag: number; readonly position: bigint }[] = []
  /** Whether the partition has waited for its turn at the end of a minute, and has finished no record since. */
  private hasQueued = false
  private end: bigint | null = null
  private lowest = Number.POSITIVE_INFINITY

  constructor(private readonly cursor: { readonly position: bigint | null }) {}

  /** Null while the end or the position is unknown. */
  get records(): number | null {
    const { position } = this.cursor
    if (this.end === null || position === null || position < 0n || now() - this.seenAt > maxAgeMs) return null
    return Math.max(0, Number(this.end - position))
  }

  /** @param end null if a lookup has failed */
  endSeen(end: bigint | null, at = now()): void {
    this.end = end
    this.seenAt = at
    // Only a fresh end counts for the trend, because the lag seems to shrink while the end gets old.
    this.lowest = Math.min(this.lowest, this.records ?? this.lowest)
  }

  /** Called when a Fetch response at the time `at` had no news of the partition, so that its end is still the same. */
  endConfirmed(at: number): void {
    if (this.end !== null && at > this.seenAt) this.endSeen(this.end, at)
  }

  /**
   * A minute without a finished record starts the series anew, because a move would not help such a partition. But it
   * would help one that only waits for its turn. The turn that follows counts too, or else a sum of lags would lack just
   * the partitions whose lag is about to fall.
   *
   * @param turn null if the partition neither has a turn nor waits for one, or if the member has finished no record
   */
  minuteEnded(turn: 'awaited' | 'running' | null = null): void {
    const { position } = this.cursor
    const last = this.minutes.at(-1)
    const finished = last && position !== null ? position - last.position : -1n
    this.hasQueued = turn === 'awaited' || (turn === 'running' && this.hasQueued && finished === 0n)
    const kept = finished > 0n || (finished === 0n && this.hasQueued) ? this.minutes.slice(-growingMinutes) : []
    this.minutes = position === null || !Number.isFinite(this.lowest) ? [] : [...kept, { lag: this.lowest, position }]
    this.lowest = Number.POSITIVE_INFINITY
  }
}

/**
 * The partitions in which a member falls behind, the worst first; none unless their lags together keep growing.
 *
 * @param wasBehind whether it did a minute ago. Any growth is then enough, so that the verdict does not flap.
 */
export function fallingBehind<Each extends { readonly lag: Lag }>(all: readonly Each[], wasBehind: boolean): Each[] {
  const counted = all.filter(({ lag }) => lag.minutes.length > growingMinutes)
  const growthOf = ({ lag: { minutes } }: Each, from: number, to: number) => minutes[to]!.lag - minutes[from]!.lag
  const growth = (from: number, to: number) => sumOf(counted.map(each => growthOf(each, from, to)))
  const finishedIn = ({ lag: { minutes } }: Each) => Number(minutes.at(-1)!.position - minutes[0]!.position)
  // The growth is judged over two minutes at a time, because single minutes are too noisy. It must also exceed the
  // square root of the finished records, because with few records the lag varies that much by chance.
  const finished = (2 * sumOf(counted.map(finishedIn))) / growingMinutes
  const limit = Math.max(minGrowth * finished, Math.sqrt(finished))
  const steps = Array.from({ length: growingMinutes - 1 }, (_, from) => growth(from, from + 2))
  if (!(wasBehind ? steps.at(-1)! > 0 : steps.every(step => step > limit))) return []
  const worstFirst = counted.map(each => ({ each, by: growthOf(each, 0, growingMinutes) })).sort((a, b) => b.by - a.by)
  // A partition with less than a tenth of the worst one's growth is left out, because it may only be wavering.
  return worstFirst.flatMap(({ each, by }) => (by > 0 && by >= worstFirst[0]!.by / 10 ? each : []))
}
