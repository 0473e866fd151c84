import { type PartitionsByTopic, sizeOf } from '../planner/partition-lists'
import { type Check, hasMethods, validateAgainst } from '../support/option-checks'
import { loadRatioOf } from './finished-rebalance'
import type { ConsumerLabels, HandOverWait, RebalanceMetrics } from './rebalance-report'

type Labels = object

interface Counter {
  inc(labels: Labels, value?: number): void
}

interface Gauge extends Counter {
  set(labels: Labels, value: number): void
  reset(): void
}

interface Histogram {
  observe(labels: Labels, value: number): void
}

/** The part of a prom-client registry that this package uses. */
export interface PrometheusRegistry {
  getSingleMetric(name: string): unknown
}

type MetricType<Metric> = new (configuration: {
  name: string
  help: string
  labelNames: string[]
  registers: never[]
  buckets?: number[]
}) => Metric

/** The part of prom-client that this package uses. Pass `import * as client from 'prom-client'`. */
export interface PrometheusClient {
  Counter: MetricType<Counter>
  Gauge: MetricType<Gauge>
  Histogram: MetricType<Histogram>
  register: PrometheusRegistry
}

export interface PrometheusOptions {
  /** The prom-client module that your application has installed, version 14 or newer. */
  readonly client: PrometheusClient
  /** The registry in which the metrics are registered. The default is prom-client's global registry. */
  readonly registry?: PrometheusRegistry | undefined
}

const callbacks = ['onRebalance', 'onPartitionsRevoked', 'onPartitionsAssigned', 'onPartitionsLost', 'onWarmUp']
const handOverWaits: readonly HandOverWait[] = ['predecessor', 'warm-up']

/** The histogram buckets for rounds and pauses, in seconds, from a fast cooperative round to a session timeout. */
const buckets = [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120]

/**
 * The label `process_start`, in Unix milliseconds. Without this label, a restarted container would continue the time
 * series of the previous process. If a counter was 1 before the restart and is 1 again after it, Prometheus could not
 * see that a second event was counted.
 */
const processStart = String(Math.round(performance.timeOrigin))

const checks: Record<keyof PrometheusOptions, Check> = {
  client: value =>
    hasMethods(value, 'Counter', 'Gauge', 'Histogram') || "prom-client: import * as client from 'prom-client'",
  registry: value => hasMethods(value, 'getSingleMetric') || 'a registry of prom-client',
}

/**
 * Registers rebalance metrics with prom-client. Pass the result as an assignor's `metrics` option. Several consumers
 * can share the result, and several calls can share a registry. docs/monitoring.md lists the metrics.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown, wrong or missing.
 */
export function prometheusMetrics(options: PrometheusOptions): RebalanceMetrics {
  validateAgainst('prometheusMetrics', options, checks)
  const { client, registry = client?.register } = options
  // `validateAgainst` accepts undefined for any option, so recheck with null to reject a missing client or registry.
  validateAgainst('prometheusMetrics', { client: client ?? null, registry: registry ?? null }, checks)
  return recordingTo(metricsOn(client, registry))
}

type Status = NonNullable<ReturnType<Parameters<Required<RebalanceMetrics>['started']>[2]>>

interface StartedConsumer {
  readonly labels: ConsumerLabels
  status(): Status | null
}

/** The consumers whose status each gauge reads. Several calls of `prometheusMetrics` can share a gauge. */
const consumersByGauge = new WeakMap<Gauge, Map<object, StartedConsumer>>()

const keyOf = ({ group_id, client_id }: ConsumerLabels) => JSON.stringify([group_id, client_id])

/**
 * The options of a gauge that is set from `status()` at each scrape. Of consumers with the same labels, the highest value
 * counts, also in prom-client's cluster mode, where the values of the workers would otherwise be added up.
 */
const fromStatus = (figureOf: (status: Status) => number) => ({
  aggregator: 'max',
  collect(this: Gauge) {
    const highest = new Map<string, number>()
    for (const [labels, status] of statusesOf(this)) {
      const value = Math.max(status ? figureOf(status) : 0, highest.get(keyOf(labels)) ?? 0)
      highest.set(keyOf(labels), value)
      this.set(labels, value)
    }
  },
})

/** Like `fromStatus`, for a gauge with a series for each partition. A series ends when its partition has no figure. */
const byPartition = (figuresOf: (status: Status) => NonNullable<Status['lag']>, perUnit = 1) => ({
  aggregator: 'max',
  collect(this: Gauge) {
    this.reset()
    for (const [{ group_id, client_id }, status] of statusesOf(this))
      for (const [topic, figures] of Object.entries(status ? figuresOf(status) : {}))
        for (const [partition, value] of Object.entries(figures))
          if (value !== null) this.set({ group_id, client_id, topic, partition }, value / perUnit)
  },
})

