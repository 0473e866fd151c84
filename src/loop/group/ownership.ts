import { listOf } from '../../cluster/by-topic'
import { groupBy } from '../../support/lists'
import { now, within } from '../../support/timing'
import { AssignedRetries } from './assigned-retries'
import { callbackTimeoutOf, type PartitionsChange } from './callbacks'
import type { Group } from './group'
import type { MemberListener, PartitionConsumer } from './member-interfaces'
import type { Membership } from './membership'
import { isKept, type Partition } from './partitions'

/** How long a stopping member waits for its last commit. kafkajs' default `retry` settings give up about as soon. */
export const commitTimeoutMs = 10_000

/** The reason for the JoinGroup that a member sends after it has released partitions, so that they can move. */
export const secondRound = 'revoked partitions were released'

/**
 * Carries out the three changes of ownership that `Member` asks for:
 * - accept: call `onPartitionsAssigned`, and then let the partitions be consumed;
 * - release: commit, call `onPartitionsRevoked`, and then give the partitions up;
 * - lose: give the partitions up without a commit, and call `onPartitionsLost`.
 *
 * Each change queues its callback synchronously. So the application sees the changes in the order in which they were
 * made, and only the affected partitions wait for a callback. Two calls are queued later: a retry, and the call for a
 * partition that is assigned again while its previous `onPartitionsAssigned` is still running.
 */
export class Ownership {
  /** When the latest release began, by `now()`. */
  releasedAt = 0
  /** Resolves when the latest `onPartitionsLost`, and the callbacks queued before it, have finished. */
  private afterLoss: Promise<unknown> = Promise.resolve()
  /** The revoked partitions whose last commit has ended. The next call of `onPartitionsRevoked` gets all of them. */
  private readonly awaitingCallback: Partition[] = []
  private readonly retries: AssignedRetries

  constructor(
    private readonly membership: Membership,
    private readonly group: Pick<
      Group,
      'partitions' | 'callbacks' | 'assignedCalls' | 'subscription' | 'coordinator' | 'reporter' | 'inBackground'
    >,
    private readonly consumer: PartitionConsumer,
    private readonly listener: Pick<MemberListener, 'releasing'>,
  ) {
    this.retries = new AssignedRetries(group, consumer, partitions => this.accept(partitions))
  }

  /** Whether a revoked partition still has a running handler. */
  get isDraining(): boolean {
    return this.group.partitions.draining.some(partition => this.consumer.isBusy(partition))
  }

  /** Whether a revoked partition still waits for its commit or for `onPartitionsRevoked`. */
  get isReleasing(): boolean {
    return this.group.partitions.draining.some(({ isReleasing }) => isReleasing)
  }

  /** Whether the partition's first `onPartitionsAssigned` has yet to return or throw. */
  awaitsFirstCall(partition: Partition): boolean {
    return partition.phase === 'waiting' && !this.retries.hasFailed(partition)
  }

  /**
   * Whether the member keeps the partition for now, even if it is revoked (see `PartitionConsumer.staysUntil`). After
   * `onPartitionsAssigned` has thrown, another member may do better.
   */
  readonly mustStay = (partition: Partition): boolean =>
    (partition.phase === 'active' || this.awaitsFirstCall(partition)) && now() < this.consumer.staysUntil(partition)

  /** Calls `onPartitionsAssigned` for newly assigned partitions, and lets them be consumed once it has succeeded. */
  async accept(gained: readonly Partition[]): Promise<void> {
    const byEarlierCall = groupBy(gained, ({ name }) => this.group.assignedCalls.earlierCall(name))
    await Promise.all([...byEarlierCall].map(([earlierCall, partitions]) => this.acceptAfter(earlierCall, partitions)))
  }

  private async acceptAfter(earlierCall: Promise<void> | undefined, gained: readonly Partition[]): Promise<void> {
    if (earlierCall) await earlierCall
    const { partitions, callbacks } = this.group
    const change = this.changeOf(gained)
    // A partition that has been taken away again by the time of the call is left out of the call.
    let announced: readonly Partition[] = []
    const announce = () => {
      announced = gained.filter(isKept)
      for (const partition of announced) partition.isAnnounced = true
      return { ...change, partitions: listOf(announced) }
    }
    // `onPartitionsLost` may discard everything that the application has buffered. So no record is handled until that
    // callback has finished, even if the application has no `onPartitionsAssigned` that would queue behind it.
    try {
      await Promise.all([callbacks.assigned(this.callbackMs, announce), this.afterLoss])
      // Skip a partition for which `onPartitionsRevoked` was called during a slow `onPartitionsAssigned`. The
      // application may have cancelled the work for that partition, so the success does not apply to it.
      for (const partition of announced) if (partition.isAnnounced) partitions.activate(partition)
      if (announced.length > 0) this.retries.succeeded()
    } catch (error) {
      this.retries.failed(gained, error)
    }
    this.changed()
  }

