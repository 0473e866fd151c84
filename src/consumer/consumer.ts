import type { Assigner, AssignerConfig } from '../kafkajs/assigner-types'
import { assume } from '../kafkajs/assumptions'
import { clientIdOf } from '../kafkajs/client'
import type { ConsumerParts } from '../kafkajs/consumer-parts'
import { watchSubscribe } from '../kafkajs/failed-subscriptions'
import type { KafkaJSCluster, Modules, Runner } from '../kafkajs/internals'
import { guardLogger } from '../kafkajs/loggers'
import { ServiceLife } from '../kafkajs/service-life'
import { wrap } from '../kafkajs/steps'
import type * as Loop from '../loop'
import type { OwnLoop } from '../loop/own-loop'
import type { AssignorOptions } from '../options'
import { mergeOptions } from '../options/validate'
import { PlainAssigner } from '../plain/assigner'
import type { Strategy } from '../planner/types'
import type { RebalanceReport } from '../report/rebalance-report'
import { Reporter } from '../report/reporter'
import type { ConsumerStatus, HandOverResult } from '../report/status'
import { guardedBy } from '../support/background'
import { describeError, StickyAssignorError } from '../support/errors'
import { invalidOption } from '../support/option-checks'
import { hasMockTimers } from '../support/timing'
import {
  type Fallback,
  fallbackForCustom,
  fallbackUnless,
  isPlainByDefault,
  refuseCallbacks,
  refuseOwnLoop,
  requestedFallback,
  warnOfFallback,
  warnOfIgnoredOptions,
} from './fallback'

/** Loads the package's loop, which is half of its files, only for a consumer that runs it. Bundlers follow the literal. */
const loadLoop = (): typeof Loop => require('../loop')

/**
 * Chooses who runs one kafkajs consumer: kafkajs, with a `PlainAssigner`, or this package's `OwnLoop`. All assigners of
 * the kafkajs consumer share one instance, which the first creates.
 */
export class Consumer {
  readonly groupId: string
  readonly life: ServiceLife
  private readonly parts: ConsumerParts
  private mode: PlainAssigner | OwnLoop
  /** Why kafkajs runs the consumer; undefined while this package does. */
  private fallback: Fallback | undefined
  private readonly strategies: Strategy[] = []
  /** What `assigner()` has returned. The service gets copies, which it may change. */
  private readonly assigners: Assigner[] = []
  private options: AssignorOptions
  /** The strategy of the first assignor, if that assignor keeps kafkajs' loop only by default. */
  private readonly plainByDefault: Strategy | null
  /** The error with which `run()` has refused the partition callbacks. */
  private refusal: unknown

  constructor({ groupId, logger }: AssignerConfig, cluster: KafkaJSCluster, first: Strategy, options: AssignorOptions) {
    this.plainByDefault = options.keepKafkaJSLoop === undefined && isPlainByDefault(first) ? first : null
    this.options = this.plainByDefault ? { ...options, keepKafkaJSLoop: true } : options
    this.groupId = groupId
    this.life = new ServiceLife(guardLogger(logger), cluster)
    const reporter = new Reporter(groupId, logger.namespace?.('StickyAssignor') ?? logger)
    reporter.configure(options)
    const inBackground = guardedBy(error => {
      reporter.internalError(error)
      if (!(this.mode instanceof PlainAssigner)) this.mode.crash(error)
    })
    inBackground(async () => reporter.setClientId(await clientIdOf(cluster)))
    this.parts = { cluster, life: this.life, reporter, inBackground, readable: watchSubscribe(cluster, reporter) }
    this.fallback =
      requestedFallback(this.options, reporter) ??
      fallbackUnless(() => {
        assume({ cluster })
        loadLoop().hookRunner(cluster, (runner, modules) => this.start(runner, modules))
      })
    this.mode = this.fallback
      ? new PlainAssigner(this.parts)
      : new (loadLoop().OwnLoop)(this.parts, logger, coordinator => this.plain().observe(coordinator))
  }

  /** Creates the object that kafkajs expects of an assigner. Only kafkajs' own loop calls its methods. */
  assigner(name: Strategy, options: AssignorOptions): Assigner {
    // The callbacks come first, because the advice for the other options is no way out for a service with callbacks.
    if (this.fallback) refuseCallbacks(this.fallback, this.plainByDefault, options)
    if (this.plainByDefault) refuseOwnLoop(this.plainByDefault, name, options)
    this.options = mergeOptions(this.options, options)
    this.strategies.push(name)
    this.parts.reporter.configure(this.options)
    this.mode.configure(this.strategies, this.options)
    this.assigners.push({
      name,
      // The version of Kafka's ConsumerProtocolSubscription format in which `protocol` encodes the subscription.
      version: 3,
      protocol: ({ topics }) => this.plain().protocol(name, topics),
      assign: ({ members }) => this.plain().assign(members),
    })
    return { ...this.assigners.at(-1)! }
  }

