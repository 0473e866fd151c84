import { type Check, hasMethods, validateAgainst } from '../option-checks'
import type { RejectedClaimReason } from '../planner/types'
import type { GroupPlanReport, HandOverState, HandOverWait, RebalanceMetrics } from './rebalance-report'
import { type PartitionsByTopic, sizeOf } from './topics'

type Labels = object

interface Counter {
  inc(labels: Labels, value?: number): void
}

interface Gauge extends Counter {
  set(labels: Labels, value: number): void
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
const handOverWaits: readonly HandOverWait[] = ['predecessor', 'warm-up', 'successor']
const handOverStates: readonly HandOverState[] = ['waiting', 'warming-up', 'leaving']
const reasons: readonly RejectedClaimReason[] = [
  'unknown-topic',
  'invalid-partition',
  'not-subscribed',
  'older-generation',
  'same-generation',
]
/** The values of the label `change`, with the list in the plan's report that each of them counts. */
const memberChanges = { joined: 'joined', left: 'left', resubscribed: 'resubscribed' } as const
const topicChanges = { appeared: 'topicsAppeared', grown: 'topicsGrown', vanished: 'topicsVanished' } as const

/** The histogram buckets for rebalance durations, in seconds, from a fast cooperative round to a session timeout. */
const rebalanceBuckets = [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120]
const planBuckets = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5]

const checks: Record<keyof PrometheusOptions, Check> = {
  client: value =>
    hasMethods(value, 'Counter', 'Gauge', 'Histogram') || "prom-client: import * as client from 'prom-client'",
  registry: value => hasMethods(value, 'getSingleMetric') || 'a registry of prom-client',
}

/**
 * Registers rebalance metrics with prom-client. Pass the result as an assignor's `metrics` option. Several consumers
 * can share the result, and several calls can share a registry. docs/observability.md lists the metrics.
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

/** Creates all metrics in the registry. Reuses those of an earlier call, as registering a name twice would throw. */
function metricsOn(client: PrometheusClient, registry: PrometheusRegistry) {
  function metric<Metric>(Type: MetricType<Metric>, name: string, help: string, labels: string[], more = {}): Metric {
    const labelNames = ['group_id', 'client_id', ...labels]
    const registered = registry.getSingleMetric(name) as Metric | undefined
    return registered ?? new Type({ name, help, labelNames, registers: [registry as never], ...more })
  }
  const counter = (name: string, help: string, ...labels: string[]) => metric(client.Counter, name, help, labels)
  const gauge = (name: string, help: string, ...labels: string[]) => metric(client.Gauge, name, help, labels)
  const histogram = (name: string, help: string, buckets: number[], ...labels: string[]) =>
    metric(client.Histogram, name, help, labels, { buckets })

  return {
    rebalances: counter('kafka_consumer_rebalance_total', 'Rebalance rounds completed', 'protocol'),
    durations: histogram(
      'kafka_consumer_rebalance_duration_seconds',
      'Duration of a rebalance round on this member, by phase; "total" is from JoinGroup request to SyncGroup response',
      rebalanceBuckets,
      'phase',
    ),
    assigned: gauge('kafka_consumer_assigned_partitions', 'Partitions assigned now', 'topic'),
    deadMembers: counter('kafka_consumer_dead_members_removed_total', 'Dead members removed at a start on their host'),
    gained: counter('kafka_consumer_partitions_assigned_total', 'Partitions gained'),
    revoked: counter('kafka_consumer_partitions_revoked_total', 'Partitions revoked'),
    lost: counter('kafka_consumer_partitions_lost_total', 'Partitions lost without a chance to commit'),
    last: gauge('kafka_consumer_last_rebalance_timestamp_seconds', 'Unix time of the last rebalance'),
    callbackErrors: counter('kafka_consumer_callback_errors_total', 'Callbacks that threw or timed out', 'callback'),
    storms: counter('kafka_consumer_rebalance_storms_total', 'Warnings that the group rebalances too often'),
    handOvers: gauge('kafka_consumer_hand_over_members', 'Members that wait, warm up or leave in a hand-over', 'state'),
    handOverTimeouts: counter(
      'kafka_consumer_hand_over_timeouts_total',
      'Waits in a hand-over that timed out',
      'waiting_for',
    ),
    moved: counter(
      'kafka_assignor_partitions_moved_total',
      'Leader: assigned partitions that did not stay with their owner',
    ),
    kept: counter('kafka_assignor_partitions_kept_total', 'Leader: assigned partitions that stayed with their owner'),
    withheld: counter(
      'kafka_assignor_partitions_withheld_total',
      'Leader: partitions left unassigned until their owner has revoked them',
    ),
    minimum: counter(
      'kafka_assignor_minimum_moves_total',
      'Leader: the fewest moved and withheld partitions that a plan of the same balance could have',
    ),
    planning: histogram('kafka_assignor_plan_duration_seconds', 'Leader: duration of planning', planBuckets),
    imbalance: gauge('kafka_assignor_imbalance', 'Leader: highest minus lowest partition count of a member'),
    imbalanceBefore: gauge('kafka_assignor_imbalance_before', 'Leader: imbalance before the last plan'),
    stickiness: gauge(
      'kafka_assignor_stickiness_ratio',
      'Leader: in the last plan, of the partitions whose owner is still in the group, the share that stayed with it',
    ),
    rejected: counter('kafka_assignor_claims_rejected_total', 'Leader: invalid or outdated claims', 'reason'),
    memberChanges: counter(
      'kafka_assignor_member_changes_total',
      'Leader: members that joined, left or changed their subscription since its previous plan',
      'change',
    ),
    topicChanges: counter(
      'kafka_assignor_topic_changes_total',
      'Leader: topics that appeared, grew or vanished since its previous plan',
      'change',
    ),
    followUps: counter(
      'kafka_assignor_followup_rebalances_total',
      'Leader: rebalances that followed a plan with withheld partitions',
    ),
  }
}

