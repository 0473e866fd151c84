export interface Interval {
  readonly from: number
  until: number
}

/** The periods of virtual time in which something was the case, in the order of their beginnings. */
export class Intervals {
  readonly all: Interval[] = []

  /** Without `until`, the interval lasts until `end()` is called. */
  add(from: number, until = Infinity): Interval {
    this.all.push({ from, until })
    return this.all.at(-1)!
  }

  end(at: number) {
    for (const interval of this.all) if (interval.until === Infinity) interval.until = at
  }

  overlaps(from: number, until: number) {
    return this.all.findLast(interval => interval.from <= until && from <= interval.until) !== undefined
  }
}

/** How many ms of `gap` are in none of the intervals. */
export function uncoveredMs(gap: Interval, intervals: readonly Interval[]) {
  let [at, ms] = [gap.from, 0]
  for (const { from, until } of intervals.toSorted((a, b) => a.from - b.from)) {
    ms += Math.max(0, Math.min(from, gap.until) - at)
    at = Math.max(at, until)
  }
  return ms + Math.max(0, gap.until - at)
}
