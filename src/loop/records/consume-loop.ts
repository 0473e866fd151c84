import { AsyncResource } from 'node:async_hooks'
import { now } from '../../support/timing'
import type { Group } from '../group/group'
import type { PartitionConsumer } from '../group/member-interfaces'
import type { Membership } from '../group/membership'
import type { Partition } from '../group/partitions'
import { OwnTransactions } from '../transactions/own-transactions'
import { Commits } from './commits/commits'
import { Fetcher } from './fetching/fetcher'
import { Hangs } from './handling/hangs'
import { Obstacles } from './handling/obstacles'
import { Workers } from './handling/workers'
import { Lags } from './lags'
import { makeLastCommits } from './last-commits'
import { PartitionState } from './partition-state'
import { OffsetLookups } from './positions/offset-lookups'
import { PositionValidation } from './positions/position-validation'
import { Rewinds } from './positions/rewinds'
import { Seeks } from './positions/seeks'
import { Starts } from './positions/starts'
import { Retries } from './retries'
import type { Service } from './service'
import { RunState } from './state'

/** The longest `consumer.run()` waits for the partitions' start offsets. Slower lookups go on in the background. */
export const startOffsetsMs = 1000

/**
 * The consume loop of one `consumer.run()`. It has four stages:
 * 1. `lookups` finds the offset at which to start reading;
 * 2. `fetcher` fetches records into a buffer for each partition;
 * 3. `workers` calls the handler;
 * 4. `commits` commits the offsets of the handled records.
 *
 * Any event that may create work, such as a response or a timer, calls `RunState.wake()`. That schedules a *pass*: one
 * call of `update()`, in which the stages start the work that is due for the partitions concerned.
 * docs/maintainers/architecture.md follows a record through the files of this folder.
 */
export class ConsumeLoop implements PartitionConsumer {
  readonly commits: Commits
  readonly starts: Starts
  readonly seeks: Seeks
  readonly rewinds: Rewinds
  readonly hangs: Hangs
  readonly obstacles: Obstacles
  readonly lags: Lags
  readonly run: RunState
  /** After `stop()`, resolves when the fetch connections are closed. Leaving the group need not wait for that. */
  fetcherStopped: Promise<void> | undefined
  private readonly retries: Retries
  private readonly lookups: OffsetLookups
  private readonly fetcher: Fetcher
  private readonly workers: Workers

  constructor(service: Service, membership: Membership, group: Group, crash: (error: unknown) => void) {
    // `update()` starts the handlers, so it is bound to `consumer.run()`'s async context. Otherwise a handler would
    // inherit the AsyncLocalStorage values of whatever woke the loop, such as an HTTP request that called `resume()`.
    const update = AsyncResource.bind(this.update)
    const { cluster, coordinator, reporter, habits, unrepeatable, inBackground } = group
    this.run = new RunState(
      service,
      membership,
      cluster,
      coordinator,
      reporter,
      habits,
      unrepeatable,
      inBackground,
      update,
      crash,
    )
    this.retries = new Retries(this.run)
    this.commits = new Commits(this.run)
    this.starts = new Starts(this.run, this.commits)
    this.seeks = new Seeks(this.run, this.commits, this.starts, group.assignedCalls, group.callbacks)
    this.rewinds = new Rewinds(this.run, this.commits, this.seeks)
    const validation = new PositionValidation(this.run, this.commits, this.retries)
    const ownTransactions = new OwnTransactions(group.givenUp)
    this.lookups = new OffsetLookups(this.run, this.retries, this.starts, this.rewinds, validation, ownTransactions)
    this.fetcher = new Fetcher(this.run, this.retries)
    this.hangs = new Hangs(this.run, group.assignedCalls)
    this.obstacles = new Obstacles(this.run, this.retries, this.commits.limits)
    this.lags = new Lags(this.run, this.obstacles)
    this.workers = new Workers(this.run, this.commits, this.seeks, this.retries, this.rewinds)
  }

  /**
   * With `fromBeginning: false`, a partition without a committed offset starts at the end of its log. This method waits
   * for that offset before `run()` resolves, so that a record produced right after `run()` is not skipped.
   */
  async awaitStartOffsets(): Promise<void> {
    const { run } = this
    const areKnown = () => run.isStopped || ![...run.partitions.values()].some(state => this.starts.needsLogEnd(state))
    await run.membership.changed.until(areKnown, now() + startOffsetsMs)
  }

