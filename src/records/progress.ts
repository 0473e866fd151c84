import { now } from '../timing'
import type { Fetcher } from './fetcher'
import type { PartitionState, RunState, Turn } from './state'

/**
 * Distinguishes handlers that hang from handlers that are only slow. The result decides whether the member leaves its group
 * (`isStuck`), and whether it stops emitting the HEARTBEAT event (`hangsFor`).
 */
export class Progress {
  constructor(
    private readonly run: RunState,
    private readonly fetcher: Fetcher,
  ) {}

  /** Whether the member has to leave its group, because a handler has made no progress for `maxPollIntervalMs`. */
  isStuck(): boolean {
    const { options, config } = this.run.membership
    // A handler that awaits `consumer.stop()` is deadlocked, because `stop()` waits for that handler. So after `stop()` the
    // limit is shorter: one session timeout without progress.
    if (Math.min(this.longestSilenceMs, now() - this.run.stoppedAt) > config.sessionTimeout) return true
    // A long job looks the same as a hang. If the member left the group because of a long job, the partition's next owner
    // would start the same job and leave too, for ever. So the default `maxPollIntervalMs` applies only where stock kafkajs
    // would have lost its membership as well. A value that the service has set always applies.
    return this.longestSilenceMs > options.maxPollIntervalMs && (options.isMaxPollIntervalSet || this.wouldEvictStock())
  }

  /**
   * Whether the coordinator would have evicted a stock kafkajs consumer whose handlers ran as long as the current ones.
   * That takes a handler without progress for a whole session timeout, and one of the two cases below.
   */
  private wouldEvictStock(): boolean {
    const { turns, membership, service } = this.run
    const silent = [...turns.values()].filter(turn => silenceOf(turn) > membership.config.sessionTimeout)
    // Stock is evicted if the group rebalances while a handler hangs, because it cannot rejoin until its handlers have returned.
    if (silent.some(({ state, progressAt }) => state.partition.phase !== 'active' || progressAt < membership.syncedAt))
      return true
    // Stock is also evicted if it sends no heartbeats. It has one fetch loop for each broker, and each loop sends heartbeats
    // unless its records wait for a handler. So heartbeats stop once a hanging handler blocks a partition of every broker.
    const waitingForWorker = silent.length === service.concurrency ? this.withRecords : []
    return this.coversAllBrokers([...silent.map(({ state }) => state), ...waitingForWorker])
  }

  /**
   * Whether the handlers hang in a way that would stop the HEARTBEAT event of stock kafkajs, which liveness probes listen
   * to. All of these must hold:
   * - a handler is running, and no handler has made progress in the last `ms`;
   * - records from every broker are waiting, because stock's fetch loop for a broker without records keeps sending heartbeats;
   * - all workers are busy, or a handler has made no progress for a whole session timeout.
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

  /** The longest time for which any running handler has made no progress; 0 if no handler is running. */
  get longestSilenceMs(): number {
    return Math.max(0, ...[...this.run.turns.values()].map(silenceOf))
  }
}

/** The time since a handler's last progress, in ms. It is 0 while the handler waits for a commit. */
const silenceOf = ({ progressAt, pendingCommits }: Turn): number => (pendingCommits > 0 ? 0 : now() - progressAt)
