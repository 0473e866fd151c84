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
 * List this assignor first. Later entries in `partitionAssigners` can change how the consumer rebalances:
 * - With kafkajs' own `roundRobin` as the second assigner, the consumer stays cooperative.
 * - With one of this package's eager assignors, the consumer gives up all its partitions at each rebalance, like the
 *   Java consumer.
 * - With a custom assigner, the consumer logs a warning and keeps kafkajs' loop, like a plain assigner. If the
 *   assignor has a partition callback, `run()` rejects instead. This assignor counts as custom too if you replace its
 *   `assign()` or `protocol()`.
 *
 * docs/guarantees.md has the main differences from kafkajs' loop. These are the finer points:
 * - `commitOffsets()` commits nothing before the consumer has joined. It works during `disconnect()`, and rejects
 *   afterwards. If you commit an earlier offset, it stands until the partition's next record is auto-committed.
 * - With `fromBeginning: false`, a commit without metadata of yours gets some that begins with `kafkajs-sticky-assignor`.
 * - `seek()` to -2 always leads to the beginning. -1 leads to the end only with `autoCommit` and `fromBeginning: false`,
 *   so seek to `high` from `fetchTopicOffsets()` instead. A handler that seeks back to its record does not commit it.
 * - `resume()` throws while the consumer restarts after a CRASH.
 * - If an `eachBatch` returns because `isRunning()`, `isStale()` or `heartbeat()` told it to stop, its unresolved records
 *   come again. A handler that has ever resolved out of order then goes on at its first unresolved record.
 * - Each running `eachBatch` holds a decoded batch, and one more is decoded ahead. Decoded records take far more memory
 *   than `maxBytes` counts, above all compressed ones. With a high `partitionsConsumedConcurrently`, batches are smaller.
 * - Records wait after their fetch, so `offsetLag()` can be outdated. Do not wait for a lag of 0 in a shutdown.
 * - `eachMessage` gets a long batch in parts, each with its own batch events. Count records with END_BATCH_PROCESS.
 * - An async GROUP_JOIN listener has to call `uncommittedOffsets()` before its first `await`. Once such a listener has
 *   called `resume()`, every rebalance during a pause brings REBALANCING and GROUP_JOIN at once.
 * - `heartbeatInterval` spaces the HEARTBEAT events, and a higher `maxWaitTimeInMs` delays noticing a dead broker.
 * - A silent socket is replaced after about 5 s, but REQUEST_TIMEOUT comes only after `requestTimeout`. A response that
 *   is still arriving does not time out while 64 kB come in each `requestTimeout`.
 * - A denied permission crashes the consumer after 10 s. A missing codec or a damaged batch crashes it at once, with a
 *   `KafkaJSNonRetriableError` whose `cause` is the original error. CORRUPT_MESSAGE is first retried like a handler.
 * - If retention has deleted the next record, reading goes on at the oldest one. After a truncation of the log, it goes
 *   on at the first new record.
 * - `disconnect()` does not cancel a start, but `handOver()` does. `stop()` or `disconnect()` after a CRASH ends kafkajs'
 *   restart. To replace a crashed consumer yourself, set `restartOnFailure: async () => false`.
 * - A SASL token provider runs for each new socket. It gets `authenticationTimeout`, but at least 10 s, and is then
 *   called again.
 * - `run()` waits up to 2 s for the first partitions, and up to 15 s for `onPartitionsAssigned`. Then it resolves
 *   anyway, and the consumer goes on in the background.
 * - After a record has failed twice and then passed, each retry of the next record waits `maxWaitTimeInMs` on top of
 *   kafkajs' back-off. That keeps a handler that skips failing records from skipping many in an outage, but a run of
 *   invalid records can pass more slowly than with kafkajs.
 * - A handler that often pauses and seeks back, as for a delay topic, fetches the same records more often than with
 *   kafkajs. That concerns `eachBatch`, and also `eachMessage` if the producer writes large batches.
 * - Slow commits cost throughput. No record starts while a commit is taking 500 ms longer than the previous one did, so
 *   that a pod that is cut off repeats few. If each fifth commit takes 2 s, the consumer can handle a tenth fewer
 *   records than kafkajs, or a quarter fewer with a `heartbeatInterval` of 15 s.
 * - Under a broker's `consumer_byte_rate` quota, a backlog is read at the rate of kafkajs, and no faster.
 * - Codecs, `AsyncLocalStorage`, OpenTelemetry's kafkajs instrumentation and fake timers work as with stock kafkajs. With
 *   `jest.mock('kafkajs')` the consumer never joins, so `handOver()` resolves at once and `status().ready` stays false.
 *
 * If you listen to REBALANCING or GROUP_JOIN, and have not set `serviceKeepsUncommittedRecords`:
 * - The events wait for the running handlers. After 3 s, their `heartbeat()` rejects, to tell them to stop.
 * - GROUP_JOIN waits only for the commits that are pending when the listeners of REBALANCING return. So it does not
 *   wait for a second commit that a listener begins later, nor once commits have been refused for 5 s.
 * - Handlers then wait 300 ms, so that an async GROUP_JOIN listener can commit or seek.
 * - Uncommitted records do not come again with `fromBeginning: false` in a partition that still has no commit 60 s
 *   after its assignment, because a service that never commits would get all its records again.
 *
 * The events also come if the pod's member id or role as leader has changed, or it was cut off for `sessionTimeout`.
 *
 * A transaction is not fenced (docs/guarantees.md#transactions) if producer and consumer come from different `Kafka`
 * instances, if the consumer has stopped, or for one of the reasons that `transaction-unfenced` gives.
 *
 * Besides the known limits of docs/guarantees.md, records repeat in these rare cases:
 * - An `eachBatch` resolves records out of order, and does not resolve each one. A stop then repeats its batch, because
 *   the handler seems to have left records behind.
 * - You call `heartbeat()` between a transaction's `commit()` and `resolveOffset()`. If it rejects, the committed batch
 *   is unresolved, and comes again. Resolve first.
 * - A transaction spans several handler calls, and is open when its partition moves. Commit it in
 *   `onPartitionsRevoked`, with offsets that you have noted yourself, and abort it in `onPartitionsLost`.
 * - A GROUP_JOIN listener pauses, looks up offsets for over 5 s, seeks and resumes. If the next GROUP_JOIN comes
 *   meanwhile, the first call resumes the partition before the second has sought. Move that work to
 *   `onPartitionsAssigned`.
 * - Two processes have the same `groupInstanceId`. Both read the same partitions until the older one crashes.
 *
 * Clients with Kafka's new consumer protocol (KIP-848) can join the group. Kafka refuses the first of them while the
 * group uses `weights`, is in a deploy, or has a topic that has just grown. In the last case, wait 15 minutes, and then
 * cause a rebalance by adding a pod.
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
