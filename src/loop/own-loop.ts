import { checkSubscription } from '../assignment/units'
import type { Broker } from '../cluster/requests'
import type { Fallback } from '../consumer/fallback'
import type { Mode } from '../consumer/mode'
import type { KafkaJSLogger } from '../kafkajs/assigner-types'
import { assume } from '../kafkajs/assumptions'
import type { Modules, Runner } from '../kafkajs/internals'
import { settingsOf } from '../kafkajs/settings'
import type { AssignorOptions } from '../options'
import { memberOptions } from '../options/defaults'
import { partitionsByTopic } from '../planner/partition-lists'
import { type PartitionList, stockName } from '../protocol'
import type { ConsumerStatus, HandOverResult } from '../report/status'
import { StickyAssignorError } from '../support/errors'
import { CallbackCrashes } from './callback-crashes'
import type { Group } from './group/group'
import { listOf } from './group/partitions'
import { Health } from './health/health'
import type { ModeSteps } from './patches'
import { Run } from './run/run'
import { RunSupervisor } from './run/supervisor'

/** The mode in which this package's member and consume loop replace those of kafkajs. */
export class OwnLoopMode implements Mode {
  readonly steps: ModeSteps
  private readonly health: Health
  private readonly supervisor: RunSupervisor

  /**
   * @param onBypassed called if kafkajs sends a JoinGroup itself, instead of letting this package run the consumer.
   *   Returns the coordinator object that kafkajs has to use from then on.
   */
  constructor(
    private readonly group: Group,
    logger: KafkaJSLogger,
    private readonly onBypassed: (coordinator: Broker) => Broker,
  ) {
    this.health = new Health(group, () => this.supervisor.shouldRun)
    const callbackCrashes = new CallbackCrashes(group.assignedCalls)
    this.supervisor = new RunSupervisor(logger, group.reporter, (error, willRestart) => {
      this.health.crashed(error, willRestart)
      callbackCrashes.delayRestart(error)
    })
    this.steps = {
      ...this.supervisor.steps,
      findGroupCoordinator: async (find, options) => this.ownCoordinator() ?? this.watchForJoin(await find(options)),
    }
  }

  get assigned(): readonly PartitionList[] {
    return listOf(this.group.partitions.assigned)
  }

  get isRunning(): boolean {
    return this.supervisor.live !== null
  }

  /** The session timeout of the newest run in ms; 0 before the first. */
  get sessionMs(): number {
    return this.supervisor.latest?.membership.sessionMs ?? 0
  }

  status(): ConsumerStatus {
    return this.health.status()
  }

  /** Ends the current run with a CRASH event. Does nothing if the consumer is not running. */
  crash(error: unknown): void {
    void this.supervisor.live?.crash(error)
  }

  async handOver(timeoutMs: number): Promise<HandOverResult> {
    const none = partitionsByTopic([])
    return this.supervisor.handOver(timeoutMs) ?? { outcome: 'complete', handedOver: none, remaining: none }
  }

  /**
   * Runs the consumer in place of kafkajs' `runner`. If that is not possible, returns the reason.
   *
   * @throws StickyAssignorError for an invalid option.
   */
  start(runner: Runner, modules: Modules, options: AssignorOptions): Promise<void> | Fallback {
    try {
      assume({ runner, consumerGroup: runner.consumerGroup })
      // The coordinator might choose a third-party assigner that the consumer lists, and only kafkajs can call that.
      const ours = [...this.group.subscription.strategies, stockName]
      const custom = runner.consumerGroup.assigners.find(({ name }) => !ours.includes(name))
      if (custom) return { reason: 'custom-assigner', assigner: custom.name }
      const started = this.supervisor.start(runner, () => this.createRun(runner, modules, options))
      this.group.reporter.started(() => (this.supervisor.shouldRun ? this.status() : null))
      return started
    } catch (error) {
      if (error instanceof StickyAssignorError) throw error
      return { reason: 'internals', missing: (error as Error).message }
    }
  }

  private createRun(runner: Runner, modules: Modules, assignorOptions: AssignorOptions): Run {
    const settings = settingsOf(runner)
    checkSubscription(this.group.subscription.coPartitioned, runner.consumerGroup.topicsSubscribed)
    const options = memberOptions(assignorOptions, { ...settings.group, heartbeatInterval: settings.heartbeatInterval })
    const run = new Run(runner, settings, modules, this.group, options, {
      started: () => this.health.started(),
      crashed: error => this.supervisor.crashed(runner, error),
    })
    const { hangs, obstacles, commits } = run.loop
    this.health.watch({ membership: run.membership, records: run.records, hangs, obstacles, commits })
    return run
  }

  /**
   * Lets `consumer.describeGroup()` use this package's connection to the coordinator, because kafkajs does not refresh
   * its own broker list while this package runs the consumer. Returns null if this package is not running the consumer.
   */
  private ownCoordinator(): Broker | null {
    if (!this.supervisor.live?.membership.isAlive) return null
    return {
      describeGroups: request => this.group.coordinator.send(broker => broker.describeGroups(request)),
    } as Broker
  }

  /**
   * Wraps the coordinator to detect a JoinGroup from kafkajs. kafkajs sends one only if it has not called this
   * package's hook, for example because another library has replaced the hook.
   */
  private watchForJoin(coordinator: Broker): Broker {
    const view: Broker = Object.create(coordinator)
    // kafkajs uses `view` for the round's other requests too, so all methods of the new coordinator are copied to it.
    view.joinGroup = request => Object.assign(view, this.onBypassed(coordinator)).joinGroup(request)
    return view
  }
}