const onesFor = (partitions: PartitionsByTopic) =>
  Object.fromEntries(
    Object.entries(partitions).map(([topic, ids]) => [topic, Object.fromEntries(ids.map(id => [id, 1]))]),
  )

/** Reads the status of the gauge's consumers. A stopped consumer is listed once more, with null, and then dropped. */
function* statusesOf(gauge: Gauge): Iterable<[ConsumerLabels, Status | null]> {
  const consumers = consumersByGauge.get(gauge) ?? new Map<object, StartedConsumer>()
  for (const [consumer, { labels, status }] of consumers) {
    const present = status()
    if (!present) consumers.delete(consumer)
    yield [labels, present]
  }
}

/**
 * Adds a consumer to those that the gauge reads. A new consumer takes the place of those with the same labels that are
 * not running, because an application may replace a crashed consumer without stopping it.
 */
function watchStatus(gauge: Gauge & { collect?(): void }, consumer: object, started: StartedConsumer): void {
  // This drops the consumers that were stopped, even if the gauge is never scraped.
  gauge.collect?.()
  const consumers = consumersByGauge.get(gauge) ?? new Map<object, StartedConsumer>()
  for (const [other, { labels, status }] of consumers.has(consumer) ? [] : consumers)
    if (keyOf(labels) === keyOf(started.labels) && status()?.state === 'stopped') consumers.delete(other)
  consumersByGauge.set(gauge, consumers.set(consumer, started))
}

/** Creates all metrics in the registry. Reuses those of an earlier call, as registering a name twice would throw. */
function metricsOn(client: PrometheusClient, registry: PrometheusRegistry) {
  function metric<Metric>(Type: MetricType<Metric>, name: string, help: string, labels: string[], more = {}): Metric {
    const labelNames = ['group_id', 'client_id', ...labels]
    const registered = registry.getSingleMetric(name) as Metric | undefined
    return registered ?? new Type({ name, help, labelNames, registers: [registry as never], ...more })
  }
  const counter = (name: string, help: string, ...labels: string[]) =>
    metric(client.Counter, name, help, ['process_start', ...labels])
  const histogram = (name: string, help: string, label: string) =>
    metric(client.Histogram, name, help, [label], { buckets })

  return {
    stall: metric(
      client.Gauge,
      'kafka_consumer_longest_stall_seconds',
      'How long the consumer has been unable to take part in its group, to read a partition or to commit',
      [],
      fromStatus(({ stalledMs }) => stalledMs / 1000),
    ),
    credentialsRefused: metric(
      client.Gauge,
      'kafka_consumer_credentials_refused',
      '1 while brokers refuse the credentials for new connections',
      [],
      fromStatus(({ credentialsRefused }) => (credentialsRefused ? 1 : 0)),
    ),
    busyShare: metric(
      client.Gauge,
      'kafka_consumer_busy_ratio',
      "The share of about the last minute in which the consumer's workers were busy",
      [],
      fromStatus(({ busyShare = 0 }) => busyShare),
    ),
    wait: metric(
      client.Gauge,
      'kafka_consumer_wait_seconds',
      "How long the partition's oldest unhandled record has been known to exist",
      ['topic', 'partition'],
      byPartition(({ waitMs = {} }) => waitMs, 1000),
    ),
    lag: metric(
      client.Gauge,
      'kafka_consumer_lag_records',
      "The offsets from the consumer's position to the end of what it may read",
      ['topic', 'partition'],
      byPartition(({ lag = {} }) => lag),
    ),
    paused: metric(
      client.Gauge,
      'kafka_consumer_partition_paused',
      '1 for each partition that the application has paused',
      ['topic', 'partition'],
      byPartition(({ paused = {} }) => onesFor(paused)),
    ),
    fallingBehind: metric(
      client.Gauge,
      'kafka_consumer_falling_behind_partitions',
      "The number of partitions in which the consumer's lag has grown for five minutes",
      [],
      fromStatus(({ fallingBehind = {} }) => sizeOf(fallingBehind)),
    ),
    assigned: metric(client.Gauge, 'kafka_consumer_assigned_partitions', 'Partitions assigned now', ['topic']),
    loadRatio: metric(
      client.Gauge,
      'kafka_assignor_load_ratio',
      "By the weights and not by the traffic, the heaviest member's load as a multiple of the mean; 0 on a former leader",
      [],
      { aggregator: 'max' },
    ),
    moved: counter('kafka_assignor_partitions_moved_total', 'Partitions that changed owner; sum over all members'),
    pauses: histogram(
      'kafka_assignor_pause_seconds',
      'Time from revocation to assignment of partitions that moved between running members',
      'process_start',
    ),
    durations: histogram(
      'kafka_consumer_rebalance_duration_seconds',
      'Duration of a rebalance round on this member, by phase; "total" is from JoinGroup request to SyncGroup response',
      'phase',
    ),
    deadMembers: counter('kafka_consumer_dead_members_removed_total', 'Dead members removed at a start on their host'),
    lost: counter('kafka_consumer_partitions_lost_total', 'Partitions lost without a chance to commit'),
    handOverTimeouts: counter(
      'kafka_consumer_hand_over_timeouts_total',
      'Waits of a new member in a hand-over that timed out',
      'waiting_for',
    ),
    callbackErrors: counter('kafka_consumer_callback_errors_total', 'Callbacks that threw or timed out', 'callback'),
    storms: counter('kafka_consumer_rebalance_storms_total', 'Warnings that the group rebalances too often'),
  }
}

