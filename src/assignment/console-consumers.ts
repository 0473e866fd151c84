import { instanceOf } from '../protocol/member-ids'

/** The default client id of `kafka-console-consumer`. */
const clientId = 'console-consumer'

/**
 * The ids of the members that are Kafka's console consumer. Such a member must get no partitions, because it commits the
 * records that it prints, and the service would never see those. If all members have the tool's client id, it is the
 * service's own.
 */
export function consoleConsumersOf(members: readonly { readonly memberId: string }[]): ReadonlySet<string> {
  const ids = members.map(({ memberId }) => memberId).filter(id => instanceOf(id) === clientId)
  return new Set(ids.length < members.length ? ids : [])
}
