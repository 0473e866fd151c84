import { type Consumer, consumerOf } from './consumer'
import { type ConsumerStatus, notStarted } from './health'
import type { Assigner, AssignerConfig } from './kafkajs/assigner-types'
import { type AssignorOptions, validateOptions } from './options'
import type { Strategy } from './planner/types'

/** What an assignor factory returns: a function to list in the `partitionAssigners` option of `kafka.consumer()`. */
export interface Assignor {
  (config: AssignerConfig): Assigner
  /** The status of the newest consumer that uses this assigner, for health probes (docs/health.md). */
  status(): ConsumerStatus
}

/**
 * The type of `cooperativeStickyAssignor` and the other assignor factories. In `partitionAssigners`, list either the result of a
 * call, `stickyAssignor(options)`, or the factory itself, `stickyAssignor`, which uses the default options.
 */
export interface AssignorFactory {
  (config: AssignerConfig): Assigner
  (options?: AssignorOptions): Assignor
}

/**
 * Sticky assignment with incremental rebalancing (KIP-429), under Kafka's protocol name `cooperative-sticky`. Partitions that do
 * not move are consumed throughout a rebalance. Other clients with this protocol can share the group.
 *
 * If `partitionAssigners` lists another assigner too, the consumer rebalances eagerly: like the Java consumer, it then gives up
 * all its partitions at each rebalance.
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
 * Kafka's range assignment under the protocol name `range`. Every member gets a contiguous range of each topic's partitions, so
 * that topics with equal partition counts are co-partitioned.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const rangeAssignor = factory('rangeAssignor', 'range')

/**
 * Kafka's round robin assignment under the protocol name `roundrobin`. It differs from kafkajs' built-in assigner, which
 * has the protocol name `RoundRobinAssigner` and ignores the other members' subscriptions.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_OPTION if an option is unknown or invalid.
 */
export const roundRobinAssignor = factory('roundRobinAssignor', 'roundrobin')

function factory(name: string, strategy: Strategy): AssignorFactory {
  function create(config: AssignerConfig): Assigner
  function create(options?: AssignorOptions): Assignor
  function create(argument?: AssignorOptions | AssignerConfig): Assignor | Assigner {
    if (isAssignerConfig(argument)) return consumerOf(argument, {}).assigner(strategy, {})
    const options = validateOptions(name, argument)
    let consumer: Consumer | null = null
    return Object.assign(
      (config: AssignerConfig) => {
        consumer = consumerOf(config, options)
        return consumer.assigner(strategy, options)
      },
      { status: () => consumer?.status() ?? unused },
    )
  }
  return create
}

const unused: ConsumerStatus = { ...notStarted, reason: 'no consumer uses this assigner yet' }

/** Whether an assignor factory was called by kafkajs, which passes `groupId` and `cluster`, and not by the user. */
function isAssignerConfig(value: unknown): value is AssignerConfig {
  return typeof value === 'object' && value !== null && 'groupId' in value && 'cluster' in value
}
