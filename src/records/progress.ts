import { now } from '../timing'
import type { Fetcher } from './fetcher'
import type { PartitionState, RunState, Turn } from './state'

/** Tells a handler that hangs from one that is only slow, for `maxPollIntervalMs` and for liveness probes. */
export class Progress {
  constructor(
    private readonly run: RunState,
    private readonly fetcher: Fetcher,
  ) {}

  /**
   * Whether the member has to leave its group, because a handler has made no progress for `maxPollIntervalMs`. After
   * `stop()` the session timeout is a limit too, because the handler itself may be awaiting `stop()`.
   */
  isStuck(): boolean {
    const { options, config } = this.run.membership
    if (Math.min(this.longestSilenceMs, now() - this.run.stoppedAt) > config.sessionTimeout) return true
    // A long job looks like a hang, and would be repeated for ever. So unless the service has set `maxPollIntervalMs`, the
    // member leaves only if stock kafkajs would have lost its membership too.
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
}

/** The time since a handler's last progress, in ms. It is 0 while the handler waits for a commit. */
const silenceOf = ({ progressAt, pendingCommits }: Turn): number => (pendingCommits > 0 ? 0 : now() - progressAt)
