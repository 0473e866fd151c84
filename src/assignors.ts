import { type Consumer, consumerOf } from './consumer'
import { type ConsumerStatus, notStarted } from './health'
import type { Assigner, AssignerConfig } from './kafkajs/assigner-types'
import { type AssignorOptions, validateOptions } from './options'
import type { Strategy } from './planner/types'

/** An element of `partitionAssigners`. */
export interface PartitionAssigner {
  (config: AssignerConfig): Assigner
  /** The consumer's status, for health probes (docs/health.md). If consumers share this assigner, the newest one is reported. */
  status(): ConsumerStatus
}

/** Creates an element of `partitionAssigners`. The factory itself can also be listed there, and then uses the defaults. */
export interface AssignorFactory {
  (config: AssignerConfig): Assigner
  (options?: AssignorOptions): PartitionAssigner
}

/**
 * Sticky assignment with incremental rebalancing (KIP-429), under Kafka's protocol name `cooperative-sticky`.
 * Partitions that do not move are consumed throughout a rebalance. Other clients with this protocol can share the
 * group.
 *
 * If `partitionAssigners` lists another assigner too, the consumer rebalances eagerly, as Java's does.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const cooperativeStickyAssignor = factory('cooperativeStickyAssignor', 'cooperative-sticky')

/**
 * Sticky assignment (KIP-54) under Kafka's protocol name `sticky`: balanced, and with as few moved partitions as any
 * balanced assignment can have. Rebalances are eager. The wire format is Java's, so other clients can share the group.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const stickyAssignor = factory('stickyAssignor', 'sticky')

/**
 * Kafka's range assignment under the protocol name `range`: of each topic every member gets a contiguous range, so that
 * topics with equal partition counts are co-partitioned.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const rangeAssignor = factory('rangeAssignor', 'range')

/**
 * Kafka's round robin assignment under the protocol name `roundrobin` (kafkajs' own calls itself `RoundRobinAssigner`
 * and ignores the other members' subscriptions).
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const roundRobinAssignor = factory('roundRobinAssignor', 'roundrobin')

function factory(name: string, strategy: Strategy): AssignorFactory {
  function create(config: AssignerConfig): Assigner
  function create(options?: AssignorOptions): PartitionAssigner
  function create(argument?: AssignorOptions | AssignerConfig): PartitionAssigner | Assigner {
    if (isAssignerConfig(argument)) return consumerOf(argument).assigner(strategy, {})
    const options = validateOptions(name, argument)
    let consumer: Consumer | null = null
    return Object.assign(
      (config: AssignerConfig) => {
        consumer = consumerOf(config)
        return consumer.assigner(strategy, options)
      },
      { status: () => consumer?.status() ?? unused },
    )
  }
  return create
}

const unused: ConsumerStatus = { ...notStarted, reason: 'no consumer uses this assigner yet' }

/** Whether a factory was called by kafkajs, which passes `groupId` and `cluster`, rather than by the user. */
function isAssignerConfig(value: unknown): value is AssignerConfig {
  return typeof value === 'object' && value !== null && 'groupId' in value && 'cluster' in value
}
