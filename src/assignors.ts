import { consumerOf } from './consumer/consumer'
import { Consumers } from './consumer/consumers'
import type { Assigner, AssignerConfig } from './kafkajs/assigner-types'
import type { AssignorOptions, PartitionsCallbackName } from './options'
import { defaultHandOverMs } from './options/defaults'
import { validateOptions } from './options/validate'
import { isSticky } from './planner'
import { listsOf } from './planner/input/claims'
import { partitionsByTopic } from './planner/partition-lists'
import type { Strategy } from './planner/types'
import type { RebalanceReport } from './report/rebalance-report'
import type { ConsumerStatus, HandOverResult } from './report/status'
import { invalidOption, milliseconds, validateAgainst } from './support/option-checks'

/** The argument of `handOver()`. */
export interface HandOverOptions {
  /**
   * The longest that `handOver()` takes, in ms. Choose a value that leaves time to disconnect before the process is
   * killed. Default: 8000. That fits into Docker's grace period of 10 s, and into Kubernetes' grace period of 30 s even
   * after a `preStop` hook of 20 s.
   */
  readonly timeoutMs?: number | undefined
}

/** What an assignor factory returns: a function to list in the `partitionAssigners` option of `kafka.consumer()`. */
export interface Assignor {
  (config: AssignerConfig): Assigner
  /**
   * The consumer's status, for health probes (docs/monitoring.md). Of several consumers that use this assignor, it
   * describes the one that is worst off: unhealthy, else stalled the longest, else not ready, else the newest. While
   * another is in use, a consumer does not count once you have stopped it, or have created a new consumer of its group
   * after its crash.
   */
  status(): ConsumerStatus
  /**
   * Keeps consuming until new members have taken over this consumer's partitions, for at most `timeoutMs`. The call is
   * optional. Without it, a deploy moves more partitions.
   *
   * **Await it at the start of the shutdown that you already have.** Your handlers run until it has resolved. Then stop
   * the consumer with `consumer.disconnect()`, and only then close anything that the handlers use, or exit. Do not add a
   * second signal listener for it. docs/frameworks.md shows the right place in NestJS, terminus and Fastify.
   *
   * With nodemon, pass `--signal SIGTERM`. Otherwise your shutdown does not run, and each restart counts as a crash.
   *
   * It resolves at once with a plain assigner, or if the assignor has no `version`. A consumer without partitions, as
   * during `run()`, leaves its group instead of waiting. `stop()` and `disconnect()` end the wait. A second call has
   * the same result. If several consumers use this assignor, all of them wait.
   *
   * After the call, a crashed consumer does not restart. If the consumer has never run, its first `run()` disconnects
   * instead of joining the group, unless you call `connect()` again before that `run()`. With a plain assigner, the
   * call has neither effect. So a consumer can still join until the process exits if you call `handOver()` before
   * `connect()`, or retry the start in a loop.
   *
   * Rejects only if an option is unknown or invalid, with a StickyAssignorError of code STICKY_ERR_INVALID_OPTION.
   */
  handOver(options?: HandOverOptions): Promise<HandOverResult>
  /**
   * Starts a rebalance now, like the method of this name in Java's consumer. A call during a rebalance shares that one,
   * and a balanced group moves nothing. If several consumers use this assignor, all that run take part.
   *
   * It resolves when the rebalance has ended, with this member's report of each round, as `onRebalance` gets them. A
   * member that neither leads nor gives a partition up cannot see that another still waits for a handler, and resolves
   * once the group has been stable for 2 s. Do not await it in a handler or a callback, for which the rebalance may wait.
   * It has no timeout, so it also waits while the coordinator is down.
   *
   * Rejects with a StickyAssignorError: of code STICKY_ERR_NOT_RUNNING if the consumer is not running or stops
   * meanwhile, and of code STICKY_ERR_KAFKAJS_LOOP if kafkajs' own loop runs it.
   */
  enforceRebalance(): Promise<RebalanceReport[]>
}

/**
 * The type of `cooperativeStickyAssignor` and the other assignor factories. In `partitionAssigners`, list either the
 * result of a call, `stickyAssignor(options)`, or the factory itself, `stickyAssignor`, which uses the default options.
 */
export interface AssignorFactory {
  (config: AssignerConfig): Assigner
  (options?: AssignorOptions): Assignor
}

/** An `AssignorFactory` that keeps kafkajs' loop by default, so the compiler refuses partition callbacks. */
interface PlainAssignorFactory {
  (config: AssignerConfig): Assigner
  (options?: AssignorOptions & { readonly [Name in PartitionsCallbackName]?: undefined }): Assignor
  (options: AssignorOptions & { readonly keepKafkaJSLoop: false }): Assignor
  <Options extends AssignorOptions | undefined>(
    options: Options & (Undecided<NonNullable<Options>> | undefined),
  ): Assignor
}

/** Options whose type leaves the loop open, as `AssignorOptions` does, are checked only at run time. */
type Undecided<Options> = false extends Options['keepKafkaJSLoop' & keyof Options] ? unknown : NeedsLoop