  status(): ConsumerStatus {
    const status = this.mode.status()
    return this.refusal ? { ...status, healthy: false, reason: describeError(this.refusal) } : status
  }

  handOver(timeoutMs: number): Promise<HandOverResult> {
    return this.mode.handOver(timeoutMs)
  }

  /** Returns null unless the package's loop runs the consumer, and takes part in its group. */
  enforceRebalance(): Promise<RebalanceReport[]> | null {
    return this.mode instanceof PlainAssigner ? null : this.mode.enforceRebalance()
  }

  /** Called for each `run()` and restart. Returns null to let kafkajs run its own loop. */
  private start(runner: Runner, modules: Modules): Promise<void> | null {
    if (this.mode instanceof PlainAssigner) return null
    const started = fallbackForCustom(runner, this.assigners) ?? this.mode.start(runner, modules)
    if (!('reason' in started)) return started
    this.fallBack(this.mode, started)
    return null
  }

  /** The plain assigner, for a round that kafkajs runs. */
  private plain(): PlainAssigner {
    const plain = this.mode instanceof PlainAssigner ? this.mode : this.bypassed(this.mode)
    warnOfFallback(this.fallback!, this.parts.reporter)
    warnOfIgnoredOptions(this.options, this.parts.reporter)
    return plain
  }

  /** kafkajs is about to join without having called `start`, for example because another library has replaced the hook. */
  private bypassed(loop: OwnLoop): PlainAssigner {
    try {
      return this.fallBack(loop, { reason: 'internals', missing: 'Runner.prototype.start' })
    } catch (refusal) {
      // kafkajs turns an error of its join into a crash, and `run()` rejects only if the crash fails to disconnect.
      const pending = [refusal]
      wrap(this.parts.cluster, 'disconnect', async disconnect => {
        await disconnect()
        if (pending.length > 0) throw pending.pop()
      })
      throw refusal
    }
  }

  /** Switches to kafkajs' own consume loop for good. Throws instead if the service has a partition callback. */
  private fallBack(loop: OwnLoop, fallback: Fallback): PlainAssigner {
    try {
      refuseCallbacks(fallback, null, this.options)
    } catch (refusal) {
      throw (this.refusal = refusal)
    }
    loop.withdraw()
    this.fallback = fallback
    this.mode = new PlainAssigner(this.parts)
    this.mode.configure(this.strategies, this.options)
    return this.mode
  }
}

const consumers = new WeakMap<object, Consumer>()

/**
 * Returns a kafkajs consumer's `Consumer`, creating it on first use. Each kafkajs consumer has its own `cluster`.
 *
 * @throws StickyAssignorError if neither loop could run the consumer.
 */
export function consumerOf(config: AssignerConfig, strategy: Strategy, options: AssignorOptions): Consumer {
  const cluster = config.cluster as KafkaJSCluster
  if (typeof cluster?.findGroupCoordinator !== 'function')
    throw invalidOption(
      'cluster',
      'cluster: expected the cluster that kafkajs passes to the factories in partitionAssigners',
    )
  // `assume()` looks properties up by strings, so it would take a bundle with mangled names for kafkajs 1.
  if (typeof cluster.connectionPoolBuilder?.build !== 'function')
    throw new StickyAssignorError(
      'STICKY_ERR_UNSUPPORTED_KAFKAJS',
      'kafkajs',
      `partitionAssigners: this consumer's kafkajs is too old for kafkajs-sticky-assignor, which needs kafkajs 2.2. Run "npm ls kafkajs" to see which package brings the old version. Upgrade or replace that package, or undo your change of partitionAssigners`,
    )
  if (hasMockTimers)
    throw new StickyAssignorError(
      'STICKY_ERR_MOCK_TIMERS',
      'mock.timers',
      'mock.timers of node:test was enabled before kafkajs-sticky-assignor was loaded; import the package first',
    )
  if (!consumers.has(cluster)) consumers.set(cluster, new Consumer(config, cluster, strategy, options))
  return consumers.get(cluster)!
}
