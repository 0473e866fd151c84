// What a service with a plain assigner has from kafkajs' loop, and from any sticky assignor.
import type { EachBatch } from '../../driver/service'
import { type Expected, quick, range, sleep, some } from '../helpers'
import type { Script, Scripts } from '../script'
import { rowsOf, withDatabase } from '../stores'
import { supervise } from '../supervise'
import type { Testbed } from '../testbed'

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

/** A pod stops in the middle of a batch, whose `eachBatch` returns early. A second pod then starts. */
const returnsEarly =
  (eachBatchAutoResolve: boolean, lost: Expected): Script =>
  async testbed => {
    const { sim, database } = withDatabase(testbed, { assigner: 'sticky', records: 100 })
    const eachBatch: EachBatch = async payload => {
      for (const row of rowsOf(payload)) {
        if (!payload.isRunning()) return
        await sleep(20).then(() => database.write(row))
        payload.resolveOffset(String(row.offset))
      }
    }
    const start = () => sim.start({ eachBatch, eachBatchAutoResolve }, plain)
    const first = await start()
    await sleep(500).then(first.consumer.disconnect)
    await start().then(() => sleep(10_000))
    sim.check('lost', database.lost, lost)
  }

/** Retention has deleted 20 of 100 records, among them the one at the committed offset. */
const isBehindRetention =
  (fromBeginning: boolean, handled: number): Script =>
  async testbed => {
    const sim = testbed({ assigner: 'sticky', records: 100 })
    sim.commit(0, 10)
    sim.partition().start = 20
    await sim.start({}, { ...plain, fromBeginning })
    await sleep(10_000)
    sim.expect({ handled })
  }

type Outage = (sim: Testbed) => Promise<unknown>

/** For two minutes, the coordinator answers with UNKNOWN_SERVER_ERROR, as it does if the group is too large to store. */
const cannotStoreGroup: Outage = async ({ cluster: { refusals } }) => {
  refusals.group = -1
  await sleep(120_000)
  refusals.group = 0
}

/** For two minutes, no broker is the group's coordinator. */
const hasNoCoordinator: Outage = async ({ cluster }) => {
  const { coordinator } = cluster
  cluster.coordinator = -1
  cluster.publish(0)
  await sleep(120_000)
  cluster.moveCoordinator(coordinator)
}

/** Records arrive after `outage`. With `exits`, a pod exits if CRASH has `restart: false`, and starts again 10 s later. */
const goesThrough =
  (outage: Outage, { exits }: { exits: boolean }, unhandled: Expected): Script =>
  async testbed => {
    const sim = testbed({ assigner: 'sticky', partitions: 4 })
    function start(): Promise<unknown> {
      const pod = sim.service({ defaultLoop: true })
      if (exits) pod.on('CRASH', ({ restart }) => void (restart || sleep(10_000).then(start)))
      return pod.start()
    }
    for (const _ of range(2)) await start()
    await sleep(10_000)
    await outage(sim)
    sim.fill(5)
    await sleep(120_000)
    sim.expect({ unhandled })
  }

export default {
  'plain assigner: an eachBatch that returns at a stop loses the rest of its batch': returnsEarly(true, some),
  'plain assigner: without eachBatchAutoResolve, that eachBatch loses nothing': returnsEarly(false, 0),
  'plain assigner: a group behind its retention skips the records that remain': isBehindRetention(false, 0),
  'plain assigner: with fromBeginning, that group reads the records that remain': isBehindRetention(true, 80),
  'plain assigner: a group that was too large stays stopped': goesThrough(cannotStoreGroup, { exits: false }, 20),
  'plain assigner: such a group recovers if its pods exit': goesThrough(cannotStoreGroup, { exits: true }, 0),
  'plain assigner: a group that had no coordinator stays stopped': goesThrough(hasNoCoordinator, { exits: false }, 20),
  'plain assigner: that group recovers too if its pods exit': goesThrough(hasNoCoordinator, { exits: true }, 0),
  'plain assigner: the partitions of a pod that dies at each start stay unread': diesAtEachStart,
  'plain assigner: a new pod gets no partition while each of the others has one': oneMorePod,
} satisfies Scripts
