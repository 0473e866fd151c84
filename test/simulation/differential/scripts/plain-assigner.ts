// What a plain assigner changes for a running service, as its checklist in docs/migrating.md says.
import { type Expected, quick, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { offsetsAfter, type Row, rowOf, withDatabase } from '../stores'
import { supervise } from '../supervise'

const plain = { ...quick, defaultLoop: true }

/**
 * Beside two healthy pods, a third dies at its first record, and restarts 2 s later. Each pod has its own client id, so
 * stock kafkajs repeats its assignment too.
 */
const diesAtEachStart: Script = async testbed => {
  const sim = testbed({ assigner: 'sticky', partitions: 6 })
  for (const _ of range(2)) await sim.start({}, plain)
  sim.stream(200)
  await sleep(5000)
  void supervise(sim, 'broken', plain, () => true)
  const deaths = () => sim.services.filter(({ process }) => process.dead).length
  await sim.until(() => deaths() > 0)
  const before = sim.handled.length
  await sleep(180_000)
  const read = new Set(sim.handled.slice(before).map(({ partition }) => partition))
  sim.check('deaths', deaths(), count => count > 10)
  sim.check('partitions that were never read', 6 - read.size, 2)
}

/** Three pods own one partition each. A new pod joins, whose client id sorts before theirs. */
const oneMorePod: Script = async testbed => {
  const sim = testbed({ assigner: 'sticky', partitions: 3, difference: 'lowest partitions' })
  for (const _ of range(3)) await sim.start({}, plain)
  const newPod = await sim.start({}, { ...plain, client: { clientId: 'a' } })
  await sleep(10_000)
  sim.check('partitions of the new pod', newPod.assigned.length, 0)
}

/** A pod writes its buffer every 10 s. Its JoinGroup fails, so the callbacks run, but kafkajs keeps its positions. */
const buffersInFailedRound = (discards: boolean, lost: Expected) =>
  withoutStock(async testbed => {
    const { sim, database } = withDatabase(testbed, { assigner: 'sticky' })
    const buffer: Row[] = []
    const onPartitionsAssigned = () => discards && buffer.splice(0)
    const pod = sim.service({ assignor: { plansOnly: true, onPartitionsAssigned } })
    setInterval(() => {
      const rows = buffer.splice(0)
      database.write(...rows)
      if (rows.length > 0) pod.consumer.commitOffsets(offsetsAfter(...rows)).catch(() => {})
    }, 10_000)
    await pod.start({ autoCommit: false, eachMessage: payload => buffer.push(rowOf(payload)) })
    const end = sim.stream(200)
    await sleep(12_000)
    void sim.inNextRound(pod, 'JoinGroup', () => sim.cluster.moveCoordinator(1, 6000))
    await sleep(30_000).then(end)
    await sleep(30_000)
    sim.check('lost', database.lost, lost)
  })

export default {
  'plain assigner: a callback that discards buffered records loses them after a failed round': buffersInFailedRound(
    true,
    count => count > 0,
  ),
  'plain assigner: a service that keeps its buffered records loses none after a failed round': buffersInFailedRound(
    false,
    0,
  ),
  'plain assigner: the partitions of a pod that dies at each start stay unread': diesAtEachStart,
  'plain assigner: a new pod gets no partition while each of the others has one': oneMorePod,
} satisfies Scripts
