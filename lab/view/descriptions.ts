import type { Strategy } from '../../src/tools/kafka-sticky'

/** Whether a strategy tries to keep partitions with their previous owners. Only such strategies give a reason for each move. */
export const isSticky = (strategy: Strategy): boolean => strategy !== 'range' && strategy !== 'roundrobin'

/** The texts that the page shows for each strategy: a `subtitle` below its name, and the `rule` by which it assigns partitions. */
export const descriptions: Record<Strategy, { subtitle: string; rule: string }> = {
  range: {
    subtitle: 'Kafka’s, eager',
    rule: 'Splits each topic separately into ranges, in order of member ids. Ignores previous owners.',
  },
  roundrobin: {
    subtitle: 'Kafka’s, eager',
    rule: 'Assigns all partitions in turn, in order of member ids. Ignores previous owners.',
  },
  'kafka-sticky': {
    subtitle: 'Kafka’s Java clients, eager',
    rule: 'Java’s StickyAssignor: optimal if all subscriptions are equal, an approximation otherwise.',
  },
  sticky: {
    subtitle: 'this package, eager',
    rule: 'Balance first, then as few moves as any plan of that balance can have, then topics spread evenly.',
  },
  'cooperative-sticky': {
    subtitle: 'this package, cooperative',
    rule: 'The same plan as sticky, in two rounds: moving partitions are revoked first, and the others keep being consumed.',
  },
}
