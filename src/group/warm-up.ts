import { nameOf } from '../cluster/requests'
import { describeError } from '../errors'
import type { AssignmentExtension, PartitionList } from '../protocol'
import { type PartitionsByTopic, partitionsByTopic } from '../report/topics'
import { now, timers } from '../timing'
import { listOf } from './partitions'

/** The argument of `onWarmUp`. */
export interface WarmUpEvent {
  /** The partition ids by topic, in ascending order. Their owner is still consuming them. */
  readonly partitions: PartitionsByTopic
  /**
   * Aborts a running warm-up if it times out, if the consumer stops, if the partitions' owner is gone so that they arrive at
   * once, or if some are no longer coming; `onWarmUp` is then called again for the rest. After the warm-up it still aborts if
   * none of the partitions arrives.
   */
  readonly signal: AbortSignal
}

/** The type of the option `onWarmUp`. The partitions move when its result has settled, or after `handOverTimeoutMs`. */
export type WarmUpCallback = (event: WarmUpEvent) => unknown

/** A partition that is on its way to this member. */
export interface Incoming {
  readonly topic: string
  readonly id: number
  /** The member id of its owner. */
  from: string
  /** When the leader first announced it, and when it told the owner to revoke it; by `now()`. */
  readonly announcedAt: number
  revokedAt: number | null
  /** When this member became ready for it; null until then. */
  readyAt: number | null
}

/** One call of `onWarmUp`. */
interface Call {
  readonly partitions: readonly Incoming[]
  readonly controller: AbortController
  /** The timeout of the call while it is running; null afterwards. */
  timer: NodeJS.Timeout | null
}

export interface WarmUpListener {
  /** Called when this member has become ready for partitions that their owner still consumes. */
  ready(): void
  failed(what: string): void
  timedOut(partitions: number): void
}

/** Keeps track of the partitions that are on their way to this member, and calls `onWarmUp` for them. */
export class WarmUps {
  private incoming = new Map<string, Incoming>()
  private readonly calls = new Set<Call>()

  constructor(
    private readonly onWarmUp: WarmUpCallback | undefined,
    private readonly timeoutMs: number,
    private readonly listener: WarmUpListener,
  ) {}

  /** The incoming partitions, and those among them that this member is not ready for. */
  get lists(): { incoming: PartitionList[]; warming: PartitionList[] } {
    const all = [...this.incoming.values()]
    return { incoming: listOf(all), warming: listOf(all.filter(({ readyAt }) => readyAt === null)) }
  }

  get isExpecting(): boolean {
    return this.incoming.size > 0
  }

  get isRunning(): boolean {
    return [...this.calls].some(({ timer }) => timer)
  }

  /** Takes over what the leader has `announced` in a round. Returns those of the `gained` partitions that were expected. */
  update(announced: AssignmentExtension['incoming'], gained: readonly { readonly name: string }[]): Incoming[] {
    const before = this.incoming
    this.incoming = new Map()
    for (const { topic, partitions, from, isRevoked } of announced)
      for (const id of partitions) {
        const name = nameOf(topic, id)
        const partition = before.get(name) ?? { topic, id, from, announcedAt: now(), revokedAt: null, readyAt: null }
        partition.from = from
        partition.revokedAt = isRevoked ? (partition.revokedAt ?? now()) : null
        this.incoming.set(name, partition)
      }
    const arrived = gained.flatMap(({ name }) => before.get(name) ?? [])
    this.endOutdatedCalls(new Set(arrived))
    this.warmUp()
    return arrived
  }

  private endOutdatedCalls(arrived: ReadonlySet<Incoming>): void {
    const coming = new Set(this.incoming.values())
    for (const call of this.calls) {
      const { partitions, timer } = call
      const isOutdated = timer
        ? !partitions.every(each => coming.has(each))
        : !partitions.some(each => coming.has(each))
      const hasServed = !timer && partitions.some(each => arrived.has(each))
      if (isOutdated || hasServed) this.calls.delete(call)
      if (isOutdated && !hasServed) abort(call)
    }
  }

  /** Calls `onWarmUp` for the partitions that their owner keeps for this member, and that no call covers yet. */
  private warmUp(): void {
    const covered = new Set([...this.calls].flatMap(({ partitions }) => partitions))
    const partitions = [...this.incoming.values()].filter(
      each => each.readyAt === null && each.revokedAt === null && !covered.has(each),
    )
    if (partitions.length === 0) return
    const { onWarmUp, listener } = this
    const call: Call = { partitions, controller: new AbortController(), timer: null }
    const { signal } = call.controller
    const end = () => {
      timers.clearTimeout(call.timer ?? undefined)
      call.timer = null
      for (const partition of partitions) partition.readyAt = now()
      listener.ready()
    }
    if (!onWarmUp) {
      end()
      return
    }
    const timedOut = () => {
      listener.timedOut(partitions.length)
      abort(call)
      end()
    }
    // The time counts from the announcement, so that a second call for the same partitions does not prolong the wait.
    const announcedAt = partitions.reduce((first, each) => Math.min(first, each.announcedAt), now())
    call.timer = timers.setTimeout(timedOut, Math.max(0, announcedAt + this.timeoutMs - now()))
    this.calls.add(call)
    void Promise.resolve()
      .then(() => onWarmUp({ partitions: partitionsByTopic(listOf(partitions)), signal }))
      .catch(error => signal.aborted || listener.failed(`threw ${describeError(error)}`))
      .then(() => signal.aborted || end())
  }
}

function abort({ timer, controller }: Call): void {
  timers.clearTimeout(timer ?? undefined)
  controller.abort()
}
