import { listOf, nameOf } from '../../../cluster/by-topic'
import type { MemberOptions } from '../../../options/defaults'
import { partitionsByTopic } from '../../../planner/partition-lists'
import type { AssignmentExtension, PartitionList } from '../../../protocol'
import type { Arrival } from '../../../report/log-lines'
import type { Reporter } from '../../../report/reporter'
import { counted } from '../../../report/wording'
import type { InBackground } from '../../../support/background'
import { describeError } from '../../../support/errors'
import { now, timers } from '../../../support/timing'

/** A partition that the leader will move to this member in a hand-over. */
type Incoming = Arrival & { readonly topic: string; readonly id: number }

/** One call of `onWarmUp`. */
interface Call {
  readonly partitions: readonly Incoming[]
  readonly controller: AbortController
  /** The timeout of the call while it is running; undefined afterwards. */
  timer: NodeJS.Timeout | undefined
}

/** Tracks the partitions that the leader will move to this member, and calls `onWarmUp` for them. */
export class WarmUps {
  private incoming = new Map<string, Incoming>()
  private readonly calls = new Set<Call>()

  constructor(
    private readonly options: MemberOptions,
    private readonly reporter: Reporter,
    private readonly inBackground: InBackground,
    /** Called when this member has become ready for partitions that their owner still consumes. */
    private readonly onReady: () => void,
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

  /**
   * Replaces the incoming partitions with those that the leader has `announced` in a round. Returns those of the
   * `gained` partitions that had been announced before.
   */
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
      const stillComing = partitions.filter(each => coming.has(each)).length
      const isOutdated = timer ? stillComing < partitions.length : stillComing === 0
      const hasServed = !timer && partitions.some(each => arrived.has(each))
      if (timer) this.reportCutShort(partitions.filter(each => arrived.has(each)))
      if (isOutdated || hasServed) this.calls.delete(call)
      if (isOutdated && !hasServed) abort(call)
    }
  }

  /** Warns of partitions that have arrived while `onWarmUp` was still running for them. */
  private reportCutShort(partitions: readonly Incoming[]): void {
    if (partitions.length === 0) return
    for (const partition of partitions) partition.isCold = true
    const advice = `onWarmUp had not finished when ${counted(partitions.length, 'partition')} arrived, because the last owner has stopped waiting or is gone. Make it faster, or raise the timeoutMs of handOver() and the grace period for a stop`
    this.reporter.handOverTimedOut('warm-up', Math.round(now() - firstAnnounced(partitions)), advice)
  }

  /** Calls `onWarmUp` for the incoming partitions that their owner still consumes, and that no call covers yet. */
  private warmUp(): void {
    const covered = new Set([...this.calls].flatMap(({ partitions }) => partitions))
    const partitions = [...this.incoming.values()].filter(
      each => each.readyAt === null && each.revokedAt === null && !covered.has(each),
    )
    if (partitions.length === 0) return
    const { onWarmUp, takeOverTimeoutMs } = this.options
    const call: Call = { partitions, controller: new AbortController(), timer: undefined }
    const { signal } = call.controller
    const end = () => {
      timers.clearTimeout(call.timer)
      call.timer = undefined
      for (const partition of partitions) partition.readyAt = now()
      this.onReady()
    }
    if (!onWarmUp) return void end()
    const timedOut = () => {
      const advice = `onWarmUp has not finished, so ${counted(partitions.length, 'partition')} will move without it. Make it faster, or raise takeOverTimeoutMs`
      this.reporter.handOverTimedOut('warm-up', takeOverTimeoutMs, advice)
      for (const partition of partitions) partition.isCold = true
      abort(call)
      end()
    }
    // The timeout counts from the announcement, so that a second call for the same partitions does not extend it.
    const leftMs = Math.max(0, firstAnnounced(partitions) + takeOverTimeoutMs - now())
    call.timer = timers.setTimeout(() => this.inBackground(timedOut), leftMs)
    this.calls.add(call)
    this.inBackground(() =>
      Promise.resolve()
        .then(() => onWarmUp({ partitions: partitionsByTopic(listOf(partitions)), signal }))
        .catch(error => signal.aborted || this.reporter.callbackFailed('onWarmUp', `threw ${describeError(error)}`))
        .then(() => signal.aborted || end()),
    )
  }
}

const firstAnnounced = (partitions: readonly Incoming[]) =>
  partitions.reduce((first, each) => Math.min(first, each.announcedAt), now())

function abort({ timer, controller }: Call): void {
  timers.clearTimeout(timer)
  controller.abort()
}
