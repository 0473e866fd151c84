// What to fetch next from one broker, as a pure function. docs/maintainers/architecture.md states the rules.

import { type Budget, type Candidate, fetchBudget, type Load } from './fetch-budget'
import { type FetchPace, shortWait } from './fetch-pace'

/**
 * While all workers are busy, partitions without a backlog are fetched no sooner than this long after the broker's
 * previous response. No worker could take their records anyway, and the delay makes the batches larger.
 */
export const lingerMs = 100

/** One broker, while at least one of its two connections is free. Times are by `now()`. */
export interface Situation<Partition> extends Load<Partition> {
  readonly time: number
  readonly respondedAt: number
  /** The connection on which a Fetch is in flight, if any. */
  readonly busy: 'main' | 'second' | null
  /** Since when a partition has had to wait for the next long poll; null if none has. */
  readonly leftOutAt: number | null
  readonly pace: Pick<FetchPace, 'isUnderQuota' | 'shortWaitMs'>
}

export interface Fetch<Partition> {
  /** The main connection also asks for the quiet partitions. */
  readonly via: 'main' | 'second'
  readonly due: readonly Partition[]
  readonly minBytes: number
  readonly maxBytes: number
  /** The limit for each partition that may have a backlog. */
  readonly batchBytes: number
  readonly waitMs: number
  /** No short polls are sent beside a `rationed` Fetch, because they would use up the quota that it needs. */
  readonly kind: 'long' | 'brief' | 'rationed'
}

export interface Decision<Partition> {
  /** A request, or when to decide again. Null if only a change of a partition or a response can make one due. */
  readonly next: Fetch<Partition> | number | null
  /** Whether paused and backing-off partitions have to give their buffers up. */
  readonly needsRoom: boolean
  /** Whether a partition has to wait for the next long poll, because of `minBytes`. */
  readonly leavesOut: boolean
}

const mayHaveBacklog = ({ buffer }: Candidate) => buffer.mayHaveBacklog
const hasBacklog = ({ buffer }: Candidate) => buffer.hasBacklog === true

export function nextFetch<Partition extends Candidate>(situation: Situation<Partition>): Decision<Partition> {
  const { partitions, hasQuiet, busy, limits } = situation
  const { minBytes } = limits.fetch
  const budget = fetchBudget(situation)
  const { wanted } = budget
  // A partition without a backlog needs little room, so it evicts no buffer while that little is left. Otherwise each
  // short pause would cost the paused partition its whole buffer.
  const lacksRoom = ({ buffer }: Candidate) => buffer.isEmpty && (buffer.mayHaveBacklog || !budget.takesQuiet)
  const needsRoom = budget.isFull && ((hasQuiet && !budget.takesQuiet) || wanted.some(lacksRoom))
  // The broker holds a Fetch until all its partitions together have `minBytes`. A partition whose earliest offset is
  // being looked up would miss this Fetch, and have to reach `minBytes` alone in a later one.
  if (minBytes > 1 && partitions.some(({ standing }) => standing === 'starting at earliest'))
    return { next: null, needsRoom, leavesOut: false }

  const isStarting = partitions.some(({ standing }) => standing === 'starting' || standing === 'starting at earliest')
  const poll = busy === 'main' ? shortPoll(situation, budget) : longPoll(situation, budget, isStarting)
  const { via, due, waitMs, kind, leavesOut } = poll
  const dueAt = Math.max(poll.notBefore, neededAt(situation, budget, due, via === 'main'))
  if (dueAt > situation.time) return { next: Number.isFinite(dueAt) ? dueAt : null, needsRoom, leavesOut }
  const next = {
    via,
    due,
    waitMs,
    kind,
    // kafkajs fetches all partitions of a broker together, so one backlog makes the broker respond at once. This Fetch
    // may leave the backlog out, and the other partitions would then wait longer than with kafkajs.
    minBytes: isStarting || wanted.some(hasBacklog) ? Math.min(1, minBytes) : minBytes,
    maxBytes: budget.maxBytes,
    batchBytes: budget.batchBytes,
  }
  return { next, needsRoom, leavesOut }
}

