import { Cluster } from './cluster/cluster'
import type { Broker } from './cluster/requests'
import { StickyAssignorError } from './errors'
import type { HandOverResult } from './group/hand-over/hand-over'
import { createGroup, type Group } from './group/membership'
import { checkSubscription } from './group/units'
import { type ConsumerStatus, Health } from './health'
import type { Assigner, AssignerConfig } from './kafkajs/assigner-types'
import { assume } from './kafkajs/assumptions'
import { CallbackCrashes } from './kafkajs/callback-crashes'
import { hookRunner } from './kafkajs/hook'
import type { KafkaJSCluster, Modules, Runner } from './kafkajs/internals'
import { PlansOnlyMember } from './kafkajs/plans-only/plans-only-member'
import { repair } from './kafkajs/repairs'
import { ServiceFunctions } from './kafkajs/repairs/service-functions'
import { Run } from './kafkajs/run/run'
import { RunSupervisor } from './kafkajs/run/supervisor'
import { metadataMaxAgeOf, settingsOf } from './kafkajs/settings'
import { clientIdOf, connectionsOf, onCrashEvent } from './kafkajs/sockets/connection'
import { invalidOption } from './option-checks'
import { type AssignorOptions, memberOptions, mergeOptions } from './options'
import { namesOf, partitionsByTopic } from './partition-lists'
import { environment } from './permissions'
import type { Strategy } from './planner/types'
import { stockName } from './protocol'
import { Reporter } from './report/reporter'
import { hasMockTimers } from './timing'

/** If this environment variable is 1, kafkajs runs its own consume loop, and this package only computes assignments. */
const plansOnlyVariable = 'KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY'

/** Creates and connects this package's objects for one kafkajs consumer. All assigners of that consumer share it. */
export class Consumer {
  private readonly group: Group
  private readonly health: Health
  private readonly plansOnlyMember: PlansOnlyMember
  private readonly supervisor: RunSupervisor
  private readonly callbackCrashes: CallbackCrashes
  /**
   * Set as soon as it is known that kafkajs runs its own consume loop. `missing` says why, usually with the name of a
   * missing kafkajs internal; it is null if no warning is due.
   */
  private fallback: { readonly missing: string | null } | undefined

  constructor(
    { groupId, logger }: AssignerConfig,
    kafkajs: KafkaJSCluster,
    private options: AssignorOptions,
  ) {
    const reporter = new Reporter(groupId, logger.namespace?.('StickyAssignor') ?? logger)
    const sessionMs = () => this.supervisor.latest?.membership.sessionMs ?? 0
    const cluster = new Cluster(connectionsOf(kafkajs, sessionMs, reporter), metadataMaxAgeOf(kafkajs))
    this.group = createGroup(cluster, reporter)
    this.callbackCrashes = new CallbackCrashes(this.group.assignedCalls)
    this.health = new Health(this.group.partitions, reporter)
    this.supervisor = new RunSupervisor(logger, (error, willRestart) => {
      this.health.crashed(error, willRestart)
      this.callbackCrashes.delayRestart(error)
    })
    void onCrashEvent(kafkajs, error => this.fallback && this.callbackCrashes.delayRestart(error))
    this.plansOnlyMember = new PlansOnlyMember(this.group, () => this.warnOfFallback())
    void clientIdOf(kafkajs).then(clientId => reporter.setClientId(clientId))
    if (options.plansOnly) this.fallBack(null)
    else if (/^(1|true)$/i.test(environment(plansOnlyVariable) ?? '')) this.fallBack(plansOnlyVariable)
    else this.takeOver(kafkajs)
    this.plansOnlyMember.install(kafkajs, () => this.ownCoordinator())
  }

  status(): ConsumerStatus {
    const { partitions, assignedCalls } = this.group
    const status = { ...this.health.status(), ...this.plansOnlyMember.status() }
    const assigned = this.fallback
      ? namesOf(this.plansOnlyMember.assigned)
      : partitions.assigned.map(({ name }) => name)
    const overdue = status.healthy && assignedCalls.describeOverdue(assigned)
    return overdue ? { ...status, reason: overdue } : status
  }

  async handOver(timeoutMs: number): Promise<HandOverResult> {
    if (this.supervisor.latest) return this.supervisor.latest.handOver(timeoutMs)
    const { assigned } = this.plansOnlyMember
    return {
      outcome: this.fallback ? 'eager' : 'complete',
      handedOver: partitionsByTopic([]),
      remaining: partitionsByTopic(assigned),
    }
  }