  start(): void {
    this.run.isRunning = true
    this.run.wake()
    this.run.membership.changed.notify()
  }

  /** Stops fetching and calling handlers. Resolves when the handlers that are still running have returned. */
  async stop(): Promise<void> {
    this.run.stop()
    // The error that crashed the consumer may be thrown again by these two steps. They run through `inBackground`,
    // which catches errors, so that the member still leaves its group.
    this.fetcherStopped = new Promise(resolve => this.run.inBackground(() => this.fetcher.stop().finally(resolve)))
    this.run.inBackground(() => this.commits.autoCommitIdlePartitions())
    await this.run.handlersReturned()
  }

  private readonly update = (changed: readonly PartitionState[], isAll: boolean): void => {
    // Before `start()`, only the offsets are looked up.
    if (!this.run.isRunning) {
      this.run.inBackground(async () => {
        await this.lookups.update(changed)
        this.run.membership.changed.notify()
      })
      return
    }
    if (isAll) this.run.cluster.refreshIfOld()
    if (isAll) this.run.inBackground(() => this.lookups.groupCommits.recheck())
    for (const state of changed) {
      this.retries.update(state)
      this.seeks.update(state)
    }
    this.starts.update(changed)
    this.run.inBackground(() => this.lookups.update(changed))
    const started = this.workers.update(changed)
    if (!isAll) this.fetcher.noteChanges(changed)
    if (!isAll) this.fetcher.noteChanges(started)
    if (isAll || this.fetcher.isUpdateDue) this.fetcher.update(isAll)
  }

  /** Called after each JoinGroup/SyncGroup round, with the partitions that this member has gained in it. */
  assigned(partitions: readonly Partition[]): void {
    const { service, reporter } = this.run
    for (const partition of partitions) {
      // A transactional producer's `sendOffsets()` may have left an offset from the last time that this member owned
      // the partition. Discard it, because other members may have committed since then.
      service.takeTransactionOffset(partition)
      const state = new PartitionState(partition, service)
      this.run.partitions.set(partition.name, state)
      this.starts.assigned(state)
    }
    this.lookups.ownTransactions.roundEnded(this.run.partitions, this.run.membership.lastRound!)
    this.commits.roundEnded()
    this.seeks.roundEnded(partitions)
    this.retries.forgiveAll()
    for (const event of ['commit-dropped', 'commit-failed', 'seek-ignored']) reporter.forget(event)
    this.run.wake()
  }

  async backOff(partition: Partition, error: unknown): Promise<void> {
    const { run } = this
    // The first `onPartitionsAssigned` call of a run ends before the loop starts, and `Retries` ignores errors until
    // then.
    await run.membership.changed.until(() => run.isRunning || partition.phase === 'gone')
    if (partition.phase !== 'gone') await this.retries.callbackFailed(run.partitions.get(partition.name)!, error)
  }

  phasesChanged(): void {
    for (const [name, state] of this.run.partitions) {
      if (state.partition.phase !== 'gone') continue
      this.run.partitions.delete(name)
      // Free the buffer now. The service may still hold a handler's payload, whose functions keep `state` in memory.
      state.cursor.abandoned()
      this.lookups.ownTransactions.drop(state, this.run.membership.lastRound!)
      this.seeks.drop(state)
      this.commits.drop(state)
      this.retries.endStreak(state)
      this.workers.drop(state)
      this.lags.partitionLeft()
    }
    this.run.wake()
  }

  isBusy({ name }: Partition): boolean {
    return this.run.turns.has(name)
  }

  staysUntil({ name }: Partition): number {
    const state = this.run.partitions.get(name)
    return state ? this.starts.staysUntil(state) : 0
  }

  flush(partitions: readonly Partition[]): Promise<void> {
    const states = partitions.flatMap(({ name }) => this.run.partitions.get(name) ?? [])
    return makeLastCommits(states, this)
  }

  loads(): ReturnType<PartitionConsumer['loads']> {
    return this.lags.load
  }

  keepsFailing(): boolean {
    return this.retries.keepsFailing
  }

  isStuck(): boolean {
    return this.hangs.isStuck()
  }
}
