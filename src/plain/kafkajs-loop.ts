import type { Broker, GroupMember, MemberAssignment } from '../cluster/requests'
import {
  type Fallback,
  logRefusedProtocols,
  warnOfFallback,
  warnOfIgnoredOptions,
  warnUnlessFirst,
} from '../consumer/fallback'
import type { Mode } from '../consumer/mode'
import { onCrashEvent } from '../kafkajs/client'
import type { CrashEvent, KafkaJSCluster } from '../kafkajs/internals'
import { CallbackCrashes } from '../loop/callback-crashes'
import type { Group } from '../loop/group/group'
import type { ModeSteps } from '../loop/patches'
import type { AssignorOptions } from '../options'
import { defaultMaxPollIntervalMs } from '../options/defaults'
import { partitionsByTopic, sizeOf } from '../planner/partition-lists'
import type { PartitionList } from '../protocol'
import type { HandOverResult } from '../report/status'
import { type ConsumerStatus, describeHang, needsAttention, notStarted } from '../report/status'
import { describeError } from '../support/errors'
import { dateOf } from '../support/timing'
import { FetchGate } from './fetch-gate'
import { FormerLeaders } from './former-leaders'
import { KafkaJSLoopMember } from './kafkajs-loop-member'

/**
 * The mode in which kafkajs joins, fetches and commits by itself. This package computes assignments, calls the
 * callbacks, reports on rebalances, also offers kafkajs' default protocol, and keeps kafkajs from joining again when a
 * partition changes its broker.
 */
export class KafkaJSLoopMode implements Mode {
  readonly steps: ModeSteps
  private readonly member: KafkaJSLoopMember
  /** Describes the crash that makes the consumer unhealthy until it has rejoined its group; null if there is none. */
  private failure: string | null = null
  private handOverResult: HandOverResult | null = null

  constructor(
    private readonly group: Group,
    private readonly kafkajs: KafkaJSCluster,
    fallback: Fallback,
    /** A function, because a further assigner of the consumer can add options after this mode was chosen. */
    options: () => AssignorOptions,
  ) {
    const gate = new FetchGate()
    const formerLeaders = new FormerLeaders()
    this.member = new KafkaJSLoopMember(group, gate, {
      joining: protocols => {
        warnOfFallback(fallback, group.reporter)
        warnOfIgnoredOptions(options(), group.reporter)
        warnUnlessFirst(protocols, group.subscription.strategies, group.reporter)
      },
      refused: protocols => logRefusedProtocols(protocols, group.reporter),
      synced: () => formerLeaders.positionsDropped(),
      started: () => (this.failure = this.handOverResult = null),
      ended: () => group.assignedCalls.runEnded(this.maxPollIntervalMs),
    })
    this.steps = {
      connect: gate.connect,
      findBroker: formerLeaders.findBroker,
      findGroupCoordinator: async (find, options) => this.observe(await find(options)),
      refreshMetadata: formerLeaders.refreshMetadata,
      refreshMetadataIfNecessary: refresh =>
        group.callbacks.hasOnPartitionsAssigned ? gate.refreshMetadataIfNecessary(refresh) : refresh(),
      disconnect: async disconnect => {
        // After a crash nobody awaits kafkajs' disconnect, so an exception here would end the process.
        if (this.member.state !== 'stopped')
          await this.member.disconnect().catch(error => group.reporter.internalError(error))
        await disconnect()
      },
    }
    const callbackCrashes = new CallbackCrashes(group.assignedCalls)
    const onCrash = ({ error, restart }: CrashEvent) => {
      callbackCrashes.delayRestart(error)
      // kafkajs emits CRASH only after `restartOnFailure` has returned. By then the service may have run the consumer
      // again. If the member has joined since (`lastRound`), the crash is over and is ignored.
      if (!this.member.lastRound && needsAttention(error, restart)) this.failure = describeError(error)
    }
    group.inBackground(() => onCrashEvent(kafkajs, crash => group.inBackground(() => onCrash(crash))))
  }

  get assigned(): readonly PartitionList[] {
    return this.member.assigned
  }

  /** The fields about handlers and hand-overs keep their initial values, because this mode sees neither. */
  status(): ConsumerStatus {
    const { state, since, lastRound } = this.member
    // kafkajs goes on sending heartbeats while `onPartitionsAssigned` hangs, so no other probe would notice that.
    const silence = { of: 'onPartitionsAssigned', ms: this.group.assignedCalls.longestMs }
    const problem = this.failure ?? describeHang(silence, this.maxPollIntervalMs) ?? lastRound?.splitUnit
    return {
      ...notStarted,
      state,
      since: dateOf(since),
      partitions: sizeOf(this.assigned),
      ready: lastRound !== null,
      healthy: !problem,
      reason: problem ?? state,
    }
  }

  private get maxPollIntervalMs(): number {
    return defaultMaxPollIntervalMs(this.member.sessionMs)
  }

  async handOver(): Promise<HandOverResult> {
    const remaining = partitionsByTopic(this.assigned)
    return (this.handOverResult ??= { outcome: 'eager', handedOver: partitionsByTopic([]), remaining })
  }

  assign(members: readonly GroupMember[]): Promise<MemberAssignment[]> {
    return this.member.assign(members)
  }

  /**
   * Called when kafkajs has looked up the coordinator, which it does before each rebalance round. Returns a wrapper
   * that kafkajs has to use in place of `coordinator`, so that this package sees the group requests.
   */
  observe(coordinator: Broker): Broker {
    const metadata = this.kafkajs.brokerPool?.metadata
    if (metadata) this.group.cluster.update(metadata)
    return this.member.observe(coordinator)
  }
}
