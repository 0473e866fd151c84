import { keyOf } from '../../../cluster/cluster'
import { groupBy } from '../../../support/lists'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import { BrokerFetcher } from './broker-fetcher'

/**
 * Limits the CPU time of `Fetcher.update()`, which looks at all active partitions (see `BrokerFetcher`). An update is
 * due when the credit has reached their number:
 * - After each update, the credit starts at `free`. So a member with few partitions updates after every change.
 * - Each change of a partition, such as a handled batch, adds `perChange`.
 * - Each `bytesPerPartition` bytes of the partition's current batch add one more, because decoding that many bytes
 *   takes dozens of times as long as looking at one partition.
 */
const credit = { free: 16, perChange: 2, bytesPerPartition: 4000 }

/** Fetches records into the partitions' buffers while the handlers run. Keeps one `BrokerFetcher` for each broker. */
export class Fetcher {
  private readonly brokers = new Map<number, BrokerFetcher>()
  /** The credit that has built up since the last `update()`; see the constant `credit`. */
  private credit = 0
  private hasStarvedPartition = false
  /** True if a partition has to be fetched from another broker than at the last `update()`. */
  private hasMovedPartition = false

  constructor(
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {}

  /**
   * Whether `update()` is due: a Fetch has ended, a partition has moved, enough credit has built up, or a worker is idle
   * while a partition needs a Fetch.
   */
  get isUpdateDue(): boolean {
    let active = 0
    for (const fetcher of this.brokers.values()) {
      if (fetcher.hasNews) return true
      active += fetcher.active.length
    }
    return this.hasMovedPartition || this.credit >= active || (this.hasStarvedPartition && this.run.idleWorkers > 0)
  }

  noteChanges(changed: readonly PartitionState[]): void {
    const { run, brokers } = this
    for (const state of changed) {
      this.credit += credit.perChange + state.buffer.openBytes / credit.bytesPerPartition
      const fetcher = brokers.get(run.brokerOf(state) ?? -1)
      if (!fetcher || state.partition.phase === 'gone') continue
      if (!fetcher.noteChange(state)) this.hasMovedPartition = true
      this.hasStarvedPartition ||= fetcher.isStarvedOrWake(state)
    }
  }

  /** @param isAll whether any partition or broker may have changed, and not only those of `noteChanges()` */
  update(isAll = true): void {
    const byBroker = isAll || this.hasMovedPartition ? this.regroup() : undefined
    this.credit = credit.free
    this.hasStarvedPartition = this.hasMovedPartition = false
    for (const fetcher of this.brokers.values()) {
      fetcher.update(byBroker && (byBroker.get(fetcher.address.nodeId) ?? []))
      this.hasStarvedPartition ||= fetcher.hasStarvedOrWake()
    }
  }

  /** Keeps one fetcher for each of the cluster's brokers, and returns each broker's partitions. */
  private regroup(): Map<number | undefined, PartitionState[]> {
    const { run, brokers } = this
    const { cluster } = run
    for (const [nodeId, fetcher] of brokers) {
      const address = cluster.brokers.get(nodeId)
      if (address && keyOf(address) === keyOf(fetcher.address)) continue
      fetcher.close()
      brokers.delete(nodeId)
    }
    for (const [nodeId, address] of cluster.brokers)
      if (!brokers.has(nodeId)) brokers.set(nodeId, new BrokerFetcher(address, run, this.retries))
    const byBroker = groupBy(run.partitions.values(), state => run.brokerOf(state))
    if (byBroker.has(undefined)) void cluster.refresh(byBroker.get(undefined))
    return byBroker
  }

  /** Closes the fetch sessions and connections, without waiting for the responses to Fetch requests in flight. */
  async stop(): Promise<void> {
    await Promise.all([...this.brokers.values()].map(fetcher => fetcher.stop()))
  }
}