  /**
   * Creates the assigner object that kafkajs expects. kafkajs calls its `protocol` and `assign` methods only in the
   * fallback case, in which this package has not taken over and kafkajs runs its own consume loop.
   */
  assigner(name: Strategy, options: AssignorOptions): Assigner {
    const { reporter, callbacks, subscription, leader } = this.group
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
      assign: ({ members }) => this.plansOnlyMember.assign(members),
    }
  }

  private takeOver(cluster: KafkaJSCluster): void {
    try {
      assume({ cluster })
      repair(cluster, new ServiceFunctions(() => this.supervisor.live !== null, this.group.reporter))
      hookRunner(cluster, (runner, modules) => this.start(runner, modules))
    } catch (error) {
      this.fallBack((error as Error).message)
    }
  }

  private start(runner: Runner, modules: Modules): Promise<void> | null {
    try {
      assume({ runner, consumerGroup: runner.consumerGroup })
      // If the consumer also lists a third-party assigner, the coordinator might choose that one, and only kafkajs can
      // call it. Returning null leaves such a consumer to kafkajs' own consume loop.
      const { strategies } = this.group.subscription
      const isOurs = ({ name }: { name: string }) => name === stockName || strategies.includes(name)
      if (!runner.consumerGroup.assigners.every(isOurs)) return this.fallBack(null)
      return this.supervisor.start(runner, () => this.createRun(runner, modules))
    } catch (error) {
      if (error instanceof StickyAssignorError) throw error
      return this.fallBack((error as Error).message)
    }
  }

  private fallBack(missing: string | null): null {
    this.fallback = { missing }
    return null
  }

  private createRun(runner: Runner, modules: Modules): Run {
    const settings = settingsOf(runner)
    checkSubscription(this.group.subscription.coPartitioned, runner.consumerGroup.topicsSubscribed)
    const options = memberOptions(this.options, { ...settings.group, heartbeatInterval: settings.heartbeatInterval })
    const run = new Run(runner, settings, modules, this.group, options, {
      started: () => this.health.started(),
      crashed: error => this.supervisor.crashed(runner, error),
    })
    const { progress, commits } = run.loop
    this.health.watch({ membership: run.membership, records: run.records, progress, commits })
    return run
  }

  /**
   * Lets `consumer.describeGroup()` use this package's connection to the coordinator, because kafkajs stops refreshing
   * its own broker list after the takeover. Returns null if this package is not running the consumer.
   */
  private ownCoordinator(): Pick<Broker, 'describeGroups'> | null {
    if (!this.supervisor.live?.membership.isAlive) return null
    return { describeGroups: request => this.group.coordinator.send(broker => broker.describeGroups(request)) }
  }

  private warnOfFallback(): void {
    // If no reason is known yet, kafkajs has never called the hook on `Runner.prototype.start`.
    this.fallback ??= { missing: 'Runner.prototype.start' }
    const { missing } = this.fallback
    if (missing === null) return
    const why =
      missing === plansOnlyVariable
        ? `${plansOnlyVariable} is set`
        : `Missing kafkajs internals: ${missing}. Use kafkajs 2.2, bundle it together with this package or bundle neither, and do not mangle property names`
    this.group.reporter.warnOnce(
      'eager-instead',
      { missing },
      `kafkajs runs its own consume loop, and this package only computes assignments: all partitions pause in a rebalance, and groupInstanceId has no effect. ${why}`,
    )
  }
}

const consumers = new WeakMap<object, Consumer>()

/** Returns a kafkajs consumer's `Consumer`, creating it on first use. Each kafkajs consumer has its own `cluster`. */
export function consumerOf(config: AssignerConfig, options: AssignorOptions): Consumer {
  const cluster = config.cluster as KafkaJSCluster
  if (typeof cluster?.findGroupCoordinator !== 'function')
    throw invalidOption(
      'cluster',
      'cluster: expected the cluster that kafkajs passes to the factories in partitionAssigners',
    )
  if (hasMockTimers)
    throw new StickyAssignorError(
      'STICKY_ERR_MOCK_TIMERS',
      'mock.timers',
      'mock.timers of node:test was enabled before kafkajs-sticky-assignor was loaded; import the package first',
    )
  if (!consumers.has(cluster)) consumers.set(cluster, new Consumer(config, cluster, options))
  return consumers.get(cluster)!
}