function recordingTo(metrics: ReturnType<typeof metricsOn>): RebalanceMetrics {
  /** What the last round has left behind, by consumer: its partitions, and how many partitions its plan withheld. */
  const last = new WeakMap<object, { assigned: PartitionsByTopic; withheld: number }>()

  /** Sets this consumer's share of the gauge of assigned partitions. `set()` would overwrite others with its labels. */
  function remember(consumer: object, labels: Labels, assigned: PartitionsByTopic, withheld = 0): void {
    const before = last.get(consumer)?.assigned ?? {}
    for (const [topic, { length }] of Object.entries(before)) metrics.assigned.inc({ ...labels, topic }, -length)
    for (const [topic, { length }] of Object.entries(assigned)) metrics.assigned.inc({ ...labels, topic }, length)
    last.set(consumer, { assigned, withheld })
  }

  /** Starts each counter at 0. If it first appeared as 1, Prometheus would see no increase, and no alert would fire. */
  function startAtZero(labels: Labels): void {
    const { revoked, lost, storms, moved, kept, withheld, minimum, followUps } = metrics
    for (const counter of [revoked, lost, storms, moved, kept, withheld, minimum, followUps]) counter.inc(labels, 0)
    metrics.deadMembers.inc(labels, 0)
    for (const callback of callbacks) metrics.callbackErrors.inc({ ...labels, callback }, 0)
    for (const waiting_for of handOverWaits) metrics.handOverTimeouts.inc({ ...labels, waiting_for }, 0)
    for (const state of handOverStates) metrics.handOvers.inc({ ...labels, state }, 0)
    for (const reason of reasons) metrics.rejected.inc({ ...labels, reason }, 0)
    for (const change in memberChanges) metrics.memberChanges.inc({ ...labels, change }, 0)
    for (const change in topicChanges) metrics.topicChanges.inc({ ...labels, change }, 0)
  }

  function planned(labels: Labels, plan: GroupPlanReport): void {
    for (const name of ['moved', 'kept', 'withheld'] as const) metrics[name].inc(labels, plan[name])
    metrics.minimum.inc(labels, plan.minimumMoves)
    metrics.planning.observe(labels, plan.planMs / 1000)
    metrics.imbalance.set(labels, plan.balance.max - plan.balance.min)
    metrics.imbalanceBefore.set(labels, plan.balanceBefore.max - plan.balanceBefore.min)
    for (const [change, list] of Object.entries(memberChanges))
      metrics.memberChanges.inc({ ...labels, change }, plan[list].length)
    for (const [change, list] of Object.entries(topicChanges))
      metrics.topicChanges.inc({ ...labels, change }, plan[list].length)
    const hadOwner = plan.kept + plan.transferred + plan.withheld
    metrics.stickiness.set(labels, hadOwner === 0 ? 1 : plan.kept / hadOwner)
    for (const { reason, count } of plan.rejectedClaims) metrics.rejected.inc({ ...labels, reason }, count)
  }

  return {
    rebalanced(consumer, labels, { protocol, durationMs, phasesMs, assigned, gained, gaveUp, lostMembership, plan }) {
      metrics.rebalances.inc({ ...labels, protocol }, 1)
      for (const [phase, ms] of Object.entries({ total: durationMs, ...phasesMs }))
        metrics.durations.observe({ ...labels, phase }, ms / 1000)
      startAtZero(labels)
      metrics.gained.inc(labels, sizeOf(gained))
      metrics[lostMembership ? 'lost' : 'revoked'].inc(labels, sizeOf(gaveUp))
      metrics.last.set(labels, Date.now() / 1000)
      if (plan) planned(labels, plan)
      if (plan && last.get(consumer)?.withheld) metrics.followUps.inc(labels, 1)
      remember(consumer, labels, assigned, plan?.withheld)
    },
    ended: (consumer, labels) => remember(consumer, labels, {}),
    callbackFailed: (labels, callback) => metrics.callbackErrors.inc({ ...labels, callback }, 1),
    stormed: labels => metrics.storms.inc(labels, 1),
    deadMembersRemoved: (labels, count) => metrics.deadMembers.inc(labels, count),
    handOverChanged(labels, from, to) {
      if (from) metrics.handOvers.inc({ ...labels, state: from }, -1)
      if (to) metrics.handOvers.inc({ ...labels, state: to }, 1)
    },
    handOverTimedOut: (labels, waiting_for) => metrics.handOverTimeouts.inc({ ...labels, waiting_for }, 1),
  }
}
