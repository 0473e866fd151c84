/**
 * The protocol name of kafkajs' own assigner. A group uses this protocol while its members share no other, as when one
 * of them runs stock kafkajs.
 */
export const stockName = 'RoundRobinAssigner'

/** The only protocol under which members keep their partitions during a rebalance (KIP-429). */
export const cooperativeName = 'cooperative-sticky'
