import { Cluster } from '../cluster/cluster'
import type { Assigner, AssignerConfig } from '../kafkajs/assigner-types'
import { assume } from '../kafkajs/assumptions'
import { clientIdOf } from '../kafkajs/client'
import type { KafkaJSCluster, Modules, Runner } from '../kafkajs/internals'
import { guardLogger } from '../kafkajs/loggers'
import { metadataMaxAgeOf } from '../kafkajs/settings'
import { createGroup, type Group } from '../loop/group/group'
import { hookRunner } from '../loop/hook'
import { OwnLoopMode } from '../loop/own-loop'
import { patchCluster, patchPools, workaroundsFor } from '../loop/patches'
import { connectionsOf } from '../loop/sockets/connection'
import { ServiceFunctions } from '../loop/workarounds/service-functions'
import type { AssignorOptions } from '../options'
import { mergeOptions } from '../options/validate'
import { KafkaJSLoopMode } from '../plain/kafkajs-loop'
import { namesOf } from '../planner/partition-lists'
import type { Strategy } from '../planner/types'
import { Reporter } from '../report/reporter'
import type { ConsumerStatus, HandOverResult } from '../report/status'
import { guardedBy } from '../support/background'
import { StickyAssignorError } from '../support/errors'
import { invalidOption } from '../support/option-checks'
import { hasMockTimers } from '../support/timing'
import { type Fallback, fallbackUnless, isPlainByDefault, refuseOwnLoop, requestedFallback } from './fallback'

const hookBypassed: Fallback = { reason: 'internals', missing: 'Runner.prototype.start' }

/**
 * Creates this package's objects for one kafkajs consumer, and chooses the mode: this package's own consume loop, or
 * kafkajs' loop. All assigners of the kafkajs consumer share one instance, which the first creates.
 */
export class Consumer {
  private readonly group: Group
  private mode: OwnLoopMode | KafkaJSLoopMode
  private options: AssignorOptions
  /** The strategy of the first assignor, if that assignor keeps kafkajs' loop only by default. */
  private readonly plainByDefault: Strategy | null

  constructor(
    { groupId, logger }: AssignerConfig,
    private readonly kafkajs: KafkaJSCluster,
    first: Strategy,
    options: AssignorOptions,
  ) {
    this.plainByDefault = options.keepKafkaJSLoop === undefined && isPlainByDefault(first) ? first : null
    this.options = this.plainByDefault ? { ...options, keepKafkaJSLoop: true } : options
    guardLogger(logger)
    const reporter = new Reporter(groupId, logger.namespace?.('StickyAssignor') ?? logger)
    reporter.configure(options)
    const inBackground = guardedBy(error => {
      reporter.internalError(error)
      this.ownLoop?.crash(error)
    })
    inBackground(async () => reporter.setClientId(await clientIdOf(kafkajs)))

    let fallback = requestedFallback(this.options, reporter) ?? fallbackUnless(() => assume({ cluster: kafkajs }))
    const isRunning = () => this.ownLoop?.isRunning ?? false
    const sessionMs = () => this.ownLoop?.sessionMs ?? 0
    const workarounds = fallback ? undefined : workaroundsFor(kafkajs, new ServiceFunctions(isRunning, reporter))
    const connections = connectionsOf(kafkajs, patchPools(kafkajs, workarounds), sessionMs, inBackground, reporter)
    patchCluster(kafkajs, workarounds, connections, () => this.mode.steps)
    fallback ??= fallbackUnless(() => hookRunner(kafkajs, (runner, modules) => this.start(runner, modules)))

    this.group = createGroup(new Cluster(connections.connect, metadataMaxAgeOf(kafkajs)), reporter, inBackground)
    this.mode = fallback
      ? new KafkaJSLoopMode(this.group, kafkajs, fallback, () => this.options)
      : new OwnLoopMode(this.group, logger, coordinator => this.fallBack(hookBypassed).observe(coordinator))
  }

  status(): ConsumerStatus {
    const status = this.mode.status()
    const overdue = status.healthy && this.group.assignedCalls.describeOverdue(namesOf(this.mode.assigned))
    return overdue ? { ...status, reason: overdue } : status
  }

  handOver(timeoutMs: number): Promise<HandOverResult> {
    return this.mode.handOver(timeoutMs)
  }

  /**
   * Creates the assigner object that kafkajs expects. kafkajs calls its `protocol` and `assign` methods only if
   * kafkajs runs its own consume loop.
   */
  assigner(name: Strategy, options: AssignorOptions): Assigner {
    const { reporter, callbacks, subscription, leader } = this.group
    if (this.plainByDefault) refuseOwnLoop(this.plainByDefault, name, options)
    this.options = mergeOptions(this.options, options)
    reporter.configure(this.options)
    callbacks.configure(this.options)
    leader.configure(this.options)
    subscription.configure([...subscription.strategies, name], this.options)
    return {
      name,
      // The version of Kafka's ConsumerProtocolSubscription format in which `protocol` below encodes the subscription.
      version: 3,
      protocol: ({ topics }) => {
        subscription.subscribe(topics)
        return subscription.encodeFor(name)
      },
      assign: ({ members }) => this.fallBack(hookBypassed).assign(members),
    }
  }

  private start(runner: Runner, modules: Modules): Promise<void> | null {
    if (!this.ownLoop) return null
    const started = this.ownLoop.start(runner, modules, this.options)
    if (!('reason' in started)) return started
    this.fallBack(started)
    return null
  }

  /**
   * Switches permanently to kafkajs' own consume loop. If the consumer has switched already, the first reason is kept.
   */
  private fallBack(fallback: Fallback): KafkaJSLoopMode {
    if (this.mode instanceof OwnLoopMode)
      this.mode = new KafkaJSLoopMode(this.group, this.kafkajs, fallback, () => this.options)
    return this.mode
  }

  private get ownLoop(): OwnLoopMode | undefined {
    return this.mode instanceof OwnLoopMode ? this.mode : undefined
  }
}

const consumers = new WeakMap<object, Consumer>()

/**
 * Returns a kafkajs consumer's `Consumer`, creating it on first use. Each kafkajs consumer has its own `cluster`.
 *
 * @throws StickyAssignorError if neither mode could run the consumer.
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
