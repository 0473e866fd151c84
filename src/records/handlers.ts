import type { Offsets } from '../cluster/requests'
import { now, yieldToEventLoop } from '../timing'
import { offsetOf } from './commit-queue'
import type { Commits } from './commits'
import type { OpenBatch } from './fetch-buffer'
import type { Seeks } from './seeks'
import type { BatchSummary } from './service'
import type { PartitionState, RunState, Turn } from './state'

/** How long `eachMessage` keeps a worker while other partitions wait for one. */
const turnMs = 100
/** The loop yields at this interval, because a CPU-bound handler would else block heartbeats and fetches. */
const yieldMs = 5
/** The time that the handler of a revoked partition gets to finish or to commit its work, before `heartbeat()` rejects. */
const graceMs = 3000

/** Calls the service's handler during one turn, with the payloads of kafkajs. */
export class HandlerTurn implements Turn {
  progressAt = now()
  pendingCommits = 0
  callEndOffset: bigint
  /** `heartbeat()` has rejected because the partition is revoked or lost. What the handler throws then is no failure. */
  wasInterrupted = false
  /** The handler has learned that it should return early. Its batch is not resolved automatically then. */
  private wasToldToReturn = false
  private hasResolved = false
  private revokedAt: number | undefined
  private yieldedAt = this.progressAt

  constructor(
    readonly state: PartitionState,
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly seeks: Seeks,
  ) {
    this.callEndOffset = state.position
  }

  get mayContinue(): boolean {
    return this.run.mayHandle(this.state) && !this.seeks.has(this.state)
  }

  /** Handles messages until the batch or the turn ends. Returns the part of the batch that was handled. */
  async eachMessage(open: OpenBatch, othersWait: () => boolean): Promise<BatchSummary> {
    const { state, run, commits, heartbeat, pause } = this
    const { topic, id: partition } = state.partition
    const { messages } = open.batch
    const { rest, handled: before } = open
    const endsAt = now() + turnMs
    while (open.handled < messages.length && this.mayContinue) {
      const message = messages[open.handled]!
      const next = BigInt(message.offset) + 1n
      this.callEndOffset = next
      await run.service.eachMessage!({ topic, partition, message, heartbeat, pause })
      open.handled++
      open.startOffset = state.stored = next
      commits.handlerReturned(state)
      run.handledAt = this.progressAt = now()
      // A handler that seeks to its own record wants it again: that record must not be committed.
      if (this.seeks.has(state)) break
      commits.resolve(state, next)
      if (run.service.autoCommit && commits.isDue) await this.autoCommit()
      if (this.progressAt >= endsAt && othersWait()) break
      if (this.progressAt - this.yieldedAt >= yieldMs) await this.yield()
    }
    if (open.handled === messages.length) {
      commits.resolve(state, rest.nextOffset)
      state.buffer.closeBatch()
      return rest
    }
    open.rest = { ...rest, size: messages.length - open.handled, firstOffset: BigInt(messages[open.handled]!.offset) }
    return { ...rest, size: open.handled - before, lastOffset: open.startOffset - 1n, nextOffset: open.startOffset }
  }

  async eachBatch({ batch, rest }: OpenBatch): Promise<BatchSummary> {
    const { state, run, commits, heartbeat, pause } = this
    const afterLast = BigInt(batch.messages.at(-1)!.offset) + 1n
    this.callEndOffset = rest.nextOffset
    await run.service.eachBatch!({
      batch,
      heartbeat,
      pause,
      resolveOffset: (offset: unknown) => {
        const next = offsetOf({ offset }) + 1n
        // The last message resolves the control records behind it too.
        this.resolve(next >= afterLast && next < rest.nextOffset ? rest.nextOffset : next)
      },
      commitOffsetsIfNecessary: (offsets?: Partial<Offsets>) => this.commitIfNecessary(offsets),
      uncommittedOffsets: () => commits.uncommitted(),
      isRunning: () => !this.tellToReturn(!run.isRunning),
      // A revocation does not make a batch stale: services would skip the rest of it, and yet resolve its last offset.
      isStale: () => this.tellToReturn(this.seeks.has(state) || state.partition.phase === 'gone'),
    })
    if (run.service.eachBatchAutoResolve && !this.wasToldToReturn) commits.resolve(state, rest.nextOffset)
    run.handledAt = now()
    state.buffer.closeBatch()
    state.stored = state.position === rest.nextOffset ? afterLast : state.position
    commits.handlerReturned(state)
    // What is not resolved is fetched again: the handler may have changed the messages, or wait for more to come with them.
    state.resolvesInPart = state.position < rest.nextOffset
    if (state.position !== rest.nextOffset) state.refetchFrom(state.position)
    // The unresolved rest counts as a backlog, so that it does not wait for `minBytes` a second time.
    if (state.resolvesInPart && state.position > rest.firstOffset) state.buffer.hasBacklog = true
    return rest
  }

  private resolve(position: bigint): void {
    const { state, run } = this
    // After the handler has returned, the partition may be gone, or be looking up the target of a seek.
    if (state.partition.phase === 'gone' || state.position < 0n) return
    this.hasResolved = true
    run.handledAt = this.progressAt = now()
    this.commits.resolve(state, position)
    if (run.turns.get(state.name) !== this) run.wake()
  }

  /** `commitOffsetsIfNecessary()`. As in kafkajs, an argument without `topics` commits all resolved offsets. */
  private async commitIfNecessary(offsets: Partial<Offsets> | undefined): Promise<void> {
    const { commits } = this
    if (offsets?.topics) return commits.commit({ topics: offsets.topics })
    if (offsets || commits.isDue) return commits.commit(commits.uncommitted())
  }

  private autoCommit(): Promise<void> {
    this.commits.autoCommit(true)
    return this.commits.waitBriefly(this.state, 'accepted')
  }

  /**
   * The handler's `heartbeat()`. Real heartbeats run in the background; this one notes progress, or interrupts the
   * handler.
   */
  private readonly heartbeat = async (): Promise<void> => {
    this.run.heartbeatCalledAt = this.progressAt = now()
    if (this.progressAt - this.yieldedAt >= yieldMs) await this.yield()
    if (this.run.turns.get(this.state.name) !== this || !this.shouldInterrupt()) return
    // A handler that resolves nothing and still returns normally has ignored the rejection, and finished its batch.
    this.tellToReturn(this.hasResolved)
    this.wasInterrupted = true
    throw this.run.service.rebalanceError()
  }

  /**
   * A revocation interrupts a handler that resolves offsets. A handler that has resolved none would lose all its work,
   * so it is interrupted only by an eager rebalance, in which the whole group waits for it.
   */
  private shouldInterrupt(): boolean {
    const { partition, position } = this.state
    if (partition.phase !== 'draining') return partition.phase === 'gone'
    if (!this.hasResolved) return now() - this.run.membership.revokedAllAt >= graceMs
    this.revokedAt ??= now()
    return (
      this.run.service.autoCommit ||
      position === this.commits.committedOffset(this.state) ||
      now() - this.revokedAt >= graceMs
    )
  }

  private readonly pause = () => this.run.service.pause(this.state.partition)

  private tellToReturn(shouldReturn: boolean): boolean {
    this.wasToldToReturn ||= shouldReturn
    return shouldReturn
  }

  private async yield(): Promise<void> {
    const { membership } = this.run
    await (membership.isHeartbeatLate ? membership.catchUpHeartbeat() : yieldToEventLoop())
    this.yieldedAt = now()
  }
}
