/** Makes sure that `check` joins and deletes no group that somebody needs. */
import { typeOf } from '../../cluster/failures'
import { now } from '../../support/timing'
import type { GroupConnection } from '../cluster/connection'
import { describeWhenStable } from '../cluster/live-group'

/** The time between two attempts to delete the group. */
const retryMs = 250

const isNotFound = (error: unknown) => typeOf(error) === 'GROUP_ID_NOT_FOUND'

/**
 * What a group is used for. `none` means that the group does not exist. An `empty` group exists, but has no members and
 * no offsets that this user can see. It may still have offsets, because a broker silently omits the offsets of topics
 * that the user may not describe.
 */
export type GroupUse = 'none' | 'empty' | 'members' | 'offsets' | 'another protocol'

/** Finds out what the group is used for. Throws if one of the requests fails. */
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

/**
 * Deletes the group. While the group is not empty, retries until the time `end`, and then throws the last error. The
 * retries are needed if the members left during the group's first rebalance: the broker then treats the group as not
 * empty until `group.initial.rebalance.delay.ms` has passed.
 */
export async function deleteGroup({ coordinator, settings: { groupId } }: GroupConnection, end: number): Promise<void> {
  while (true) {
    try {
      return await coordinator.sendWithRetries(async broker => {
        const { results } = await broker.deleteGroups([groupId])
        if (results[0]?.error) throw results[0].error
      })
    } catch (error) {
      if (isNotFound(error)) return
      if (typeOf(error) !== 'NON_EMPTY_GROUP' || now() + 2 * retryMs > end) throw error
      await coordinator.sleep(retryMs)
    }
  }
}
