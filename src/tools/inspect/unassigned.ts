/** Tells why partitions of a stable group have no owner. */

import { listsOf } from '../../planner/input/claims'
import {
  type PartitionsByTopic,
  partitionsByTopic,
  partitionsWhere,
  sizeOf,
  subtract,
} from '../../planner/partition-lists'
import { canonicalPartitions, cooperativeName } from '../../protocol'
import { describePartitions } from '../../report/wording'
import type { LiveGroup } from '../cluster/live-group'
import { unreadReason } from '../kafkajs-round-robin'
import { strategyOf } from './request'

export function whyUnassigned(group: LiveGroup, unassigned: PartitionsByTopic) {
  const { protocol, members } = group
  const free = listsOf(unassigned)
  const isReadable = members.every(({ assignment: { problem } }) => !problem || problem.reason === 'empty')
  if (free.length === 0 || !isReadable) return { isBetweenRounds: false, unnoticed: {}, neglected: {} }
  const held = canonicalPartitions(members.flatMap(({ claims }) => claims.owned))
  const isBetweenRounds = protocol === cooperativeName && sizeOf(subtract(free, held)) < sizeOf(free)
  const known = canonicalPartitions([...held, ...members.flatMap(({ assignment }) => assignment.partitions)])
  const lastKnown = new Map(known.map(({ topic, partitions }) => [topic, partitions.at(-1)!]))
  const isStock = strategyOf(group) === 'kafkajs'
  const isNew = (topic: string, id: number) =>
    id > (lastKnown.get(topic) ?? -1) &&
    (!isStock || lastKnown.has(topic) || members.every(({ subscription }) => subscription.topics.includes(topic)))
  const unnoticed = isBetweenRounds ? [] : partitionsWhere(free, isNew)
  return {
    /** Whether a member has to give up an unassigned partition, and will then start a second round. */
    isBetweenRounds,
    /** The unassigned partitions that were added after the last rebalance: the leader has dealt out none above them. */
    unnoticed: partitionsByTopic(unnoticed),
    /** The unassigned partitions that kafkajs' assigner will not give to a subscriber in the next rebalance either. */
    neglected: partitionsByTopic(isStock ? subtract(free, unnoticed) : []),
  }
}

export function notesOnUnassigned({ isBetweenRounds, unnoticed, neglected }: ReturnType<typeof whyUnassigned>) {
  return [
    isBetweenRounds &&
      'moving partitions are unassigned between the two rounds of a cooperative rebalance; the second assigns them',
    sizeOf(unnoticed) > 0 &&
      `the group has not noticed new partitions yet (${describePartitions(unnoticed)}). It will at its next rebalance, or within the consumers’ metadataMaxAge, by default 5 minutes`,
    sizeOf(neglected) > 0 && `nobody reads ${describePartitions(neglected)}: ${unreadReason}`,
  ].filter(note => note !== false)
}
