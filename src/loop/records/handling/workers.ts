import { now, timers, yieldToEventLoop } from '../../../support/timing'
import type { Commits } from '../commits/commits'
import type { OpenBatch } from '../fetching/open-batch'
import type { PartitionState } from '../partition-state'
import type { Rewinds } from '../positions/rewinds'
import type { Seeks } from '../positions/seeks'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import { Admission } from './admission'
import { HandlerTurn } from './handlers'
import { WaitingPartitions } from './waiting'

/**
 * Calls the handlers for partitions that have buffered records. At most `partitionsConsumedConcurrently` handlers run
 * at once, and each of these slots is called a worker. A partition has one worker at most. `WaitingPartitions` decides
 * which partition a free worker takes.
 */
export class Workers {
  private readonly waiting: WaitingPartitions
  private readonly admission: Admission
  /** How many batches all workers have handled since their last auto commit. A part of a batch counts as a fraction. */
  private batchesSinceCommit = 0
  /** The partition whose next batch was last decoded ahead. */
  private ahead: PartitionState | undefined

  constructor(
    private readonly run: RunState,
    private readonly commits: Commits,
    private readonly seeks: Seeks,
    private readonly retries: Retries,
    private readonly rewinds: Pick<Rewinds, 'interrupted'>,
  ) {
    this.waiting = new WaitingPartitions(run.service.fetch.maxBytes, Boolean(run.service.eachMessage))
    this.admission = new Admission(run, commits.limits, seeks, retries)
  }

  /** Queues the partitions that have become ready, and gives work to the free workers. Returns the partitions taken. */
  update(changed: readonly PartitionState[]): PartitionState[] {
    const { run, waiting, admission } = this
    for (const state of changed) {
      // A service may call `resolveOffset()` after its handler has returned, and so move the position past buffered
      // records. Those records must not be delivered, so the buffer is discarded and fetching resumes at the position.
      if (state.cursor.isPast(state.buffer.startOffset) && !run.turns.has(state.name)) state.cursor.bufferOutdated()
      if (admission.mayBeginTurn(state)) waiting.set(state, run.partitions.size, this.retries.rankOf(state))
      else waiting.delete(state)
    }
    const started: PartitionState[] = []
    while (run.idleWorkers > 0 && !waiting.isEmpty && admission.mayWork()) {
      const state = waiting.next!
      const turnEnded = waiting.take(state)
      // The partition may have been paused or revoked while it waited.
      if (!admission.mayBeginTurn(state)) continue
      started.push(state)
      run.inBackground(() => this.work(state, turnEnded))
    }
    // Records that were handled in mid-batch wait for the commit of a later turn. If a worker stays idle, as after a
    // `pause()` between two turns, that turn may not come for a long time.
    // A worker that only waits at the threshold goes on with the next response.
    const isIdle = run.idleWorkers > 0 && (waiting.isEmpty || !this.commits.limits.areReached)
    if (run.service.autoCommit && isIdle && this.batchesSinceCommit > 0) this.autoCommit()
    // After a jump of the wall clock, the session may only seem to have expired (`Membership.hasLease`). Send a
    // heartbeat now to find out, so that the waiting partitions can go on.
    if (run.idleWorkers > 0 && !waiting.isEmpty && run.membership.isHeartbeatLate)
      run.inBackground(() => run.membership.catchUpHeartbeat())
    return started
  }

  drop(state: PartitionState): void {
    this.waiting.delete(state)
    if (this.ahead === state) this.ahead = undefined
  }

  /** Runs the handler on the partition's next batch, then starts the auto commit. */
  private async work(state: PartitionState, turnEnded: () => void): Promise<void> {
    const { run, commits } = this
    const turn = new HandlerTurn(state, run, commits, this.seeks, this.admission)
    state.turnBegan()
    run.turns.set(state.name, turn)
    try {
      // With a backlog, let the event loop send the next Fetch first. A CPU-bound handler would otherwise delay it.
      const taken = state.buffer.take()
      const open = state.buffer.mayHaveBacklog ? (await Promise.all([taken, yieldToEventLoop()]))[0] : await taken
      if (run.membership.isHeartbeatLate) await run.membership.catchUpHeartbeat()
      if (turn.mayContinue() && !state.cursor.isPast(open.startOffset)) await this.handle(turn, open)
    } catch (error) {
      // `handle()` catches the handler's errors, so this one is from decoding. The records are refetched for a retry.
      state.cursor.bufferOutdated()
      this.retries.failed(state, error)
    } finally {
      turnEnded()
      run.turns.delete(state.name)
      run.turnsMs += now() - turn.startedAt
      run.membership.changed.notify()
    }
    this.seeks.update(state)
    if (run.service.autoCommit && this.isCommitDueOrWake(state)) {
      // The partition's next batch normally waits until the coordinator accepts the commit. With a backlog it waits
      // only until the request is sent, unless the service's threshold or interval is reached. That saves a round trip,
      // and a sent commit is stored despite a crash.
      const until = state.buffer.hasBacklog && !commits.isDueAfterRecount() ? 'sent' : 'accepted'
      this.autoCommit()
      state.awaitsCommit = true
      commits.queue.waits.add(state, until, () => {
        state.awaitsCommit = false
        if (!state.buffer.isEmpty) run.wake(state)
      })
    }
    // If the partition was lost and assigned again meanwhile, wake its new state, which has waited for this handler.
    run.wake(run.partitions.get(state.name) ?? state)
  }

