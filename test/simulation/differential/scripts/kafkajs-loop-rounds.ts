// A service on kafkajs' loop that keeps its offsets in a store, in rounds that fail or that kafkajs begins within a
// fetch. It seeks in onPartitionsAssigned. With stock kafkajs it seeks in a GROUP_JOIN listener, and pauses until then.
import type { PartitionsEvent } from '../../../../src'
import type { EachMessage, Service } from '../../driver/service'
import { at, atMost, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const [loadInProgress, unknownMember, rebalanceInProgress] = [14, 25, 27]

const ownOffsets = 'the offsets are in the store, and the script judges them'
const oldAssignment = 'kafkajs can go on with an assignment that has ended'
const cluster: Setup = {
  brokers: 3,
  partitions: 4,
  breaks: {
    lost: ownOffsets,
    skipped: ownOffsets,
    repeatedWithoutCause: ownOffsets,
    seekIgnored: oldAssignment,
    twoOwners: oldAssignment,
  },
}

function restoreAtGroupJoin(service: Service, restore: (ids: readonly number[]) => Promise<void>): void {
  service.on('GROUP_JOIN', async () => {
    service.consumer.pause([{ topic }])
    await restore(service.assigned)
    service.consumer.resume([{ topic }])
  })
}

/** What happens once the `first` pod runs. `start` starts another. */
type Trouble = (sim: Testbed, first: Service, start: () => Promise<Service>) => unknown

const isReset =
  (api: string): Trouble =>
  (_, first, start) => {
    first.atNext(api, link => link.reset(true))
    void sleep(500).then(start)
  }

const coordinatorMoves: Trouble = (sim, first, start) => {
  first.atNext('JoinGroup', () => sim.cluster.moveCoordinator(2, 2000))
  void sleep(500).then(start)
}

/** The coordinator reloads the group as it was before the round, and the pod that began the round is gone. */
const roundIsForgotten: Trouble = async (sim, first) => {
  await sleep(5000)
  const other = sim.service()
  first.atNext('JoinGroup', () => {
    sim.kill(other)
    sim.cluster.moveCoordinator(1, 50)
  })
  void sim.spawn(other)
}

const coordinatorLoads: Trouble = async (sim, first) => {
  await sleep(5000)
  void sim.inNextRound(first, 'JoinGroup', () => sim.cluster.moveCoordinator(1, 20_000))
}

/** The member is removed and its next JoinGroup fails, so kafkajs sends no LeaveGroup at the stop(). */
const runsAgain: Trouble = async (sim, first) => {
  await sleep(5000)
  Object.assign(sim.cluster.refusals, { heartbeat: unknownMember, join: loadInProgress })
  await new Promise(resolve => first.atNext('JoinGroup', resolve))
  await sleep(50)
  await first.consumer.stop()
  Object.assign(sim.cluster.refusals, { heartbeat: 0, join: 0 })
  await first.run({ autoCommit: false })
  sim.expect({ crashes: 0 })
}

const connectsInFailedRound: Trouble = (_, first, start) => {
  first.atNext('JoinGroup', link => {
    link.reset(true)
    void sleep(50).then(first.consumer.connect)
  })
  void sleep(500).then(start)
}

/** kafkajs begins its next fetch in the tick of the HEARTBEAT event. */
const connectsAtHeartbeats: Trouble = (_, first) => first.on('HEARTBEAT', first.consumer.connect)

const connectsAfterFailedSync: Trouble = (sim, first, start) => {
  connectsAtHeartbeats(sim, first, start)
  void sim.inNextRound(first, 'SyncGroup', () => first.sent('SyncGroup').at(-1)!.link.reset(true))
}

/**
 * The store is at offset 40 of 100 in each partition, and away for the first `awayMs`. Despite the `trouble`, the pods
 * handle all records from there on, and only while they have the partition's state.
 */
const readsFromStoredOffsets =
  (trouble: Trouble, { fromBeginning = false, awayMs = 0, loadMs = 5, dropsState = false } = {}): Script =>
  async testbed => {
    const sim = testbed({ ...cluster, records: 100 })
    const firstOffset = 40
    const stored = sim.cluster.partitions.map(() => firstOffset)
    const query = () => sleep(Math.max(5, awayMs - sim.now))
    let withoutState = 0
    const start = () => {
      const restored = new Set<number>()
      const restore = async (ids: readonly number[]) => {
        await Promise.all([query(), sleep(loadMs)])
        for (const id of ids) {
          service.consumer.seek(at(stored[id]!, id))
          restored.add(id)
        }
      }
      const assignor = {
        onPartitionsAssigned: ({ partitions }: PartitionsEvent) => restore(partitions[topic]!),
        onPartitionsRevoked: dropsState ? () => restored.clear() : undefined,
      }
      const service: Service = sim.service({ fromBeginning, assignor, keepKafkaJSLoop: true })
      if (!service.assignor) restoreAtGroupJoin(service, restore)
      const eachMessage: EachMessage = async ({ partition, message }) => {
        if (!restored.has(partition)) withoutState++
        await query()
        stored[partition] = Number(message.offset) + 1
      }
      return service.start({ autoCommit: false, eachMessage })
    }
    const end = sim.stream(50)
    await trouble(sim, await start(), start)
    await sleep(30_000).then(end)
    await sleep(70_000)
    const due = sim.handled.filter(({ offset }) => offset >= firstOffset)
    const distinct = new Set(due.map(({ partition, offset }) => `${partition}@${offset}`))
    sim.check('skipped', sim.sent - firstOffset * stored.length - distinct.size, 0)
    sim.check('beforeTheStoredOffset', sim.handled.length - due.length, 0)
    sim.check('withoutState', withoutState, 0)
  }

/** Pods that lock each partition in the store as they get it. The store refuses the writes of any other pod. */
function lockingPods(sim: Testbed, { loadMs = 5, revokeMs = 0, maxWaitTimeInMs = 5000 } = {}) {
  const stored: number[] = []
  const locks: Service[] = []
  const refused: Service[] = []
  const losses: PartitionsEvent[] = []
  const counts = { outdatedCalls: 0, assignedAfterLoss: 0, assignedTwice: 0 }
  const start = () => {
    let lostGeneration = -1
    let hasPartitions = false
    const restore = async (ids: readonly number[]) => {
      for (const id of ids) locks[id] = service
      await sleep(loadMs)
      for (const id of ids) service.consumer.seek(at(stored[id] ?? 0, id))
    }
    const assignor = {
      onPartitionsAssigned({ partitions, generation }: PartitionsEvent) {
        if (generation < sim.group.generation) counts.outdatedCalls++
        if (generation === lostGeneration) counts.assignedAfterLoss++
        if (hasPartitions) counts.assignedTwice++
        hasPartitions = true
        return restore(partitions[topic]!)
      },
      onPartitionsRevoked() {
        hasPartitions = false
        return sleep(revokeMs)
      },
      onPartitionsLost(event: PartitionsEvent) {
        hasPartitions = false
        lostGeneration = event.generation
        losses.push(event)
      },
    }
    const service: Service = sim.service({ keepKafkaJSLoop: true, maxWaitTimeInMs, metadataMaxAge: 30_000, assignor })
    if (!service.assignor) restoreAtGroupJoin(service, restore)
    const eachMessage: EachMessage = ({ partition, message }) => {
      if (locks[partition] === service) stored[partition] = Number(message.offset) + 1
      else refused.push(service)
    }
    return sim.spawn(service, { autoCommit: false, eachMessage })
  }
  /** Checks that the pod in `trouble` has taken no lock from the others. */
  const checkLocks = (trouble: Service) =>
    sim.check('refusedOwner', refused.filter(pod => pod !== trouble).length, atMost(1, 5))
  return { start, counts, losses, checkLocks }
}

/** A pod is frozen past its session, the other takes over, and the first pod's next JoinGroup is cut off. */
const removedMemberFailsToJoin: Script = async testbed => {
  const sim = testbed(cluster)
  Object(sim.group).options.initialDelay = 3000
  const { start, counts, losses, checkLocks } = lockingPods(sim)
  const end = sim.stream(200)
  const [first] = await Promise.all([start(), start()])
  await sleep(15_000)
  const { memberId } = first.emitted('GROUP_JOIN').at(-1)!
  first.process.freeAt = sim.now + 40_000
  await new Promise(resolve => first.atNext('JoinGroup', link => resolve(link.reset(true))))
  await sleep(60_000).then(end)
  await sleep(10_000)
  checkLocks(first)
  sim.check('assignedAfterLoss', counts.assignedAfterLoss, 0)
  sim.check('lossesOfItsMemberId', losses.filter(loss => loss.memberId === memberId).length, ours => ours === 1)
  sim.expect({ crashes: atMost(1) })
}

/** A pod joins, and the response to another pod's `api` is lost with its connection. The round completes anyway. */
const responseIsLost =
  (api: string, role: 'leader' | 'follower'): Script =>
  async testbed => {
    const sim = testbed({ ...cluster, partitions: role === 'leader' ? 4 : 6 })
    const { start, checkLocks } = lockingPods(sim)
    const end = sim.stream(200)
    if (role === 'follower') await start()
    const pod = await start()
    await sleep(10_000)
    const { generation } = sim.group
    pod.atNext(api, async link => {
      sim.delayResponse(link, 1000)
      await sim.until(() => sim.group.generation > generation)
      await sleep(20)
      link.reset(true)
    })
    void start()
    await sleep(60_000).then(end)
    await sleep(10_000)
    checkLocks(pod)
    sim.expect({ unhandled: 0, crashes: atMost(1) })
  }

/** No round fails. The only pod joins from within the fetches of these partitions, ten times. */
const topicGrows =
  (ids: number[]): Script =>
  async testbed => {
    const sim = testbed({ ...cluster, brokers: 6, partitions: 6, latency: 5 })
    const { start, counts } = lockingPods(sim, { loadMs: 2000, revokeMs: 200, maxWaitTimeInMs: 500 })
    const end = sim.stream(200)
    await start()
    for (const _ of range(10)) {
      await sleep(10_000 + Math.random() * 1000)
      sim.growTopics(...ids.map(id => sim.partition(id)))
    }
    await sleep(10_000).then(end)
    // Of two rounds at once, the second can outdate the assignment of the first.
    if (ids.length === 1) sim.check('outdatedCalls', counts.outdatedCalls, 0)
    sim.check('assignedTwice', counts.assignedTwice, 0)
    sim.expect({ crashes: 0, joinsInFetches: joins => (ids.length === 1 ? joins >= 10 : joins > 10) })
  }

/** Counts the Fetch requests from the only pod's JoinGroup to its SyncGroup, which includes the time to plan. */
const fetchesInRounds: Script = async testbed => {
  const sim = testbed({ ...cluster, brokers: 6, partitions: 6, latency: 20 })
  const pod = await lockingPods(sim, { revokeMs: 200, maxWaitTimeInMs: 50 }).start()
  let isInRound = false
  let fetches = 0
  pod.onRequest = api => {
    if (api === 'JoinGroup') isInRound = true
    if (api === 'SyncGroup') isInRound = false
    if (api === 'Fetch' && isInRound) fetches++
  }
  for (const _ of range(5)) {
    sim.growTopics(sim.partition(0))
    await sleep(4000 + Math.random() * 1000)
  }
  sim.check('fetches', fetches, 0)
  sim.expect({ joins: joins => joins > 5, joinsInFetches: joins => joins >= 5 })
}

const coordinatorLoadsAtSync: Script = async testbed => {
  const sim = testbed(cluster)
  const { refusals } = sim.cluster
  const end = sim.stream(500)
  const pod = await lockingPods(sim).start()
  await sleep(10_000)
  await sim.inNextRound(pod, 'SyncGroup', () => (refusals.group = loadInProgress))
  await sleep(20_000)
  refusals.group = 0
  await sleep(100_000).then(end)
  await sleep(10_000)
  sim.expect({ unhandled: 0, crashes: atMost(1) })
}

/** On an idle topic, the fetches between its attempts to join make kafkajs' retries last. */
const joinIsRefused: Script = async testbed => {
  const sim = testbed(cluster)
  await lockingPods(sim).start()
  Object.assign(sim.cluster.refusals, { heartbeat: rebalanceInProgress, join: loadInProgress })
  await sleep(25_000)
  Object.assign(sim.cluster.refusals, { heartbeat: 0, join: 0 })
  sim.fill(5)
  await sleep(20_000)
  sim.expect({ unhandled: 0, crashes: 0 })
}

const scripts: Scripts = {
  'no record is skipped if a JoinGroup is reset during a load': readsFromStoredOffsets(isReset('JoinGroup'), {
    loadMs: 8000,
  }),
  'no record is skipped if a SyncGroup is reset during a load': readsFromStoredOffsets(isReset('SyncGroup'), {
    loadMs: 8000,
  }),
  'no record is handled without state if the coordinator moves in a round': readsFromStoredOffsets(coordinatorMoves, {
    dropsState: true,
  }),
  'there is no crash if JoinGroup is refused for 25 s': joinIsRefused,
  'no record is skipped if the service calls connect() after a failed round': readsFromStoredOffsets(
    connectsInFailedRound,
    { loadMs: 8000 },
  ),
  'no record is skipped if the service calls connect() during a load whose round has failed': readsFromStoredOffsets(
    connectsAfterFailedSync,
    { loadMs: 8000 },
  ),
  'no record is skipped if the service calls connect() during a load': readsFromStoredOffsets(connectsAtHeartbeats, {
    loadMs: 8000,
  }),
  'no record is replayed if a JoinGroup is reset while the store is away': readsFromStoredOffsets(
    isReset('JoinGroup'),
    {
      awayMs: 8000,
      fromBeginning: true,
    },
  ),
  'the state is loaded again if the coordinator forgets a round': readsFromStoredOffsets(roundIsForgotten, {
    dropsState: true,
  }),
  'reading goes on after stop() and run() in a failed round': readsFromStoredOffsets(runsAgain),
  'reading goes on if the coordinator loads for 20 s from a JoinGroup': readsFromStoredOffsets(coordinatorLoads),
  'there are no more crashes than with stock if the coordinator loads for 20 s from a SyncGroup':
    coordinatorLoadsAtSync,
  'a removed member that fails to join takes no lock': removedMemberFailsToJoin,
  'a leader whose SyncGroup response is lost takes no lock': responseIsLost('SyncGroup', 'leader'),
  'a follower whose JoinGroup response is lost takes no lock': responseIsLost('JoinGroup', 'follower'),
  'no outdated assignment is loaded when the topic grows': topicGrows([0]),
  'nothing is assigned twice when several fetchers find that the topic has grown': topicGrows([0, 2, 4]),
  'nothing is fetched while the partitions are revoked': withoutStock(fetchesInRounds),
}

export default Object.fromEntries(
  Object.entries(scripts).map(([name, script]) => [`rounds on kafkajs' loop: ${name}`, script]),
)
