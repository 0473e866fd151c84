// A Fetch names the leader epoch that the consumer knows (KIP-320), so a broker refuses it after an election.
import { below, range, sleep, sum } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'

/** The leader is demoted `afterMs` after the start. It stays up, but copies no further records. */
const demotedLeader =
  (afterMs: number): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, records: 3, stockFails: true })
    await sim.start()
    await sleep(afterMs)
    const partition = sim.partition()
    partition.stuckAt.set(partition.leader, partition.end)
    sim.cluster.moveLeader(partition, (partition.leader % 3) + 1)
    sim.send()
    sim.check('waitMs', await sim.timeUntil(() => sim.unhandled === 0, 400_000), below(6000))
    sim.expect({ duplicates: 0, crashes: 0 })
  }

/** Each leader moves every 5 s, as in a series of preferred elections. The former leaders go on replicating. */
const elections =
  (pods: number): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, partitions: 30 })
    await Promise.all(range(pods).map(() => sim.start()))
    await sleep(20_000)
    const end = sim.stream(20)
    for (const _ of range(2))
      for (const partition of sim.cluster.partitions) {
        sim.cluster.moveLeader(partition, (partition.leader % 3) + 1)
        await sleep(5000 / 30)
      }
    end()
    await sim.until(() => sim.unhandled === 0)
    sim.check('waitMs', Math.round(sim.longestWait()), below(1000))
    sim.check('meanWaitMs', Math.round(sum(sim.handled.map(({ waitMs }) => waitMs!)) / sim.sent), below(500))
    sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
  }

/** Before Kafka 2.4, the metadata can have an old epoch for as long as a reassignment lasts (KAFKA-9212). */
const unreliableEpochs: Script = async testbed => {
  const sim = testbed({ records: 3 })
  sim.cluster.maxVersions.Metadata = 8
  const epochs = new Set<number>()
  sim.cluster.onExchange = ({ api, request }) => {
    if (api === 'Fetch')
      for (const { leaderEpoch } of request.topics.flatMap(({ partitions }) => partitions)) epochs.add(leaderEpoch)
  }
  await sim.start()
  await sleep(20_000)
  sim.check('epochs', [...epochs], [-1])
  sim.expect({ unhandled: 0 })
}

/** Broker 1 is cut off from the controller. It leads nothing, and answers with the metadata from before an election. */
const staleMetadata: Script = async testbed => {
  const sim = testbed({ brokers: 3, records: 3 })
  const partition = sim.partition()
  sim.cluster.moveLeader(partition, 2)
  await sleep(1000).then(() => sim.start({}, { metadataMaxAge: 3000 }))
  sim.cluster.broker(1).image = { ...sim.cluster.broker(1).image, version: Number.POSITIVE_INFINITY }
  sim.cluster.truncate(partition, partition.end)
  const end = sim.stream(100)
  await sleep(60_000).then(end)
  await sim.until(() => sim.unhandled === 0)
  sim.check('waitMs', Math.round(sim.longestWait(({ offset }) => offset >= 3)), below(2000))
  sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
}

/**
 * The group has committed two records that the partition's former leader lacks. That broker has been frozen, and for 3 s
 * does not know of the election. Nor does the pod, which then gets the partition.
 */
const replacedLeader: Script = async testbed => {
  const sim = testbed({ brokers: 3, records: 10 })
  const { cluster } = sim
  const partition = sim.partition()
  const former = cluster.broker((cluster.coordinator % 3) + 1)
  cluster.moveLeader(partition, former.id)
  sim.commit(0, 10)
  await sleep(1000)
  async function onPartitionsAssigned() {
    const { image } = former
    Object.assign(former, { trustsItsImage: true, image: { ...image, version: Number.POSITIVE_INFINITY } })
    partition.stuckAt.set(former.id, 8)
    cluster.moveLeader(partition, cluster.coordinator)
    await sleep(500)
    setTimeout(() => {
      Object.assign(former, { trustsItsImage: false, image })
      cluster.publish()
    }, 3000)
  }
  await sim.start({}, { assignor: { onPartitionsAssigned } })
  await sleep(10_000).then(() => sim.send())
  await sleep(10_000)
  sim.expect({ offsets: [10], committed: [11], crashes: 0 })
}

export default {
  'epochs: a leader that does not know that it was replaced resets no offset': withoutStock(replacedLeader),
  'epochs: a demoted leader that no longer replicates is left at once': demotedLeader(20_000),
  'epochs: a leader that is demoted right after the start is left too': demotedLeader(10),
  'epochs: a series of elections delays records only briefly': elections(1),
  'epochs: a series of elections delays the records of ten pods only briefly': elections(10),
  'epochs: none is sent to a broker before Kafka 2.4': unreliableEpochs,
  'epochs: a broker with stale metadata delays records only briefly': withoutStock(staleMetadata),
} satisfies Scripts
