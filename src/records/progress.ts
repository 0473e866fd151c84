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
    // A handler that awaits `consumer.stop()` is deadlocked, because `stop()` waits for that handler. So once `stop()` has been
    // called, one session timeout without progress already counts as stuck.
    if (Math.min(this.longestSilenceMs, now() - this.run.stoppedAt) > config.sessionTimeout) return true
    // A slow handler looks the same as a hanging one. If the member left because of a slow record, each later owner of the
    // partition would be as slow and leave too. So unless the user has set `maxPollIntervalMs`, the member leaves only if a stock
    // kafkajs consumer would have been evicted from the group as well.
    return this.longestSilenceMs > options.maxPollIntervalMs && (options.isMaxPollIntervalSet || this.wouldEvictStock())
  }

  /**
   * Whether the coordinator would have evicted a stock kafkajs consumer whose handlers ran as long as the current ones.
   * That takes a handler without progress for a whole session timeout, and one of the two cases below.
   */
  private wouldEvictStock(): boolean {
    const { turns, membership, service } = this.run
    const silent = [...turns.values()].filter(turn => silenceOf(turn) > membership.config.sessionTimeout)
    // Case 1: the group has rebalanced while a handler hangs. Stock kafkajs cannot rejoin until its handlers have returned.
    if (silent.some(({ state, progressAt }) => state.partition.phase !== 'active' || progressAt < membership.syncedAt))
      return true
    // Case 2: the heartbeats have stopped. Stock kafkajs sends them from its fetch loops, one for each broker. A loop stalls
    // while its records wait for a handler, so heartbeats stop once records from every broker are waiting.
    const waitingForWorker = silent.length === service.concurrency ? this.withRecords : []
    return this.coversAllBrokers([...silent.map(({ state }) => state), ...waitingForWorker])
  }

  /**
   * Whether stock kafkajs would have stopped emitting HEARTBEAT events, which liveness probes rely on. All of these must hold:
   * - a handler is running, and no handler has made progress in the last `ms`;
   * - records from every broker wait for a handler, which would stall all the fetch loops that send stock kafkajs' heartbeats;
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
