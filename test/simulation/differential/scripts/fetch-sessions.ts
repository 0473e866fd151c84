// In a fetch session (KIP-227), requests and responses list only the partitions that have changed.
import type { ServiceOptions } from '../../driver/service'
import type { Partition } from '../../kafka/cluster'
import type { SessionRules } from '../../kafka/fetch-sessions'
import { at, below, range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** Counts the partitions in the Fetch requests and responses from now on. */
function countListed({ cluster }: Testbed) {
  const listed = { partitions: 0 }
  cluster.onExchange = ({ api, request, response }) => {
    if (api === 'Fetch')
      for (const { partitions = [] } of (response ?? request).topics ?? []) listed.partitions += partitions.length
  }
  return listed
}

const idlePartitions =
  (partitions: number): Script =>
  async testbed => {
    const sim = testbed({ partitions })
    sim.cluster.sessionRules.evictionChance = 0
    await sim.start()
    await sleep(6000)
    const listed = countListed(sim)
    await sleep(10_000).then(sim.stream(50))
    await sleep(1000)
    sim.check('partitionsForEachRecord', listed.partitions / sim.sent, below(4))
    sim.check('sessions', sim.cluster.broker(1).sessions.size, 1)
    sim.check('waitMs', Math.round(sim.longestWait()), below(5))
    sim.expect({ unhandled: 0, duplicates: 0 })
  }

/** Pods come and go, and partitions are paused, while the brokers treat sessions by these rules. */
const underRules =
  (rules: Partial<SessionRules>, pods: number): Script =>
  async testbed => {
    const sim = testbed({ brokers: 2, partitions: 24 })
    Object.assign(sim.cluster.sessionRules, rules)
    const [first] = await Promise.all(range(pods).map(() => sim.start()))
    await sleep(10_000)
    const end = sim.stream(30)
    await sleep(5000)
    sim.check('waitMs', Math.round(sim.longestWait()), below(50))
    first!.consumer.pause([{ topic }])
    await sleep(2000).then(() => first!.consumer.resume([{ topic }]))
    const visitor = await sim.start()
    await sleep(8000).then(visitor.consumer.disconnect)
    await sleep(8000).then(end)
    await sleep(1000)
    sim.check('warnings', sim.services.filter(pod => pod.hasLogged(/session/i)).length, 0)
    sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
  }

/** The broker notes a request's new offsets, or does not, and the consumer cannot tell which. */
const lost =
  (what: 'request' | 'response'): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    const { process } = await sim.start()
    const end = sim.stream(40)
    let fetches = 0
    process.lossOf = api => (api === 'Fetch' && ++fetches % 20 === 0 ? { what } : undefined)
    await sleep(60_000).then(end)
    await sim.until(() => sim.unhandled === 0)
    sim.check('losses', Math.floor(fetches / 20), (losses: number) => losses >= 3)
    sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
  }

/**
 * All partitions are behind, and records come faster than responses of `maxBytes` can bring them. Each partition's end
 * moves between two fetches.
 */
const unfairBroker: Script = async testbed => {
  const sim = testbed({ partitions: 6, latency: 20 })
  Object.assign(sim.cluster.sessionRules, { isFair: false, evictionChance: 0 })
  sim.cluster.maxVersions.Metadata = 9
  sim.fill(1, { batches: 20, size: 400 })
  const end = sim.stream(5, 1, 400)
  await sim.start({}, { maxBytes: 1000 })
  await sleep(30_000).then(end)
  const handledOf = (id: number) => sim.handled.filter(({ partition }) => partition === id).length
  sim.check('mostToFewest', Math.max(...range(6).map(handledOf)) / Math.min(...range(6).map(handledOf)), below(2))
}

/** Each response has room for only some of the partitions. */
const catchUp: Script = async testbed => {
  const sim = testbed({ partitions: 24 })
  sim.cluster.sessionRules.evictionChance = 0
  sim.fill(1, { batches: 50, size: 900 })
  let opened = 0
  sim.cluster.onExchange = ({ api, request, response }) => {
    if (api === 'Fetch' && !response && request.sessionEpoch === 0) opened++
  }
  await sim.start({ eachBatch: () => sleep(20) }, { maxBytes: 20_000, maxBytesPerPartition: 2000 })
  sim.check('ms', await sim.timeUntil(() => sim.committed.every(offset => offset === 50)), below(60_000))
  sim.check('sessionsOpened', opened, below(4))
}