  revokeOwed(): void {
    this.group.partitions.revokeOwed()
    this.changed()
  }

  /** Starts to release the revoked partitions without a running handler. Co-partitioned ones wait for each other. */
  releaseIdle(): void {
    const { partitions, subscription } = this.group
    const draining = partitions.draining.filter(({ isReleasing }) => !isReleasing)
    if (draining.length === 0) return
    const { unitOf } = subscription
    const busy = new Set(draining.filter(partition => this.consumer.isBusy(partition)).map(unitOf))
    const idle = draining.filter(partition => !busy.has(unitOf(partition)))
    if (idle.length === 0) return
    this.group.inBackground(() =>
      this.release(idle).catch(error => {
        // The error crashes the consumer, and the crash waits until the member holds no partition. So drop them all.
        this.lose()
        throw error
      }),
    )
  }

  /** Commits, calls `onPartitionsRevoked`, gives the partitions up, and asks for the round in which they can move. */
  private async release(revoked: readonly Partition[]): Promise<void> {
    this.releasedAt = now()
    for (const partition of revoked) partition.isReleasing = true
    const committed = this.listener.releasing().then(() => this.commit(revoked))
    // Let an `onPartitionsRevoked` that is earlier in the queue include these partitions too. But not a partition that
    // was never active: its `onPartitionsAssigned` may still be in the queue, and has to come first.
    const isDue = committed.then(() => {
      for (const each of revoked) if (each.wasActivated) this.awaitingCallback.push(each)
    })
    // The membership can be lost at each step. `lose` has then taken over the partitions.
    const stillHeld = () => revoked.filter(({ phase }) => phase !== 'gone')
    // An error of `isDue` is thrown when the callback is next in the queue. Until then it must not count as unhandled.
    isDue.catch(() => {})
    await this.group.callbacks.partitions('onPartitionsRevoked', this.callbackMs, async () => {
      await isDue
      return this.endOf([...new Set([...revoked, ...this.awaitingCallback.splice(0)])])
    })
    // Commit again, because `onPartitionsRevoked` may have started a commit without awaiting it.
    if (await committed) await this.commit(stillHeld())
    const released = stillHeld()
    if (released.length === 0) return
    this.giveUp(released)
    this.membership.rejoin(secondRound)
  }

  /** Waits for the partitions' last commits. Returns false if the member is stopping, and has waited long enough. */
  private async commit(partitions: readonly Partition[]): Promise<boolean> {
    const { membership } = this
    let hasEnded = false
    const ended = this.consumer.flush(partitions).finally(() => {
      hasEnded = true
      membership.changed.notify()
    })
    this.group.inBackground(() => ended)
    while (!hasEnded && membership.state !== 'leaving') await membership.changed.wait()
    if (!hasEnded) await within(ended, commitTimeoutMs)
    if (!hasEnded)
      this.group.reporter.warn(
        'commit-failed',
        { timeoutMs: commitTimeoutMs },
        'The last commit was not accepted in time; its records may be handled again',
      )
    return hasEnded
  }

  /**
   * Drops all partitions, and commits nothing, because other members may already own them. `onPartitionsLost` waits for
   * their running handlers, which could otherwise add a record to a buffer that the callback has just discarded.
   */
  lose(): void {
    const { partitions, callbacks } = this.group
    const { held } = partitions
    const change = this.endOf(held)
    this.giveUp(held)
    const isIdle = () => !held.some(partition => this.consumer.isBusy(partition))
    const deadline = now() + this.callbackMs
    this.group.inBackground(() =>
      callbacks.partitions('onPartitionsLost', this.callbackMs, async () => {
        if (change.partitions.length > 0) await this.membership.changed.until(isIdle, deadline)
        return change
      }),
    )
    this.afterLoss = callbacks.finished()
  }

  private giveUp(partitions: readonly Partition[]): void {
    this.group.partitions.giveUp(partitions)
    this.changed()
  }

  private changed(): void {
    this.consumer.phasesChanged()
    this.membership.changed.notify()
  }

  /**
   * Builds the event for `onPartitionsRevoked` or `onPartitionsLost`. Each partition that was announced to the
   * application appears in exactly one such event.
   */
  private endOf(partitions: readonly Partition[]): PartitionsChange {
    const announced = partitions.filter(({ isAnnounced }) => isAnnounced)
    for (const partition of announced) partition.isAnnounced = false
    return this.changeOf(announced)
  }

  private changeOf(partitions: readonly Partition[]): PartitionsChange {
    const generation = partitions.reduce((latest, each) => Math.max(latest, each.generation), -1)
    return { memberId: this.group.coordinator.memberId, generation, partitions: listOf(partitions) }
  }

  private get callbackMs(): number {
    return callbackTimeoutOf(this.membership.config)
  }
}
