/** Who owns which partition. The checks throw while their condition is false, so they can be polled with `until`. */
import { ok } from 'node:assert/strict'
import { type Admin, AssignerProtocol, Kafka, logLevel } from 'kafkajs'
import type { KafkaAddress } from './kafka/types'
import { type Assignment, partitionKeys } from './ledger'

/** Maps "topic-partition" to the name of its owner. */
export type Owners = Map<string, string>

export function adminOf({ brokers, credentials }: KafkaAddress): Admin {
  const retry = { retries: 20, initialRetryTime: 100, maxRetryTime: 1000 }
  return new Kafka({ brokers, ...credentials, logLevel: logLevel.NOTHING, requestTimeout: 60_000, retry }).admin()
}

/** Returns the members, named by client id. Throws unless the broker reports a stable group of this size. */
export async function stableMembers(admin: Admin, groupId: string, size: number) {
  const { state, members } = (await admin.describeGroups([groupId])).groups[0]!
  if (state !== 'Stable' || members.length !== size)
    throw new Error(`the group is ${state} with ${members.length} members`)
  return members.map(({ memberId, clientId, memberAssignment }) => ({
    memberId,
    name: clientId,
    assignment: AssignerProtocol.MemberAssignment.decode(memberAssignment)?.assignment ?? {},
  }))
}

/** Throws unless every partition of the topics has exactly one owner. */
export async function completeOwnership(
  admin: Admin,
  topics: string[],
  members: { name: string; assignment: Assignment }[],
): Promise<Owners> {
  const owners: Owners = new Map()
  for (const { name, assignment } of members)
    for (const key of partitionKeys(assignment)) {
      ok(!owners.has(key), `${key} is owned by ${owners.get(key)} and ${name}`)
      owners.set(key, name)
    }
  for (const { name, partitions } of (await admin.fetchTopicMetadata({ topics })).topics)
    for (const key of partitionKeys({ [name]: [...partitions.keys()] })) ok(owners.has(key), `nobody owns ${key}`)
  return owners
}

/** Throws unless the group is stable with `size` members, which own all partitions of the topics. */
export async function stableOwners(admin: Admin, groupId: string, size: number, topics: string[]): Promise<Owners> {
  return completeOwnership(admin, topics, await stableMembers(admin, groupId, size))
}

export function movedBetween(before: Owners, after: Owners): string[] {
  return [...after.keys()].filter(key => before.get(key) !== after.get(key))
}

/** The fewest moves that balance these members, if they all subscribe to the same topics. */
export function fewestMoves(before: Owners, members: string[]): number {
  const owned = members.map(name => [...before.values()].filter(owner => owner === name).length).sort((a, b) => b - a)
  // Each member keeps up to its even share. The larger shares go to the members that own the most.
  const share = (rank: number) => Math.ceil((before.size - rank) / members.length)
  return before.size - owned.reduce((kept, count, rank) => kept + Math.min(count, share(rank)), 0)
}
