import { maxOf, minOf } from '../../../support/lists'
import { now } from '../../../support/timing'
import type { AssignedCalls } from '../../group/assigned-calls'
import type { PartitionState } from '../partition-state'
import type { RunState, Turn } from '../state'

/**
 * Distinguishes handlers that hang from those that are only slow. This decides whether the member leaves its group
 * (`isStuck`), and whether it stops emitting the HEARTBEAT event (`hangsFor`). A running `onPartitionsAssigned` counts
 * as a handler that makes no progress.
 */
export class Hangs {
  constructor(
    private readonly run: RunState,
    private readonly assignedCalls: Pick<AssignedCalls, 'longestMs'>,
  ) {}

  /** Whether a handler has made no progress for so long that the member has to leave its group. */
  isStuck(): boolean {
    const { options, config } = this.run.membership
    // A handler that awaits `consumer.stop()` is deadlocked, because `stop()` waits for that handler. So once `stop()`
    // has been called, one session timeout without progress already counts as stuck.
    if (Math.min(this.handlerSilenceMs, now() - this.run.stoppedAt) > config.sessionTimeout) return true
    // A slow handler looks the same as a hanging one. If the member left because of a slow record, each later owner of
    // the partition would be as slow and leave too. So unless the user has set `maxPollIntervalMs`, the member leaves
    // only if a stock kafkajs consumer would have been evicted from the group as well.
    if (options.isMaxPollIntervalSet) return this.longestSilence.ms > options.maxPollIntervalMs
    return this.handlerSilenceMs > options.maxPollIntervalMs && this.wouldEvictStock()
  }

  /** Whether the coordinator would have evicted a stock kafkajs consumer whose handlers ran as long as these. */
  private wouldEvictStock(): boolean {
    const { turns, membership, service } = this.run
    const silent = [...turns.values()].filter(turn => silenceOf(turn) > membership.config.sessionTimeout)
    // kafkajs is evicted if the group rebalances while a handler hangs, because it rejoins only once handlers return.
    if (silent.some(({ state, progressAt }) => state.partition.phase !== 'active' || progressAt < membership.syncedAt))
      return true
    // kafkajs is also evicted if its heartbeats stop. It sends them from its fetch loops, one for each broker. So they
    // stop once records from every broker are held up by hanging handlers.
    const waitingForWorker = silent.length === service.concurrency ? this.withRecords : []
    return this.brokersWithout([...silent.map(({ state }) => state), ...waitingForWorker]).length === 0
  }

  /**
   * Whether stock kafkajs would have stopped emitting HEARTBEAT events, which liveness probes use. All of these must
   * hold:
   * - handlers are running, and none has made progress in the last `ms`;
   * - every broker has delivered records that are still unhandled, which blocks all loops that send kafkajs'
   *   heartbeats;
   * - all workers are busy, or a handler has made no progress for a whole session timeout.
   */
  hangsFor(ms: number): boolean {
    const { run } = this
    const silences = [...run.turns.values()].map(silenceOf)
    if (this.assignedCalls.longestMs > 0) silences.push(this.assignedCalls.longestMs)
    if (silences.length === 0 || minOf(silences, now() - run.handledAt) <= ms) return false
    const waiting = [...run.partitions.values()].filter(({ partition }) => partition.phase === 'waiting')
    if (this.brokersWithout([...this.withRecords, ...waiting]).length > 0) return false
    return run.idleWorkers === 0 || this.longestSilence.ms > run.membership.config.sessionTimeout
  }

  /**
   * The brokers that serve none of these partitions. kafkajs has one fetch loop for each broker, which blocks until its
   * records are handled. So these are the brokers whose loop would go on while the partitions are held up.
   */
  private brokersWithout(states: readonly PartitionState[]): number[] {
    const serving = new Set(states.map(state => this.run.brokerOf(state)))
    return [...this.run.cluster.brokers.keys()].filter(nodeId => !serving.has(nodeId))
  }

  private get withRecords(): PartitionState[] {
    return [...this.run.partitions.values()].filter(({ buffer }) => !buffer.isEmpty)
  }

  /** Which of the service's functions has made no progress for the longest time; 0 ms if none is running. */
  get longestSilence(): { readonly of: string; readonly ms: number } {
    const [ms, callMs] = [this.handlerSilenceMs, this.assignedCalls.longestMs]
    return callMs > ms ? { of: 'onPartitionsAssigned', ms: callMs } : { of: 'a handler', ms }
  }

  /** The longest time for which any running handler has made no progress; 0 if no handler is running. */
  private get handlerSilenceMs(): number {
    return maxOf([...this.run.turns.values()].map(silenceOf), 0)
  }
}

/**
 * The ms since a handler's last progress. Returns 0 while the handler waits for a commit or in `heartbeat()`, so that a
 * Kafka outage does not look like a hanging handler.
 */
const silenceOf = ({ progressAt, pendingCommits, pendingHeartbeats }: Turn): number =>
  pendingCommits + pendingHeartbeats > 0 ? 0 : now() - progressAt
