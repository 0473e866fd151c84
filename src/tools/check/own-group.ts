/** Makes sure that `check` joins and deletes no group that somebody needs. */
import { backoffMs, isTransient, typeOf } from '../../cluster/failures'
import type { Address, Broker } from '../../cluster/requests'
import { now } from '../../timing'
import type { GroupConnection } from '../cluster/connection'
import { describeWhenStable } from '../cluster/live-group'

/** kafkajs' broker has this request too. No consumer sends it. */
interface DeletingBroker extends Broker {
  deleteGroups(groupIds: string[]): Promise<{ results: { error?: unknown }[] }>
}

/** How long the deletion is retried, for example while the broker still counts a member that is leaving. */
const retryMs = 2000

const isNotFound = (error: unknown) => typeOf(error) === 'GROUP_ID_NOT_FOUND'

/**
 * What a group is used for. An `empty` one exists, with no members and no offsets that this user can see. It may still
 * have offsets, because a broker silently leaves out those of topics that the user may not describe.
 */
export type GroupUse = 'none' | 'empty' | 'members' | 'offsets' | 'another protocol'

/** Throws if the broker does not answer each of the questions. */
export async function useOf(connection: GroupConnection): Promise<GroupUse> {
  const { coordinator, settings } = connection
  const { state, members } = await describeWhenStable(connection, now() + settings.timeoutMs)
  if (members.length > 0 || /Rebalance/.test(state)) return 'members'
  const { groups } = await coordinator.sendWithRetries(broker => broker.listGroups())
  const exists = groups.some(({ groupId }) => groupId === settings.groupId)
  // DescribeGroups calls a group of the new consumer protocol (KIP-848) dead, even if it has members.
  if (exists && state === 'Dead') return 'another protocol'
  if (await hasOffsets(connection)) return 'offsets'
  return exists ? 'empty' : 'none'
}

export async function hasOffsets({ coordinator, settings: { groupId } }: GroupConnection): Promise<boolean> {
  // With an empty topic list, OffsetFetch returns the group's committed offsets for all topics.
  const { responses } = await coordinator
    .sendWithRetries(broker => broker.offsetFetch({ groupId, topics: [] }))
    .catch(error => (isNotFound(error) ? { responses: [] } : Promise.reject(error)))
  const results = responses.flatMap(({ partitions }) => partitions)
  for (const { error } of results) if (error) throw error
  return results.some(({ offset }) => Number(offset) >= 0)
}

export async function findCoordinator({ coordinator, settings: { groupId } }: GroupConnection): Promise<Address> {
  const request = { groupId, coordinatorType: 0 }
  return (await coordinator.sendWithRetries(broker => broker.findGroupCoordinator(request))).coordinator
}

/** Throws the last error if the group stays. */
export async function deleteGroup(connection: GroupConnection): Promise<void> {
  const { cluster, settings } = connection
  const end = now() + retryMs
  for (let attempts = 1; ; attempts++) {
    const address = await findCoordinator(connection)
    // The coordinator's own connections add `groupInstanceId` to each request, which this one's plain list cannot take.
    const error = await cluster
      .send(address, broker => (broker as DeletingBroker).deleteGroups([settings.groupId]))
      .then(
        ({ results }) => results[0]?.error,
        error => error,
      )
    if (!error || isNotFound(error)) return
    if (now() > end || !(isTransient(error) || typeOf(error) === 'NON_EMPTY_GROUP')) throw error
    await connection.coordinator.sleep(backoffMs(attempts))
  }
}
