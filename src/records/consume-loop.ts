import { AsyncResource } from 'node:async_hooks'
import { describeError } from '../errors'
import type { Membership, PartitionConsumer } from '../group/membership'
import type { Partition } from '../group/partitions'
import { now, within } from '../timing'
import { Commits } from './commits'
import { Fetcher } from './fetcher'
import { Positions } from './positions'
import { Retries } from './retries'
import { Seeks } from './seeks'
import type { Service } from './service'
import { PartitionState, RunState, type Turn } from './state'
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
 * Whatever happens calls `wake()`, and `update()` lets each stage start what it can.
 * In this folder "the service" is the user's application: its handlers and options.
 */
export class ConsumeLoop implements PartitionConsumer {
  readonly commits: Commits
  readonly seeks: Seeks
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
    this.workers = new Workers(this.run, this.commits, this.seeks, this.retries)
  }

  /**
   * Fixes where "the end of the log" is before `run()` resolves, so that a record produced after that is not skipped. It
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
    this.commits.autoCommitFinished()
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

  /**
   * Whether the member has to leave its group, because a handler has made no progress for `maxPollIntervalMs`. After
   * `stop()` the session timeout is a limit too, because the handler itself may be awaiting `stop()`.
   */
  isStuck(): boolean {
    const { options, config } = this.run.membership
    if (Math.min(this.longestSilenceMs, now() - this.run.stoppedAt) > config.sessionTimeout) return true
    // A long job looks like a hang, and would be repeated for ever. So the default spares the jobs that stock kafkajs survives.
    return this.longestSilenceMs > options.maxPollIntervalMs && (options.isMaxPollIntervalSet || this.wouldEvictStock())
  }

  /**
   * Whether stock kafkajs would have lost its membership over the running handlers. It cannot rejoin while a handler runs,
   * and it sends heartbeats only as long as the fetcher of some broker does not wait for a handler.
   */
  private wouldEvictStock(): boolean {
    const { turns, membership, service } = this.run
    const silent = [...turns.values()].filter(turn => silenceOf(turn) > membership.config.sessionTimeout)
    if (silent.some(({ state, progressAt }) => state.partition.phase !== 'active' || progressAt < membership.syncedAt))
      return true
    const waitingForWorker = silent.length === service.concurrency ? this.withRecords : []
    return this.coversAllBrokers([...silent.map(({ state }) => state), ...waitingForWorker])
  }

  isFailing(): boolean {
    return this.retries.isFailing
  }

  /**
   * Whether stock kafkajs would have stopped emitting HEARTBEAT, which liveness probes listen to. It does so when no
   * handler has made progress for `ms` and records of every broker wait; the fetcher of an idle broker would still send
   * heartbeats. While a worker is idle, a handler has to be silent for a whole session.
   */
  hangsFor(ms: number): boolean {
    const { run } = this
    const silences = [...run.turns.values()].map(silenceOf)
    if (silences.length === 0 || Math.min(...silences, now() - run.handledAt) <= ms) return false
    if (!this.coversAllBrokers(this.withRecords)) return false
    return run.idleWorkers === 0 || this.longestSilenceMs > run.membership.config.sessionTimeout
  }

  private get withRecords(): PartitionState[] {
    return [...this.run.partitions.values()].filter(({ buffer }) => !buffer.isEmpty)
  }

  private coversAllBrokers(states: readonly PartitionState[]): boolean {
    const { brokers } = this.run.membership.group.cluster
    return new Set(states.map(state => this.fetcher.brokerOf(state))).size >= brokers.size
  }

  /** The longest time for which a running handler has made no progress; 0 if none runs. */
  get longestSilenceMs(): number {
    return Math.max(0, ...[...this.run.turns.values()].map(silenceOf))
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
    const error = (!state.buffer.isEmpty || state.buffer.mayHaveBacklog) && this.retries.errorOf(state)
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
    if (!this.run.membership.mayConsume) return 'the coordinator does not respond'
    if (partition.phase === 'waiting') return 'onPartitionsAssigned has not returned'
    if (partition.phase === 'draining') return 'its hand-over waits for other handlers, a commit or onPartitionsRevoked'
    if (lookup === 'committed') return `its committed offset cannot be read${cause}`
    if (buffer.isEmpty && broker === undefined) return 'it has no leader'
    if (buffer.isEmpty && (cause || lookup)) return `it cannot be fetched from broker ${broker}${cause}`
    const hasRecords = !buffer.isEmpty || buffer.hasBacklog
    return hasRecords ? 'it waits for the handlers of other partitions (see partitionsConsumedConcurrently)' : null
  }
}

/** The time since a handler's last progress, in ms. One that waits for its commit is not to blame. */
const silenceOf = ({ progressAt, pendingCommits }: Turn): number => (pendingCommits > 0 ? 0 : now() - progressAt)
