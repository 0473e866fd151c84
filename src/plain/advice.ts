// What a consumer on kafkajs' loop logs about its list of assigners.

import { customAssignerAdvice } from '../assignment/subscription'
import type { GroupProtocol } from '../cluster/requests'
import { stockName } from '../protocol'
import type { Reporter } from '../report/reporter'

/**
 * Warns once if the consumer prefers another assigner to this package's `strategies`. The list is not reordered,
 * because in Kafka its order is the user's preference.
 */
export function warnUnlessFirst(
  [first]: readonly GroupProtocol[],
  strategies: readonly string[],
  reporter: Pick<Reporter, 'warnOnce'>,
): void {
  if (!first || strategies.includes(first.name)) return
  const isCustom = first.name !== stockName
  const effect = isCustom
    ? 'this package assigns no partitions while the group uses that assigner'
    : `the group does not change to ${strategies[0]}`
  const advice = isCustom ? `. ${customAssignerAdvice}` : ''
  reporter.warnOnce(
    'assignor-not-first',
    { assigner: first.name },
    `partitionAssigners prefers ${first.name}, and ${effect}. List this package's assignor first${advice}`,
  )
}

/** Says what to do after INCONSISTENT_GROUP_PROTOCOL, with which kafkajs' loop crashes for good. */
export function logRefusedProtocols(protocols: readonly GroupProtocol[], reporter: Pick<Reporter, 'error'>): void {
  const memberProtocols = protocols.map(({ name }) => name).join(', ')
  reporter.error(
    'protocol-refused',
    { memberProtocols },
    `This member offers ${memberProtocols}, and the group uses another protocol: add the other members' assigner to partitionAssigners, after this package's assignor. If you add cooperativeStickyAssignor() after a plain assigner, also give the plain assigner keepKafkaJSLoop: true. ${customAssignerAdvice}. In a NestJS ClientKafka, remove partitionAssigners instead`,
  )
}