type NeedsLoop = 'valid options; partition callbacks need cooperativeStickyAssignor(), or keepKafkaJSLoop: false'

/**
 * Sticky assignment with incremental rebalancing (KIP-429), under Kafka's protocol name `cooperative-sticky`.
 * Partitions that do not move are consumed throughout a rebalance. Any client with this protocol can share the group.
 *
 * **This assignor replaces kafkajs' group membership and consume loop**, unless you pass `keepKafkaJSLoop: true`.
 *
 * List it first in `partitionAssigners`, and normally alone. In this package's repository, docs/guarantees.md has the main
 * differences from kafkajs' loop, and docs/reference.md the finer points of each method and event.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const cooperativeStickyAssignor = factory('cooperativeStickyAssignor', 'cooperative-sticky')

/**
 * Sticky assignment (KIP-54) under Kafka's protocol name `sticky`: balanced, with as few moved partitions as balance,
 * `evenTopics` and racks allow. Rebalances are eager: every member stops consuming all its partitions until the
 * rebalance has ended. The wire format is Java's, so other clients can share the group.
 *
 * By default this is a plain assigner: kafkajs keeps its own group membership and consume loop (see `keepKafkaJSLoop`).
 * Partitions start as with kafkajs, but two kinds skip fewer records, in topics that you commit. A consumer that was
 * running when partitions were added reads them from their beginning. A partition without a commit keeps its position
 * while it stays with its consumer.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const stickyAssignor: PlainAssignorFactory = factory('stickyAssignor', 'sticky')

/**
 * Kafka's range assignment under the protocol name `range`. Every member gets a contiguous range of each topic's
 * partitions, so that topics with equal partition counts are co-partitioned.
 *
 * By default this is a plain assigner: kafkajs keeps its own group membership and consume loop (see `keepKafkaJSLoop`).
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const rangeAssignor: PlainAssignorFactory = factory('rangeAssignor', 'range')

/**
 * Kafka's round robin assignment under the protocol name `roundrobin`. It differs from kafkajs' built-in assigner,
 * which has the protocol name `RoundRobinAssigner` and ignores the other members' subscriptions.
 *
 * By default this is a plain assigner: kafkajs keeps its own group membership and consume loop (see `keepKafkaJSLoop`).
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const roundRobinAssignor: PlainAssignorFactory = factory('roundRobinAssignor', 'roundrobin')

function factory(name: string, strategy: Strategy): AssignorFactory {
  function create(config: AssignerConfig): Assigner
  function create(options?: AssignorOptions): Assignor
  function create(argument?: AssignorOptions | AssignerConfig): Assignor | Assigner {
    if (isAssignerConfig(argument)) return consumerOf(argument, strategy, {}).assigner(strategy, {})
    const options = validateOptions(name, argument)
    const stickyOnly = options.coPartitioned?.length
      ? 'coPartitioned'
      : (['evenTopics', 'weights'] as const).find(option => options[option] !== undefined)
    if (stickyOnly && !isSticky(strategy))
      throw invalidOption(
        stickyOnly,
        `${name}: option "${stickyOnly}" needs cooperativeStickyAssignor or stickyAssignor`,
      )
    if (options.weights === 'measured' && strategy !== 'cooperative-sticky')
      throw invalidOption(
        'weights',
        `${name}: weights: 'measured' needs cooperativeStickyAssignor; give numbers instead`,
      )
    const consumers = new Consumers()
    return Object.assign(
      (config: AssignerConfig) => {
        const consumer = consumerOf(config, strategy, options)
        // If this call refuses the consumer, this assignor's `status()` and `handOver()` must not report on it.
        const assigner = consumer.assigner(strategy, options)
        consumers.add(consumer)
        return assigner
      },
      {
        status: () => consumers.status(),
        enforceRebalance: () => consumers.enforceRebalance(),
        async handOver(handOverOptions?: HandOverOptions) {
          const timeoutMs = handOverTimeoutOf(handOverOptions)
          return combine(await Promise.all(consumers.all.map(each => each.handOver(timeoutMs))))
        },
      },
    )
  }
  return create
}

/** Returns the `timeoutMs` of a `handOver()` call. Throws a `StickyAssignorError` for an unknown or invalid option. */
function handOverTimeoutOf(options: unknown = {}): number {
  const { timeoutMs = defaultHandOverMs }: HandOverOptions = validateAgainst('handOver', options, {
    timeoutMs: milliseconds(0),
  })
  return timeoutMs
}

const combine = (results: readonly HandOverResult[]): HandOverResult => ({
  outcome: results.find(({ outcome }) => outcome !== 'complete')?.outcome ?? 'complete',
  handedOver: partitionsByTopic(results.flatMap(({ handedOver }) => listsOf(handedOver))),
  remaining: partitionsByTopic(results.flatMap(({ remaining }) => listsOf(remaining))),
})

/** Whether an assignor factory was called by kafkajs, which passes `groupId` and `cluster`, and not by the user. */
function isAssignerConfig(value: unknown): value is AssignerConfig {
  return typeof value === 'object' && value !== null && 'groupId' in value && 'cluster' in value
}