  /**
   * Whether an auto commit is due now that a worker has finished with the partition. It always is, unless the worker
   * has stopped in mid-batch and the batch will be continued. In that case the member commits as often as kafkajs does:
   * once the handled parts of all partitions' batches add up to a whole batch. With fewer commits, a kill would repeat
   * more records. With more commits, a kill would lose more of the records that a handler has only buffered.
   */
  private isCommitDueOrWake(state: PartitionState): boolean {
    const { run } = this
    const isContinued = state.buffer.open && run.isWantedOrWake(state) && run.membership.mayConsume
    return !isContinued || this.batchesSinceCommit >= 1
  }

  private autoCommit(): void {
    this.batchesSinceCommit = 0
    this.commits.autoCommit()
  }

  private async handle(turn: HandlerTurn, open: OpenBatch): Promise<void> {
    const { state } = turn
    const { service } = this.run
    const { startOffset } = open
    const first = (open.whole?.messages[0] ?? open.next)?.offset ?? startOffset
    const startedAt = now()
    service.events.batchStarted(open.rest)
    try {
      // kafkajs does not call `eachBatch` for a batch that has only control or aborted records. So such a batch goes to
      // `turn.eachMessage()`, which finds no message and only moves the position past the batch.
      const callsEachBatch = !service.eachMessage && open.rest.size > 0
      if (callsEachBatch) timers.setImmediate(() => this.run.inBackground(() => this.decodeAhead(state)))
      const handled = await (callsEachBatch
        ? turn.eachBatch(open)
        : turn.eachMessage(open, () => !this.waiting.isEmpty))
      if (turn.wasInterrupted) this.rewinds.interrupted(state, startOffset, 'returned')
      this.retries.passed(state, callsEachBatch ? 1 : handled.size)
      if (handled.size > 0) this.batchesSinceCommit += handled.size / open.size
      state.batchesEnded++
      const ms = now() - startedAt
      const reached = state.resolvesInPart ? (state.cursor.position ?? startOffset) : handled.nextOffset
      state.meter.handled(Number(reached - startOffset), ms)
      service.events.batchEnded(handled, ms)
    } catch (thrown) {
      if (turn.wasInterrupted) this.rewinds.interrupted(state, startOffset, 'threw')
      // The retry gets freshly fetched records, because the failed handler may have modified the message objects.
      state.cursor.bufferOutdated()
      if (turn.wasInterrupted || state.partition.phase === 'gone') return
      // If a handler rejects with null or undefined, kafkajs crashes with a TypeError. So a TypeError is used here too.
      const error = thrown ?? new TypeError(`The handler rejected with ${thrown}`)
      const offset = (service.eachMessage && state.committed.lastDelivered) ?? open.rest.firstOffset
      service.events.handlerFailed(state.partition, offset, error)
      // Reset the retry count if the handler made progress before it threw. For `eachBatch`, progress counts only with
      // `autoCommit` and a failure in mid-batch. In the other cases, the handler may have resolved records and then
      // failed to commit its transaction. Only a crash and restart of the consumer delivers those records again, so the
      // retries must be able to run out.
      const position = state.cursor.knownPosition
      const countsAsProgress = service.eachMessage || (service.autoCommit && position < open.rest.nextOffset)
      if (position > startOffset && countsAsProgress) this.retries.passed(state, Number(position - BigInt(first)))
      this.retries.failed(state, error)
    }
  }

  /**
   * Decodes the batch to be handled next, to use the CPU while the `eachBatch` handler of `current` waits for I/O. All
   * workers share one such batch, because it takes many times the memory that `maxBytes` counts.
   */
  private decodeAhead(current: PartitionState): void {
    if (this.run.turns.get(current.name)?.state !== current || this.ahead?.buffer.hasDecodedAhead) return
    const next = this.waiting.next ?? current
    if (next.partition.phase === 'gone') return
    this.ahead = next
    next.buffer.decodeAhead()
  }
}