/** Each of three brokers has a session. The consumer stops during its long polls, or with full buffers. */
const stops =
  (load: 'idle' | 'backlog', isBrokerSilent = false): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, partitions: 3 })
    const { cluster } = sim
    cluster.sessionRules.evictionChance = 0
    for (const partition of cluster.partitions) while (partition.leader !== partition.id + 1) sim.reassign(partition)
    if (load === 'backlog') sim.fill(1, { batches: 1000, size: 100 })
    const pod = await sim.start({ eachMessage: () => sleep(10) }, { maxBytes: 2000 })
    await sleep(7000)
    const sessions = () => sum(cluster.brokers.map(({ sessions }) => sessions.size))
    sim.check('sessionsBefore', sessions(), 3)
    if (isBrokerSilent) sim.network.cuts.set(`m0-b${(cluster.coordinator % 3) + 1}`, sim.now + 600_000)
    sim.check('stopMs', await sim.time(pod.consumer.stop()), below(isBrokerSilent ? 300 : 30))
    sim.check('sessionsAfter', sessions(), Number(isBrokerSilent))
  }

/**
 * Something happens to a quiet partition, and then it gets two records. Heartbeats and responses are rare, and a worker
 * is always idle, because each of those, or a wait for a worker, can make the consumer look at all partitions.
 */
const quietPartitions =
  (options: ServiceOptions): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, racks: 3, partitions: 9, records: 1 })
    const { cluster } = sim
    const rare = { maxWaitTimeInMs: 20_000, sessionTimeout: 90_000, assignor: { heartbeatIntervalMs: 25_000 } }
    const pod = await sim.start({ partitionsConsumedConcurrently: 3 }, { ...rare, ...options })
    const { consumer } = pod
    const pauseBriefly = async (id: number, topics: { topic: string; partitions?: number[] }[]) => {
      consumer.pause(topics)
      await sleep(cluster.random.logUniform(1, 30_000)).then(() => sim.send(id))
      await sleep(cluster.random.logUniform(1, 12_000)).then(() => consumer.resume(topics))
      return sim.timeUntil(() => sim.unhandled === 0)
    }
    /** An event that makes the consumer deliver a record resolves with how long that took. */
    const events: Record<string, (partition: Partition) => unknown> = {
      pause: ({ id }) => pauseBriefly(id, [{ topic, partitions: [id] }]),
      pauseOfTopic: ({ id }) => pauseBriefly(id, [{ topic }]),
      seek: ({ id, end }) => {
        const { duplicates } = sim
        consumer.seek(at(end - 1, id))
        return sim.timeUntil(() => sim.duplicates > duplicates)
      },
      election: partition => cluster.moveLeader(partition, cluster.random.pick(partition.replicas)),
      eviction: ({ leader }) => cluster.broker(leader).sessions.clear(),
    }
    for (const [name, happen] of Object.entries(events)) {
      let waitMs = 0
      for (const _ of range(20)) {
        await sleep(cluster.random.logUniform(1, 12_000))
        const partition = cluster.random.pick(cluster.partitions)
        waitMs = Math.max(waitMs, Number((await happen(partition)) ?? 0))
        for (const _ of range(2)) {
          sim.send(partition.id)
          waitMs = Math.max(waitMs, await sim.timeUntil(() => sim.unhandled === 0))
        }
      }
      sim.check(`waitMs after ${name}`, waitMs, below(2000))
    }
    sim.check('fetchesForEachRecord', pod.sent('Fetch').length / sim.sent, below(10))
    sim.expect({ unhandled: 0, duplicates: 20, crashes: 0 })
  }

export default {
  'fetch sessions: a quiet partition wakes at once': withoutStock(quietPartitions({})),
  'fetch sessions: a quiet partition wakes at a read replica': withoutStock(quietPartitions({ rackId: 'rack1' })),
  'fetch sessions: a record is fetched without naming 11 idle partitions': withoutStock(idlePartitions(12)),
  'fetch sessions: nor 299': withoutStock(idlePartitions(300)),
  'fetch sessions: a broker grants none': withoutStock(underRules({ slots: 0 }, 1)),
  'fetch sessions: a broker grants them to only some of ten pods': withoutStock(underRules({ slots: 4 }, 10)),
  'fetch sessions: a broker often evicts them': withoutStock(underRules({ evictionChance: 0.3 }, 2)),
  'fetch sessions: a broker evicts each at once': withoutStock(underRules({ evictionChance: 1 }, 1)),
  'fetch sessions: requests get lost': withoutStock(lost('request')),
  'fetch sessions: responses get lost': withoutStock(lost('response')),
  'fetch sessions: a catch-up keeps its session': withoutStock(catchUp),
  'fetch sessions: a stop closes them': withoutStock(stops('idle')),
  'fetch sessions: also in a backlog': withoutStock(stops('backlog')),
  'fetch sessions: a stop gives up soon on a silent broker': withoutStock(stops('idle', true)),
  'fetch sessions: an old broker starves no partition': withoutStock(unfairBroker),
} satisfies Scripts
