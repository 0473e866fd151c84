import { keyOf } from '../../../cluster/cluster'
import { groupBy } from '../../../support/lists'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import { BrokerFetcher } from './broker-fetcher'

/**
 * Limits the CPU time of `Fetcher.update()`, which looks at all partitions. An update is due when the credit has
 * reached the number of partitions:
 * - After each update, the credit starts at `free`. So a member with few partitions updates after every change.
 * - Each change of a partition, such as a handled batch, adds `perChange`.
 * - Each `bytesPerPartition` bytes of the partition's current batch add one more, because decoding that many bytes
 *   takes about as long as looking at one partition.
 */
const credit = { free: 16, perChange: 2, bytesPerPartition: 100 }

/** Fetches records into the partitions' buffers while the handlers run. Keeps one `BrokerFetcher` for each broker. */
export class Fetcher {
  private readonly brokers = new Map<number, BrokerFetcher>()
  /** The credit that has built up since the last `update()`; see the constant `credit`. */
  private credit = 0
  private hasStarvedPartition = false

  constructor(
    private readonly run: RunState,
    private readonly retries: Retries,
  ) {}

  /** Whether `update()` is due: enough credit has built up, or a worker is idle while a partition needs a Fetch. */
  get isUpdateDue(): boolean {
    return this.credit >= this.run.partitions.size || (this.hasStarvedPartition && this.run.idleWorkers > 0)
  }

  noteChanges(changed: readonly PartitionState[]): void {
    const { run, brokers } = this
    for (const state of changed) {
      this.credit += credit.perChange + state.buffer.openBytes / credit.bytesPerPartition
      this.hasStarvedPartition ||= brokers.get(run.brokerOf(state) ?? -1)?.isStarvedOrWake(state) ?? false
    }
  }

  update(): void {
    const { run, brokers } = this
    const { cluster } = run
    this.credit = credit.free
    this.hasStarvedPartition = false
    for (const [nodeId, fetcher] of brokers) {
      const address = cluster.brokers.get(nodeId)
      if (address && keyOf(address) === keyOf(fetcher.address)) continue
      fetcher.close()
      brokers.delete(nodeId)
    }
    const byBroker = groupBy(run.partitions.values(), state => run.brokerOf(state))
    if (byBroker.has(undefined)) void cluster.refresh(byBroker.get(undefined))
    for (const [nodeId, address] of cluster.brokers) {
      if (!brokers.has(nodeId)) brokers.set(nodeId, new BrokerFetcher(address, run, this.retries))
      const fetcher = brokers.get(nodeId)!
      const states = byBroker.get(nodeId) ?? []
      fetcher.update(states)
      this.hasStarvedPartition ||= states.some(state => fetcher.isStarvedOrWake(state))
    }
  }

  /** Closes the fetch connections, without waiting for the responses to Fetch requests in flight. */
  close(): void {
    for (const fetcher of this.brokers.values()) fetcher.close()
  }
}
