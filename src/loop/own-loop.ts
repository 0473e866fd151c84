import { listOf } from '../cluster/by-topic'
import { Cluster } from '../cluster/cluster'
import type { Broker } from '../cluster/requests'
import type { KafkaJSLogger } from '../kafkajs/assigner-types'
import { assume } from '../kafkajs/assumptions'
import type { ConsumerParts } from '../kafkajs/consumer-parts'
import type { Modules, Runner } from '../kafkajs/internals'
import { metadataMaxAgeOf, settingsOf } from '../kafkajs/settings'
import type { AssignorOptions } from '../options'
import { memberOptions } from '../options/defaults'
import { namesOf, partitionsByTopic } from '../planner/partition-lists'
import type { RebalanceReport } from '../report/rebalance-report'
import type { ConsumerStatus, HandOverResult } from '../report/status'
import { StickyAssignorError } from '../support/errors'
import { CallbackCrashes } from './callback-crashes'
import { ClusterCalls } from './cluster-calls'
import { enforceRebalance } from './group/enforced-rebalance'
import { createGroup, type Group } from './group/group'
import { Health } from './health/health'
import { Run } from './run/run'
import { RunSupervisor } from './run/supervisor'
import { Client } from './sockets/client'
import { Sockets } from './sockets/connection'

/** Why a `run()` cannot use this package's loop. */
export type Unfit = { readonly reason: 'internals'; readonly missing: string }

/** Runs a consumer with this package's member and consume loop, in place of those of kafkajs. */
export class OwnLoop {
  private readonly client: Client
  private readonly group: Group
  private readonly health: Health
  private readonly supervisor: RunSupervisor
  private readonly calls: ClusterCalls
  private options: AssignorOptions = {}

  /**
   * @param onBypassed called if kafkajs sends a JoinGroup itself, instead of letting this package run the consumer.
   *   Returns the coordinator object that kafkajs has to use from then on.
   */
  constructor(
    { cluster, life, reporter, inBackground, readable }: ConsumerParts,
    logger: KafkaJSLogger,
    onBypassed: (coordinator: Broker) => Broker,
  ) {
    const sessionMs = () => this.supervisor.latest?.membership.sessionMs ?? 0
    const isRunning = () => this.supervisor.live !== null
    this.client = new Client(cluster, sessionMs, inBackground, isRunning, reporter)
    const sockets = new Sockets(this.client)
    const brokers = new Cluster(sockets.connect, metadataMaxAgeOf(cluster))
    this.group = createGroup(brokers, reporter, inBackground, readable)
    this.health = new Health(this.group, () => this.supervisor.shouldRun)
    const callbackCrashes = new CallbackCrashes(this.group.assignedCalls)
    this.supervisor = new RunSupervisor(logger, life, reporter, (error, willRestart) => {
      this.health.crashed(error, willRestart)
      callbackCrashes.delayRestart(error)
    })
    this.calls = new ClusterCalls(cluster, sockets, this.supervisor, this.group.coordinator, onBypassed)
  }

  configure(strategies: readonly string[], options: AssignorOptions): void {
    this.options = options
    this.group.configure(strategies, options)
    this.group.callbacks.options = options
  }

  /** Leaves the consumer to kafkajs' loop for good. */
  withdraw(): void {
    this.calls.withdraw()
  }

  status(): ConsumerStatus {
    const credentialsRefused = this.supervisor.shouldRun && this.client.areCredentialsRefused
    const status = { ...this.health.status(), credentialsRefused }
    const { assignedCalls, partitions } = this.group
    const overdue = status.healthy && assignedCalls.describeOverdue(namesOf(listOf(partitions.assigned)))
    return overdue ? { ...status, reason: overdue } : status
  }

  /** Ends the current run with a CRASH event. Does nothing if the consumer is not running. */
  crash(error: unknown): void {
    void this.supervisor.live?.crash(error)
  }

  async handOver(timeoutMs: number): Promise<HandOverResult> {
    const none = partitionsByTopic([])
    return this.supervisor.handOver(timeoutMs) ?? { outcome: 'complete', handedOver: none, remaining: none }
  }

  /** Returns null if the consumer does not take part in its group. */
  enforceRebalance(): Promise<RebalanceReport[]> | null {
    const membership = this.supervisor.live?.membership
    return membership?.isActive ? enforceRebalance(membership, this.group) : null
  }

  /**
   * Runs the consumer in place of kafkajs' `runner`. If that is not possible, returns the reason.
   *
   * @throws StickyAssignorError for an invalid option.
   */
  start(runner: Runner, modules: Modules): Promise<void> | Unfit {
    try {
      assume({ runner, consumerGroup: runner.consumerGroup })
      const started = this.supervisor.start(runner, () => this.createRun(runner, modules))
      this.group.reporter.started(() => (this.supervisor.shouldRun ? this.status() : null))
      return started
    } catch (error) {
      if (error instanceof StickyAssignorError) throw error
      return { reason: 'internals', missing: (error as Error).message }
    }
  }

  private createRun(runner: Runner, modules: Modules): Run {
    const settings = settingsOf(runner)
    this.group.subscription.check(runner.consumerGroup.topicsSubscribed)
    const options = memberOptions(this.options, { ...settings.group, heartbeatInterval: settings.heartbeatInterval })
    const run = new Run(runner, settings, modules, this.group, options, {
      started: () => this.health.started(),
      crashed: error => this.supervisor.crashed(runner, error),
    })
    const { membership, records } = run
    const { hangs, obstacles, commits, lags } = run.loop
    this.health.watch({ membership, records, hangs, obstacles, commits: commits.queue, lags })
    return run
  }
}
