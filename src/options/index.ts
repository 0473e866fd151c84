import type { PartitionsByTopic } from '../planner/partition-lists'
import type { Logger } from '../report/logger'
import type { RebalanceMetrics, RebalanceReport } from '../report/rebalance-report'
import type { StormLimits } from '../report/storm-watch'

/** The argument of `onPartitionsAssigned`, `onPartitionsRevoked` and `onPartitionsLost`. */
export interface PartitionsEvent {
  readonly groupId: string
  readonly memberId: string
  /** The latest generation in which these partitions were assigned to the member. */
  readonly generation: number
  /** Partition ids by topic, in ascending order. The object has no prototype, so `__proto__` is a safe topic name. */
  readonly partitions: PartitionsByTopic
}

/**
 * The type of `onPartitionsAssigned`, `onPartitionsRevoked` and `onPartitionsLost`. A returned promise is awaited for
 * up to half of `sessionTimeout`, or half of `rebalanceTimeout` if that is less. If the callback throws or takes
 * longer, the consumer logs the failure, and the rebalance continues. But the records of a new partition are not
 * handled until `onPartitionsAssigned` has succeeded.
 *
 * These callbacks need this package's consume loop. A consumer that keeps kafkajs' loop, for whatever reason, refuses
 * them with a StickyAssignorError: see `keepKafkaJSLoop`.
 */
export type PartitionsCallback = (event: PartitionsEvent) => unknown

/** The argument of `onWarmUp`. */
export interface WarmUpEvent {
  /** The partition ids by topic, in ascending order. Their current owner is still consuming these partitions. */
  readonly partitions: PartitionsByTopic
  /**
   * Tells a running `onWarmUp` call to stop. The signal aborts if:
   * - the call times out, or the consumer stops;
   * - the current owner has left the group, so that the partitions are assigned at once;
   * - some of the partitions are no longer coming to this consumer. `onWarmUp` is then called again for the rest.
   *
   * After the call has ended, the signal still aborts if none of the partitions is coming any more. Discard the state
   * that you loaded for them then.
   */
  readonly signal: AbortSignal
}

/**
 * The type of the option `onWarmUp`. The partitions move when the returned promise resolves or rejects, or at the
 * latest after `takeOverTimeoutMs`.
 */
export type WarmUpCallback = (event: WarmUpEvent) => unknown

/**
 * Options of all four assignors. If several assigners of one consumer set the same option, the first wins. Some options
 * need this package's consume loop, which by default only `cooperativeStickyAssignor` has: see `keepKafkaJSLoop`.
 */
