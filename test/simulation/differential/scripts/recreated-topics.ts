// A topic is deleted and created again while its only pod is paused, and has more records than before at resume().
import { range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** A pod has handled 20 records, written after this many `elections`, and is paused. */
async function pausedPod(sim: Testbed, elections: number, { fromBeginning = true, autoCommit = true } = {}) {
  for (const _ of range(elections)) sim.cluster.moveLeader(sim.partition(), (sim.partition().leader % 3) + 1)
  const pod = await sleep(1000).then(() => sim.start({ autoCommit }, { fromBeginning, metadataMaxAge: 60_000 }))
  await sleep(7000).then(() => sim.send(0, 20))
  await sleep(7000).then(() => pod.consumer.pause([{ topic }]))
  await sleep(7000)
  return pod
}

async function recreate(sim: Testbed, leader: number) {
  sim.recorder.add({ type: 'deleted', topic })
  sim.cluster.deleteTopic(topic)
  sim.cluster.grow(topic, 1)
  sim.partition().leader = leader
  sim.partition().replicas.splice(0, 3, leader)
  sim.cluster.publish(0)
  await sleep(1).then(() => sim.send(0, 30))
}

const recreated =
  (elections: number, { isMoved = true, isDeployed = false, pausedMs = 2000, ...service }: Variant = {}): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3 })
    let pod = await pausedPod(sim, elections, service)
    if (isDeployed) {
      pod = await pod.consumer.disconnect().then(() => sim.start())
      await sleep(7000).then(() => pod.consumer.pause([{ topic }]))
      await sleep(7000)
    }
    const { leader } = sim.partition()
    await recreate(sim, isMoved ? (leader % 3) + 1 : leader)
    await sleep(pausedMs).then(() => pod.consumer.resume([{ topic }]))
    await sleep(30_000)
    sim.check('lost', 30 - new Set(sim.offsets.slice(20)).size, ours => ours === 0)
    sim.check('repeated', sim.offsets.length - 20 - new Set(sim.offsets.slice(20)).size, ours => ours === 0)
  }
type Variant = {
  isMoved?: boolean
  isDeployed?: boolean
  pausedMs?: number
  fromBeginning?: boolean
  autoCommit?: boolean
}

/** Something makes the leader's epoch look too low, although the log is the same. */
const looksRecreated = (mislead: (sim: Testbed) => unknown, autoCommit = true) =>
  withoutStock(async testbed => {
    const sim = testbed({ brokers: 3 })
    const pod = await pausedPod(sim, 2, { autoCommit })
    mislead(sim)
    sim.send(0, 10)
    await sleep(130_000).then(() => pod.consumer.resume([{ topic }]))
    await sleep(130_000)
    sim.expect({ offsets: range(30) })
  })

function staleEpochs({ cluster }: Testbed, brokers = cluster.brokers) {
  for (const broker of brokers) broker.image = { ...broker.image, epochs: new Map([[topic, [0]]]) }
}

/** As on a broker whose leaders are only a way to spread the clients. */
function movesWithoutAnEpoch(sim: Testbed) {
  sim.partition().leader = (sim.partition().leader % 3) + 1
  sim.cluster.publish(0)
}

/** The leader and all other brokers but the coordinator are cut off, and take an old epoch for the current one. */
function onlyTheCoordinatorKnows(sim: Testbed) {
  const { cluster } = sim
  if (sim.partition().leader === cluster.coordinator) cluster.moveLeader(sim.partition(), (cluster.coordinator % 3) + 1)
  cluster.publish(0)
  cluster.distortEpochEnd = { epoch: -1, end: -1 }
  void sleep(1000).then(() =>
    staleEpochs(
      sim,
      cluster.brokers.filter(({ id }) => id !== cluster.coordinator),
    ),
  )
}

export default {
  'recreated: on another broker, with a lower epoch': recreated(2),
  'recreated: on another broker, with the same epoch': recreated(0),
  'recreated: on the same broker, with a lower epoch': recreated(2, { isMoved: false }),
  'recreated: long before resume()': recreated(2, { pausedMs: 200_000 }),
  'recreated: without fromBeginning': recreated(2, { fromBeginning: false }),
  'recreated: for a service that never commits': recreated(2, { autoCommit: false }),
  'recreated: for a pod that has read nothing yet': recreated(2, { isDeployed: true }),
  'recreated: not if one stale broker leads and coordinates': looksRecreated(sim => {
    sim.cluster.distortEpochEnd = { epoch: -1, end: -1 }
    staleEpochs(sim)
  }),
  'recreated: not if the metadata have an old epoch': looksRecreated(staleEpochs),
  'recreated: not if the leader has forgotten the epoch': looksRecreated(sim => {
    sim.cluster.distortEpochEnd = { epoch: -1, end: -1 }
    sim.cluster.moveLeader(sim.partition(), (sim.partition().leader % 3) + 1)
  }),
  'recreated: not if only the coordinator knows the newest epoch': looksRecreated(onlyTheCoordinatorKnows, false),
  'recreated: not if a leader moves without a new epoch': looksRecreated(movesWithoutAnEpoch),
  'recreated: nor then for a service that never commits': looksRecreated(movesWithoutAnEpoch, false),
} satisfies Scripts