function recordingTo(metrics: ReturnType<typeof metricsOn>): RebalanceMetrics {
  const lastAssigned = new WeakMap<object, PartitionsByTopic>()
  const ofProcess = (labels: Labels) => ({ ...labels, process_start: processStart })
  const add = (counter: Counter, labels: Labels, value = 1) => counter.inc(ofProcess(labels), value)

  /**
   * Sets this consumer's share of the gauge of assigned partitions. It uses `inc()`, because `set()` would overwrite
   * the shares of other consumers that have the same labels.
   */
  function setAssigned(consumer: object, labels: Labels, assigned: PartitionsByTopic): void {
    const before = lastAssigned.get(consumer) ?? {}
    for (const [topic, { length }] of Object.entries(before)) metrics.assigned.inc({ ...labels, topic }, -length)
    for (const [topic, { length }] of Object.entries(assigned)) metrics.assigned.inc({ ...labels, topic }, length)
    lastAssigned.set(consumer, assigned)
  }

  /** The consumer that has last set each series of the load ratio. Others with its labels must not reset it. */
  const leaders = new Map<string, WeakRef<object>>()
  function setLoadRatio(consumer: object, labels: ConsumerLabels, ratio: number): void {
    if (ratio > 0) leaders.set(keyOf(labels), new WeakRef(consumer))
    else if (leaders.get(keyOf(labels))?.deref() === consumer) leaders.delete(keyOf(labels))
    else return
    metrics.loadRatio.set(labels, ratio)
  }

  /** Starts the counters of rare events at 0, so that a query shows 0 for a healthy group instead of no data. */
  function startAtZero(labels: Labels): void {
    for (const counter of [metrics.storms, metrics.deadMembers]) add(counter, labels, 0)
    for (const callback of callbacks) add(metrics.callbackErrors, { ...labels, callback }, 0)
    for (const waiting_for of handOverWaits) add(metrics.handOverTimeouts, { ...labels, waiting_for }, 0)
  }

  return {
    started(consumer, labels, status) {
      const { stall, credentialsRefused, busyShare, wait, lag, paused, fallingBehind } = metrics
      for (const gauge of [stall, credentialsRefused, busyShare, wait, lag, paused, fallingBehind])
        watchStatus(gauge, consumer, { labels, status })
    },
    rebalanced(consumer, labels, { durationMs, phasesMs, assigned, revoked, lostMembership, countedMoves, plan }) {
      startAtZero(labels)
      setAssigned(consumer, labels, assigned)
      setLoadRatio(consumer, labels, loadRatioOf(plan ?? {}))
      add(metrics.moved, labels, countedMoves)
      add(metrics.lost, labels, lostMembership ? sizeOf(revoked) : 0)
      for (const [phase, ms] of Object.entries({ total: durationMs, ...phasesMs }))
        metrics.durations.observe({ ...labels, phase }, ms / 1000)
    },
    ended(consumer, labels) {
      setAssigned(consumer, labels, {})
      setLoadRatio(consumer, labels, 0)
    },
    paused: (labels, ms) => metrics.pauses.observe(ofProcess(labels), ms / 1000),
    callbackFailed: (labels, callback) => add(metrics.callbackErrors, { ...labels, callback }),
    stormed: labels => add(metrics.storms, labels),
    deadMembersRemoved: (labels, count) => add(metrics.deadMembers, labels, count),
    handOverTimedOut: (labels, waiting_for) => add(metrics.handOverTimeouts, { ...labels, waiting_for }),
  }
}
