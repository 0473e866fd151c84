import type { GroupConfig } from '../../cluster/requests'

/**
 * The length of a member's lease: for how many ms after an acknowledged heartbeat the coordinator certainly lets the
 * member keep its partitions. The coordinator removes a silent member when its session times out, or when a rebalance
 * has waited `rebalanceTimeout` for it.
 */
export const leaseOf = (config: GroupConfig): number => Math.min(config.sessionTimeout, config.rebalanceTimeout)