type Poll<Partition> = Pick<Fetch<Partition>, 'via' | 'due' | 'waitMs' | 'kind'> & {
  readonly notBefore: number
  readonly leavesOut: boolean
}

/** A long poll waits for up to `maxWaitTimeInMs`, but only briefly if other partitions may need its connection soon. */
function longPoll<Partition extends Candidate>(
  { limits, busy, time, leftOutAt, pace }: Situation<Partition>,
  { wanted, fetchable }: Budget<Partition>,
  isStarting: boolean,
): Poll<Partition> {
  // A backlog that a short poll is fetching is left out, because its records would come twice. That poll's other
  // partitions are included, so that they are still being fetched after it has returned.
  const due = fetchable.filter(each => !(each.isInFlight && mayHaveBacklog(each)))
  const isRationed = pace.isUnderQuota && wanted.some(mayHaveBacklog)
  const blocksOthers = busy !== null && due.length < wanted.length && limits.fetch.minBytes <= 1
  const briefMs = isRationed || blocksOthers ? shortWait.minMs : isStarting ? pace.shortWaitMs : null
  const leftMs = Math.max(0, limits.fetch.maxWaitTime - (time - (leftOutAt ?? time)))
  const kind = isRationed ? 'rationed' : briefMs === null ? 'long' : 'brief'
  return { via: 'main', due, waitMs: Math.min(leftMs, briefMs ?? leftMs), kind, notBefore: 0, leavesOut: false }
}

/** A short poll fetches the partitions that the waiting long poll lacks. */
function shortPoll<Partition extends Candidate>(
  { limits, respondedAt, pace }: Situation<Partition>,
  { wanted, fetchable, isFull }: Budget<Partition>,
): Poll<Partition> {
  const lacking = fetchable.filter(({ isInFlight }) => !isInFlight)
  // A service that sets `minBytes` prefers large batches, and a short wait would return small ones.
  const due = limits.fetch.minBytes <= 1 ? lacking : lacking.filter(mayHaveBacklog)
  // A Fetch without a backlog may block the connection for its whole wait. So it is delayed briefly, in case a
  // partition with a backlog gets room in its buffer and can be included.
  const wouldDelayBacklog = !due.some(mayHaveBacklog) && wanted.some(each => hasBacklog(each) || each.resolvesInPart)
  // A backlog that cannot be prefetched has to wait for this connection once its buffer is empty.
  const isPressing = wanted.some(each => each.resolvesInPart || (isFull && hasBacklog(each)))
  return {
    via: 'second',
    due,
    waitMs: Math.min(isPressing ? shortWait.minMs : pace.shortWaitMs, limits.fetch.maxWaitTime),
    kind: 'brief',
    notBefore: wouldDelayBacklog ? respondedAt + shortWait.minMs : 0,
    leavesOut: due.length < lacking.length,
  }
}

/**
 * When the Fetch is due, by `now()`. With a backlog, that is at once. With an empty buffer, or a full budget, it is at
 * once only if a worker is idle. A repeated batch is delayed briefly, or a handler that resolves nothing would keep the
 * broker busy.
 */
function neededAt<Partition extends Candidate>(
  { hasQuiet, idleWorkers, respondedAt }: Situation<Partition>,
  { isFull, takesQuiet }: Budget<Partition>,
  due: readonly Partition[],
  isLongPoll: boolean,
): number {
  if (due.some(each => mayHaveBacklog(each) && !each.isRepeated)) return 0
  if (due.some(({ isRepeated }) => isRepeated)) return respondedAt + shortWait.minMs
  const isNeeded = (isLongPoll && hasQuiet && takesQuiet) || due.some(({ buffer }) => buffer.isEmpty || isFull)
  if (!isNeeded) return Number.POSITIVE_INFINITY
  return idleWorkers > 0 ? 0 : respondedAt + lingerMs
}
