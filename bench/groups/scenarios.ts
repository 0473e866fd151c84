/** The scenarios of `npm run bench:groups`: a rolling deploy, and a group that is resized. docs/comparison.md describes both. */
import { fewestMoves, movedBetween, type Owners } from '../../test/support/broker-view'
import { Group } from '../../test/support/group'
import { javaMember } from '../../test/support/java-member'
import type { KafkaAddress } from '../../test/support/kafka'
import { type Handling, partitionKeys } from '../../test/support/ledger'
import { now, sleep, until } from '../../test/support/wait'
import { type Cell, whole } from '../live/page'
import type { Candidate, Deploy } from './candidates'
import { longestPause } from './pause'

const partitions = 72
const pods = ['m1', 'm2', 'm3', 'm4', 'm5', 'm6', 'm7', 'm8']
const quietMs = 2000
/** Polls less often than the default 50 ms, to put less load on the measured broker. */
const polling = { everyMs: 200 }

export function startGroup(kafka: KafkaAddress, groupId: string): Promise<Group> {
  return Group.start(kafka, {
    groupId,
    topics: Object.fromEntries([1, 2, 3].map(i => [`${groupId}-${i}`, partitions / 3])),
    traffic: partitions * 5,
    trafficEveryMs: 200,
    concurrency: 4,
    manualCommit: true,
    run: { autoCommit: false },
    kafka: { requestTimeout: 30_000 },
    consumer: { sessionTimeout: 10_000, heartbeatInterval: 3000, maxWaitTimeInMs: 500, rebalanceTimeout: 60_000 },
    properties: {
      'session.timeout.ms': '10000',
      'heartbeat.interval.ms': '3000',
      'fetch.max.wait.ms': '500',
      'max.poll.interval.ms': '60000',
    },
  })
}

const pauseHeads = ['pause before the change, ms', 'pause of kept partitions, ms']
const faultHeads = ['records handled again', 'overlapping handler calls', 'records lost']
export const deployHeads = ['', 'generations', 'partitions moved', ...pauseHeads, ...faultHeads]
export const resizeHeads = [
  '',
  'partitions moved (fewest possible)',
  'duration, ms',
  ...pauseHeads,
  'pause of moved partitions, ms',
  ...faultHeads,
]
export const resizeSteps = ['6 → 8 pods', '8 → 4 pods', '4 → 3 pods, by a kill']

/** Replaces the pods one by one, and returns the measurements as one table row with the columns `deployHeads`. */
export async function rollingDeploy(group: Group, deploy: Deploy): Promise<Cell[]> {
  const { isStatic, rebalanceDelayMs } = deploy
  const optionsOf = (pod: string) => ({ rebalanceDelayMs, groupInstanceId: isStatic ? pod : undefined })
  await Promise.all(pods.map(pod => addMember(group, pod, deploy.from, optionsOf(pod))))
  const start = await baseline(group)
  const firstGeneration = generationOf(group)
  let { owners } = start
  let keptPause = 0
  for (const pod of pods) {
    const before = owners
    const stoppedAt = now()
    await group.member(pod).stop()
    await Promise.all([addMember(group, `${pod}v2`, deploy.to, optionsOf(pod)), sleep(quietMs)])
    owners = (await group.settled(polling)).owners
    await sleep(quietMs / 2)
    keptPause = Math.max(keptPause, longestPause(group.ledger, keptBetween(before, owners), stoppedAt, now()) ?? 0)
  }
  let moved = 0
  const lastOwners = new Map(start.owners)
  for (const { name, assignment } of joinsSince(group, start.at))
    for (const key of partitionKeys(assignment)) {
      const owner = isStatic ? name.replace('v2', '') : name
      if (lastOwners.get(key) !== owner) moved++
      lastOwners.set(key, owner)
    }
  const figures = [generationOf(group) - firstGeneration, moved, start.pause, keptPause].map(whole)
  return [deploy.title, ...figures, ...faultsSince(group, start.at), await countLost(group)]
}

/** Grows and shrinks the group as `resizeSteps` lists. Returns one table row for each step, with the columns `resizeHeads`. */
export async function resize(group: Group, candidate: Candidate): Promise<Cell[][]> {
  // Start all eight processes now, and stop two consumers again below. Growing from 6 to 8 then only restarts those
  // consumers, so the time that a process needs to start is not measured.
  const members = await Promise.all(pods.map(pod => addMember(group, pod, candidate)))
  const shrinkTo = (size: number) => Promise.all(members.slice(size).map(member => member.stop()))
  await baseline(group)
  await shrinkTo(6)
  const rows = [
    await measureChange(group, () => members.slice(6).map(member => member.run())),
    await measureChange(group, () => shrinkTo(4)),
    await measureChange(group, () => members[3]!.kill()),
  ]
  const lost = await countLost(group)
  return rows.map((row, i) => [`${resizeSteps[i]}: ${candidate.title}`, ...row, lost])
}

async function measureChange(group: Group, change: () => unknown): Promise<Cell[]> {
  const start = await baseline(group)
  await change()
  const { owners } = await group.settled(polling)
  await sleep(quietMs)
  const end = now()
  const moved = movedBetween(start.owners, owners)
  const fewest = fewestMoves(start.owners, [...new Set(owners.values())])
  const pauses = [keptBetween(start.owners, owners), moved].map(keys => longestPause(group.ledger, keys, start.at, end))
  const times = [joinsSince(group, start.at).at(-1)!.at - start.at, start.pause, ...pauses].map(whole)
  return [`${moved.length} (${fewest})`, ...times, ...faultsSince(group, start.at)]
}

async function addMember(group: Group, name: string, { assigner, isJava }: Candidate, options = {}) {
  return group.addWith(name, { assigners: [{ name: assigner, options }] }, isJava ? await javaMember() : undefined)
}

/**
 * Waits until the group is stable and has no backlog. Returns the partitions' owners, the current time, and the longest wait of a
 * record in the undisturbed group. That wait is the baseline for the pauses during a rebalance.
 */
async function baseline(group: Group) {
  const { owners } = await group.settled(polling)
  await until('that the backlog is handled', () => group.ledger.missing().length < partitions, polling)
  await sleep(quietMs)
  const pause = longestPause(group.ledger, [...owners.keys()], now() - quietMs, now())
  return { owners, pause, at: now() }
}

const keptBetween = (before: Owners, after: Owners) =>
  [...after.keys()].filter(key => before.get(key) === after.get(key))

/** Returns the group's generation id. It is read from the members' latest commits, because kafkajs' GROUP_JOIN event lacks it. */
const generationOf = (group: Group) => Math.max(...group.running.map(({ commits }) => commits.at(-1)?.generation ?? 0))

function joinsSince({ members }: Group, time: number) {
  const all = [...members.values()].flatMap(({ name, joins }) => joins.map(join => ({ ...join, name })))
  return all.filter(({ at }) => at >= time).sort((a, b) => a.at - b.at)
}

/** Returns two counts for the period since `time`: records handled again, and handler calls that overlapped on one partition. */
function faultsSince({ ledger }: Group, time: number): number[] {
  const count = (calls: Handling[]) => calls.filter(({ start }) => start >= time).length
  return [
    count(ledger.duplicates().map(calls => calls.at(-1)!)),
    ledger.overlaps().filter(({ at }) => at >= time).length,
  ]
}

async function countLost({ producer, ledger }: Group): Promise<number> {
  await producer.stop()
  await ledger.nothingLost(15_000).catch(() => {})
  return ledger.missing().length
}
