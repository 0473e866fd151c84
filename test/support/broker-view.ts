/**
 * Reads from the broker which group member owns which partition. The async functions throw while the group is not in
 * the expected state, so a test can wait for that state by passing them to `until` (wait.ts), which retries on errors.
 */
import { ok } from 'node:assert/strict'
import { type Admin, AssignerProtocol, Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import type { KafkaAddress } from './kafka/types'
import { type Assignment, partitionKeys } from './ledger'
import { until } from './wait'

// esbuild would drop a bare import, because package.json declares that no file has side effects.
require('./no-idle-polling')

/** Maps a partition, written like "orders-3", to the name of the member that owns the partition. */
export type Owners = Map<string, string>

export const clientOf = ({ brokers, credentials }: KafkaAddress, config?: Partial<KafkaConfig>) =>
  new Kafka({ brokers, ...credentials, logLevel: logLevel.NOTHING, ...config })

export function adminOf(kafka: KafkaAddress): Admin {
  const retry = { retries: 20, initialRetryTime: 100, maxRetryTime: 1000 }
  return clientOf(kafka, { requestTimeout: 60_000, retry }).admin()
}

/** Runs `action` with a new admin client, because a reused client keeps failing after a topic has been deleted. */
export async function ask<T>(kafka: KafkaAddress, action: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = clientOf(kafka, { requestTimeout: 5000, retry: { retries: 2, initialRetryTime: 50 } }).admin()
  try {
    await admin.connect()
    return await action(admin)
  } finally {
    await admin.disconnect()
  }
}

/** Like `until`, for a question to a cluster whose brokers may be starting or failing. */
export const askUntil = <T>(
  kafka: KafkaAddress,
  what: string,
  probe: (admin: Admin) => Promise<T | undefined | false>,
) => until(what, () => ask(kafka, probe), { everyMs: 250 })

/** Returns the group's members; `name` is the client id. Throws unless the group is Stable and has `size` members. */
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

/** Returns each partition's owner. Throws unless `members` have every partition of `topics` assigned exactly once. */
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

/** Waits until the group is Stable with `size` members and fully assigned. Returns the owner of each partition. */
export function stableOwners(admin: Admin, groupId: string, size: number, topics: string[], explain = () => '') {
  const owners = async () => completeOwnership(admin, topics, await stableMembers(admin, groupId, size))
  return until(`a stable group of ${size}`, owners, { explain })
}

export function movedBetween(before: Owners, after: Owners): string[] {
  return [...after.keys()].filter(key => before.get(key) !== after.get(key))
}
