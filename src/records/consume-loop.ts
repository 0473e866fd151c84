import { AsyncResource } from 'node:async_hooks'
import { describeError } from '../errors'
import type { Membership, PartitionConsumer } from '../group/membership'
import type { Partition } from '../group/partitions'
import { within } from '../timing'
import { Commits } from './commits'
import { Fetcher } from './fetcher'
import { Positions } from './positions'
import { Progress } from './progress'
import { Retries } from './retries'
import { Seeks } from './seeks'
import type { Service } from './service'
import { PartitionState, RunState } from './state'
import { Workers } from './workers'

/** The longest that `run()` waits for the start offsets. Lookups that take longer or fail go on in the background. */
const startOffsetsMs = 1000

/** Why a partition is not being read. */
export interface Obstacle {
  /** A phrase for the log and for `status()`. */
  readonly reason: string
  /** Changes whenever the partition makes progress. */
  readonly progress: unknown
}

/**
 * The consume loop of one `run()`: positions → fetcher → a fetch buffer for each partition → workers → handler → commits.
 * Every event calls `wake()`, and `update()` lets each stage start what it can.
 * In this folder "the service" is the user's application: its handlers and options.
 */
export class ConsumeLoop implements PartitionConsumer {
  readonly commits: Commits
  readonly seeks: Seeks
  readonly progress: Progress
  private readonly run: RunState
  private readonly retries: Retries
  private readonly positions: Positions
  private readonly fetcher: Fetcher
  private readonly workers: Workers

  constructor(service: Service, membership: Membership, crash: (error: unknown) => void) {
    // Handlers run in the async context of `run()`, not in that of the HTTP request that happened to call `resume()`.
    this.run = new RunState(
      service,
      membership,
      AsyncResource.bind(() => this.update()),
      crash,
    )
    this.retries = new Retries(this.run)
    this.commits = new Commits(this.run)
    this.seeks = new Seeks(this.run, this.commits)
    this.positions = new Positions(this.run, this.commits, this.retries)
    this.fetcher = new Fetcher(this.run, this.retries)
    this.progress = new Progress(this.run, this.fetcher)
    this.workers = new Workers(this.run, this.commits, this.seeks, this.retries)
  }

  /**
   * Looks up the end of the log before `run()` resolves, so that a record produced after that is not skipped. It
   * takes two passes: one for the committed offsets, and one for the log ends of partitions without any.
   */
  async findStartOffsets(): Promise<void> {
    const { positions, run } = this
    if ([...run.partitions.values()].every(({ topic }) => run.service.fromBeginning(topic))) return
    await within(
      positions.update().then(() => positions.update()),
      startOffsetsMs,
    )
  }

  start(): void {
    this.run.isRunning = true
    this.wake()
  }

  /** Resolves when the running handlers have returned. */
  async stop(): Promise<void> {
    this.run.stop()
    this.fetcher.close()
    this.commits.autoCommitIdlePartitions()
    while (this.run.turns.size > 0) await this.run.membership.changed.wait()
  }

  wake(): void {
    this.run.wake()
  }

  private update(): void {
    this.run.membership.group.cluster.refreshIfOld()
    this.seeks.update()
    void this.positions.update()
    this.workers.update()
    this.fetcher.update()
  }

  /** Called after each round of a rebalance, with the partitions that this member has gained in it. */
  assigned(partitions: readonly Partition[]): void {
    const { service, membership } = this.run
    for (const partition of partitions) {
      // An offset that a transaction sent during an earlier ownership says nothing about this one.
      service.takeTransactionOffset(partition)
      this.run.partitions.set(partition.name, new PartitionState(partition, service))
    }
    this.commits.roundEnded()
    this.retries.forgiveAll()
    for (const event of ['commit-dropped', 'commit-failed']) membership.group.reporter.forget(event)
  }

  phasesChanged(): void {
    for (const [name, state] of this.run.partitions) {
      if (state.partition.phase !== 'gone') continue
      this.run.partitions.delete(name)
      this.seeks.drop(state)
      this.commits.drop(state)
    }
    this.wake()
  }

  isBusy({ name }: Partition): boolean {
    return this.run.turns.has(name)
  }

  flush(partitions: readonly Partition[]): Promise<void> {
    return this.commits.flush(partitions.flatMap(({ name }) => this.run.partitions.get(name) ?? []))
  }

  isStuck(): boolean {
    return this.progress.isStuck()
  }

  isFailing(): boolean {
    return this.retries.isFailing
  }

  /**
   * Whether the service can count on stock kafkajs to deliver its uncommitted records again after a rebalance. Without a
   * committed offset that needs `fromBeginning`. And a service that seeks but never commits stores its offsets elsewhere.
   */
  get mayRelyOnRedelivery(): boolean {
    const { partitions, service } = this.run
    return [...partitions.values()].some(
      ({ committed, lookup, topic }) =>
        committed >= 0n || lookup === 'committed' || (service.fromBeginning(topic) && !this.seeks.wereUsed),
    )
  }

  /** When a handler last finished a record; 0 if none has. */
  get handledAt(): number {
    return this.run.handledAt
  }

  /** Why a partition is not being read. Null if it is paused, or has no records as far as is known. */
  obstacleOf({ name }: Partition): Obstacle | null {
    const state = this.run.partitions.get(name)
    const turn = this.run.turns.get(name)
    if (!state) return null
    // After a seek past the bad record there may be nothing left to fail on.
    const error = state.buffer.mayHaveRecords && this.retries.errorOf(state)
    if (turn?.pendingCommits) return { reason: 'its handler waits for a commit', progress: turn.progressAt }
    if (turn && !error) return { reason: 'its handler makes no progress', progress: turn.progressAt }
    if (this.run.service.isPaused(state.partition)) return null
    const reason = error ? `its handler fails: ${describeError(error)}` : this.whyNotRead(state)
    return reason === null ? null : { reason, progress: state.position }
  }

  private whyNotRead(state: PartitionState): string | null {
    const { partition, backoff, buffer, lookup } = state
    const cause = backoff.error ? `: ${describeError(backoff.error)}` : ''
    const broker = this.fetcher.brokerOf(state)
    if (!this.run.membership.hasSession) return 'the coordinator does not respond'
    if (!this.run.membership.mayConsume) return 'no broker responds'
    if (partition.phase === 'waiting') return 'onPartitionsAssigned has not returned'
    if (partition.phase === 'draining') return 'its hand-over waits for other handlers, a commit or onPartitionsRevoked'
    if (lookup === 'committed') return `its committed offset cannot be read${cause}`
    if (buffer.isEmpty && broker === undefined) return 'it has no leader'
    if (buffer.isEmpty && (cause || lookup)) return `it cannot be fetched from broker ${broker}${cause}`
    const hasRecords = !buffer.isEmpty || buffer.hasBacklog
    return hasRecords ? 'it waits for the handlers of other partitions (see partitionsConsumedConcurrently)' : null
  }
}