export interface AssignorOptions {
  /**
   * The logger for this package's log lines: pino, winston, `kafka.logger()`, or any object whose `info`, `warn` and
   * `error` methods take (fields, message). Default: the consumer's kafkajs logger, under the namespace
   * `StickyAssignor`.
   */
  readonly logger?: Logger | undefined
  /**
   * Called on every member with a report, after each rebalance. A cooperative group takes two rebalances to move a
   * partition between running members, so expect two calls then. A returned promise is not awaited.
   */
  readonly onRebalance?: ((report: RebalanceReport) => unknown) | undefined
  /**
   * Called before partitions are revoked, after their handlers have returned and while offsets can still be committed.
   * Also called at `stop()` and `disconnect()`. An eager member revokes all partitions before each rebalance.
   *
   * Gets only the partitions that go. Discard only their buffered records: those of the partitions that stay are not
   * delivered again.
   */
  readonly onPartitionsRevoked?: PartitionsCallback | undefined
  /**
   * Called with newly assigned partitions. None of their records is handled until the callback has succeeded, however
   * long that takes. **The callback must be safe to repeat.** Load all state first and call `seek()` last, because a
   * `seek()` takes effect even if the callback fails afterwards.
   *
   * If the callback throws, it is retried like a message handler, with the consumer's `retry` settings. The consumer
   * emits CRASH when the retries are used up. The first retry gets one partition, and each successful call doubles the
   * number of partitions in the next. A running call counts as a handler that makes no progress (see
   * `maxPollIntervalMs`).
   */
  readonly onPartitionsAssigned?: PartitionsCallback | undefined
  /**
   * Called instead of `onPartitionsRevoked` when the consumer has lost its membership of the group. Other members may
   * already own the partitions, so it is too late to commit. The call waits for the running handlers of these
   * partitions, but only up to the time limit of a callback (see `PartitionsCallback`).
   */
  readonly onPartitionsLost?: PartitionsCallback | undefined
  /**
   * This consumer's rack, like Java's `client.rack` (KIP-881). The assignor prefers to give the consumer partitions
   * that have a replica in this rack.
   */
  readonly rackId?: string | undefined
  /** Records metrics: `prometheusMetrics({ client })` from `kafkajs-sticky-assignor/metrics`, or your own object. */
  readonly metrics?: RebalanceMetrics | undefined
  /** How many rebalances or partition moves in a window trigger the `rebalance-storm` warning. `false` disables it. */
  readonly stormWatch?: StormLimits | false | undefined
  /**
   * Time between background heartbeats in ms, at least 20. A member learns of a rebalance from its next heartbeat.
   * Default: the consumer's `heartbeatInterval`, or 1000 if that is less. The consumer never uses more than a third of
   * `sessionTimeout` or of `rebalanceTimeout`.
   */
  readonly heartbeatIntervalMs?: number | undefined
  /**
   * The member leaves the group if a handler makes no progress for this many ms, like `max.poll.interval.ms` in Java. A
   * handler makes progress when it calls `heartbeat()` or `resolveOffset()`, commits its partition, or returns. The
   * limit also applies to a whole call of `onPartitionsAssigned`, with all its partitions.
   *
   * Default: no limit. `status()` then turns unhealthy after 5 minutes without progress, or after `sessionTimeout` if
   * that is longer. From then on, the member leaves only where stock kafkajs would lose its membership too, for example
   * if the group rebalances while the handler hangs.
   */
  readonly maxPollIntervalMs?: number | undefined
  /**
   * How long a cooperative member waits, in ms, for the running handlers of the partitions that it has to revoke. If
   * all handlers return in time, the partitions move together in one rebalance. Otherwise the partitions whose handlers
   * have returned move first, and the others move in a later rebalance. Default: 500.
   */
  readonly drainTimeoutMs?: number | undefined
  /**
   * With true, the consumer emits REBALANCING and GROUP_JOIN without waiting for running handlers, and does not deliver
   * the uncommitted records of the partitions that it keeps a second time. All listeners of these two events must then
   * only observe, or records can be lost: see docs/api.md#servicekeepsuncommittedrecords. Default: false.
   */
  readonly serviceKeepsUncommittedRecords?: boolean | undefined
  /**
   * `group.instance.id` for static membership (KIP-345). The id must be unique in the group, and the same after a
   * restart. A member that restarts within `sessionTimeout` gets its partitions back without a rebalance. If the option
   * is a function, it is called for the id each time the consumer starts.
   */
  readonly groupInstanceId?: string | (() => string | undefined) | undefined
  /**
   * Whether `stop()` and `disconnect()` make the member `leave` the group, or `remain` in it until its session times
   * out (KIP-1092). By default only a member with a `groupInstanceId` remains. During a rebalance, every member leaves,
   * except one with a `groupInstanceId` that is still waiting to join for the first time.
   */
  readonly onStop?: 'default' | 'leave' | 'remain' | undefined
  /**
   * The directory for the member's state file. After a crash, the next process on this host uses the file to remove the
   * crashed member from the group, so that its partitions need not wait for `sessionTimeout`. The directory must
   * outlive a restart. `false` turns this off. Default: /dev/shm in Kubernetes, /tmp on macOS, `false` on Windows, and
   * elsewhere `os.tmpdir()`.
   */
  readonly stateDirectory?: string | false | undefined
  /**
   * Lets you load state for partitions before they move to this consumer, in a deploy or when the group grows. Their
   * current owner goes on consuming them until the returned promise resolves or rejects. So load the latest changes in
   * `onPartitionsAssigned`.
   *
   * The partitions move after `takeOverTimeoutMs` at the latest. In a deploy, the `timeoutMs` of the owner's
   * `handOver()` limits the time too. The callback is called only in a cooperative group.
   */
  readonly onWarmUp?: WarmUpCallback | undefined
  /**
   * How long a new member waits, in ms, for a member of another `version` to stop and hand over its partitions. The
   * same limit applies to a call of `onWarmUp`. Default: 20000. 0 disables hand-overs. The member that stops has a
   * limit of its own: `handOver({ timeoutMs })`.
   */
  readonly takeOverTimeoutMs?: number | undefined
  /**
   * Identifies the rollout that started this process, for hand-overs. While a member of another version has partitions,
   * a new member waits for that member to stop and takes over its partitions, instead of taking some from every member.
   * A member without a version waits neither when it starts nor when it stops. Default: in a pod of a Kubernetes
   * Deployment, the name of its ReplicaSet; elsewhere none.
   */
  readonly version?: string | undefined
  /**
   * Lists of topics that your application joins by key. Partition n of every topic in a list goes to the same member,
   * and these partitions are assigned and revoked together, like a task in Kafka Streams. The consumer must subscribe
   * to all topics of a list, or to none. Only for the two sticky assignors: `rangeAssignor` keeps such topics together
   * anyway. Default: none.
   */
  readonly coPartitioned?: readonly (readonly string[])[] | undefined
  /**
   * Spreads each topic evenly, if all members have the same subscription: no member gets two partitions more of a topic
   * than another member, as with round robin. `false` balances only the members' totals, like Kafka's sticky assignor.
   * The group uses the value of whichever member is its leader. Only for the two sticky assignors. Default: true.
   */
  readonly evenTopics?: boolean | undefined
  /**
   * If true, the assignor is a *plain assigner*: kafkajs keeps its own group membership and consume loop, so all
   * partitions pause in a rebalance. If false, the package replaces both. Default: false for
   * `cooperativeStickyAssignor`, and true for the other assignors. The first of this package's assignors in
   * `partitionAssigners` decides.
   *
   * A plain assigner refuses the partition callbacks, such as `onPartitionsAssigned`, with a StickyAssignorError of
   * code STICKY_ERR_INVALID_OPTION. If the option is true only by default, it also refuses whatever else needs this
   * package's loop: an option such as `version`, `onWarmUp` or `groupInstanceId`, a later `cooperativeStickyAssignor`,
   * or a later `keepKafkaJSLoop: false`. If you set `keepKafkaJSLoop: true`, as for a rollback, those options only
   * cause the warning `options-ignored`.
   *
   * With a plain assigner, `status()` cannot detect a handler that hangs.
   */
  readonly keepKafkaJSLoop?: boolean | undefined
}

/** The options that have no effect if kafkajs runs its own consume loop. `memberOptions` can read no others. */
export const ownLoopOptions = [
  'groupInstanceId',
  'heartbeatIntervalMs',
  'maxPollIntervalMs',
  'drainTimeoutMs',
  'takeOverTimeoutMs',
  'version',
  'onWarmUp',
  'stateDirectory',
  'onStop',
  'serviceKeepsUncommittedRecords',
] as const

/** The options that kafkajs' own consume loop refuses, because a service loses records if they are ignored. */
export const partitionCallbacks = ['onPartitionsAssigned', 'onPartitionsRevoked', 'onPartitionsLost'] as const
export type PartitionsCallbackName = (typeof partitionCallbacks)[number]
