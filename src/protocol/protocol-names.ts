/** The protocol name of kafkajs' own assigner. A group uses it as long as one member runs stock kafkajs. */
export const stockName = 'RoundRobinAssigner'

/** The only protocol under which members keep their partitions during a round (KIP-429). */
export const cooperativeName = 'cooperative-sticky'
