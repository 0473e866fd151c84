import { now, yieldToEventLoop } from '../timing'
import type { Commits } from './commits'
import type { OpenBatch } from './fetch-buffer'
import { HandlerTurn } from './handlers'
import type { Retries } from './retries'
import type { Seeks } from './seeks'
import type { PartitionState, RunState } from './state'

/**
 * Gives partitions with records to `partitionsConsumedConcurrently` workers. A partition has one worker at most, and the
 * least recently served partition goes first.
 */
export class Workers {
  /** The partitions that wait for a worker, in their order. */
  private waiting: PartitionState[] = []
  private turnsBegun = 0

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly seeks: Seeks,
    private readonly retries: Retries,
  ) {}

  update(): void {
    const { run } = this
    const states = [...run.partitions.values()]
    for (const state of states) this.skipResolved(state)
    const ready = states.filter(state => this.isReady(state)).sort((a, b) => a.lastTurn - b.lastTurn)
    let decodedBytes = ready.reduce((sum, { buffer }) => sum + buffer.openBytes, 0)
    this.waiting = []
    for (const state of ready) {
      if (run.idleWorkers > 0 && run.membership.mayConsume && this.mayDecode(state, decodedBytes)) {
        decodedBytes -= state.buffer.openBytes
        void this.work(state)
      } else this.waiting.push(state)
    }
  }

  /**
   * Limits memory, because decoded records take many times their encoded size. While half-handled batches of `maxBytes`
   * wait for a worker, only a small batch may be decoded: at most a quarter of `maxBytes`, divided by the number of
   * partitions.
   */
  private mayDecode({ buffer }: PartitionState, decodedBytes: number): boolean {
    const { maxBytes } = this.run.service.fetch
    return buffer.open !== null || decodedBytes <= maxBytes || buffer.bytes * this.run.partitions.size <= maxBytes / 4
  }

  private isReady(state: PartitionState): boolean {
    const { run } = this
    if (state.buffer.isEmpty || state.awaitsCommit || run.turns.has(state.name)) return false
    return run.isWanted(state) && !this.retries.isBackingOff(state)
  }

  /** Skips fetched records that the service has resolved with `resolveOffset()` after its handler returned. */
  private skipResolved(state: PartitionState): void {
    if (state.position > state.buffer.startOffset && !this.run.turns.has(state.name)) state.refetchFrom(state.position)
  }

  /** Runs the handler on the partition's next batch, then starts the auto commit. Never rejects. */
  private async work(state: PartitionState): Promise<void> {
    const { run, commits } = this
    const turn = new HandlerTurn(state, run, commits, this.seeks)
    state.lastTurn = ++this.turnsBegun
    run.turns.set(state.name, turn)
    try {
      // The next Fetch goes out before a handler can block the event loop.
      const [open] = await Promise.all([state.buffer.take(), state.buffer.mayHaveBacklog && yieldToEventLoop()])
      if (run.membership.isHeartbeatLate) await run.membership.catchUpHeartbeat()
      if (turn.mayContinue && state.position <= open.startOffset) await this.handle(turn, open)
    } catch (error) {
      // The records could not be decoded.
      state.refetchFrom(state.position)
      this.retries.failed(state, error)
    }
    run.turns.delete(state.name)
    this.seeks.update()
    if (run.service.autoCommit && (!state.buffer.open || !run.mayHandle(state) || commits.isOverdue)) {
      commits.autoCommit()
      state.awaitsCommit = true
      // In a backlog the next batch waits only until the commit is sent. That saves a round trip, and the broker stores
      // the commit even if this process then crashes.
      void commits.waitBriefly(state, state.buffer.hasBacklog ? 'sent' : 'accepted').then(() => {
        state.awaitsCommit = false
        if (!state.buffer.isEmpty) run.wake()
      })
    }
    run.membership.changed.notify()
    run.wake()
  }

  private async handle(turn: HandlerTurn, open: OpenBatch): Promise<void> {
    const { state } = turn
    const { service } = this.run
    const { startOffset } = open
    const startedAt = now()
    service.events.batchStarted(open.rest)
    try {
      // A batch of only control records or aborted ones calls no handler: the loop over its messages is empty.
      const isWhole = !service.eachMessage && open.rest.size > 0
      if (isWhole) setImmediate(() => this.decodeAhead(state))
      const handled = await (isWhole ? turn.eachBatch(open) : turn.eachMessage(open, () => this.waiting.length > 0))
      this.retries.succeeded(state)
      state.batchesEnded++
      service.events.batchEnded(handled, now() - startedAt)
    } catch (thrown) {
      // An interrupted handler may roll back its uncommitted work. If the partition stays after all, that work is
      // repeated.
      if (turn.wasInterrupted && !service.autoCommit) this.commits.rewindToCommitted(state, startOffset)
      // Fetched again, because the handler may have changed the messages.
      state.refetchFrom(state.position)
      if (turn.wasInterrupted || state.partition.phase === 'gone') return
      // A rejection with null or undefined crashes stock kafkajs with a TypeError, so it does here too.
      const error = thrown ?? new TypeError(`The handler rejected with ${thrown}`)
      service.events.handlerFailed(
        state.partition,
        service.eachMessage ? turn.callEndOffset - 1n : open.rest.firstOffset,
        error,
      )
      // Progress before an error restarts the retry count. Resolving a batch and then failing to commit its transaction
      // is no progress: those records come back only after a CRASH.
      const isDurable = service.eachMessage || (service.autoCommit && state.position < open.rest.nextOffset)
      if (state.position > startOffset && isDurable) this.retries.succeeded(state)
      this.retries.failed(state, error)
    }
  }

  /** Decodes the next batch while the `eachBatch` handler of `current` is waiting for I/O. */
  private decodeAhead(current: PartitionState): void {
    const [next = current] = this.waiting
    if (this.run.turns.has(current.name)) next.buffer.decodeAhead()
  }
}
