// Known limits, with the figures that the docs quote. Each is followed by a test of the docs' advice.
import type { EachMessagePayload } from 'kafkajs'
import { rebalanceEvents } from '../../driver/events'
import type { EachBatch } from '../../driver/service'
import { atMost, type Expected, fail, sleep, stopAll, topic } from '../helpers'
import { type NewGroup, skippedByNewGroup } from '../new-group'
import { type Script, type Scripts, withoutStock } from '../script'
import { stateful } from '../stateful'
import type { Setup, Testbed } from '../testbed'

/** The limit exists, and is no worse than `ceiling`. */
const worseThanStock = (ceiling: number) => (ours: number, stock: number) => ours > stock && ours <= ceiling

const skips = 'the script counts the skipped records'
const skipsRecords = { lost: skips, skipped: skips, foreignCommit: skips }

async function setOffsetsToTheEnd(sim: Testbed) {
  // The checker has to know that the older records are left out on purpose.
  for (const { id, end } of sim.cluster.partitions)
    sim.recorder.add({ type: 'reset', topic, partition: id, offset: end })
  const admin = sim.service().kafka.admin()
  await admin.connect()
  await admin.setOffsets({ groupId: 'group', topic, partitions: await admin.fetchTopicOffsets(topic) })
  await admin.disconnect()
}

/** A new group that skips up to `ceiling` records, and the same group with each of the two remedies. */
function newGroup(name: string, setup: Setup, group: NewGroup, ceiling: number): Scripts {
  const cluster = { brokers: 3, records: 10, ...setup }
  return {
    [`limits: ${name} skips records`]: async testbed => {
      const sim = testbed({ ...cluster, difference: 'unsettled start', breaks: skipsRecords })
      sim.check('skipped', await skippedByNewGroup(sim, group), worseThanStock(ceiling))
    },
    [`limits: ${name} skips nothing with fromBeginning`]: async testbed => {
      const sim = testbed(cluster)
      sim.check('skipped', await skippedByNewGroup(sim, { ...group, fromBeginning: true }), 0)
    },
    [`limits: ${name} skips nothing after setOffsets()`]: async testbed => {
      const sim = testbed(cluster)
      await setOffsetsToTheEnd(sim)
      sim.check('skipped', await skippedByNewGroup(sim, group), 0)
    },
  }
}

/** `orders` gains a partition with five records. Then a pod starts that subscribes to it, and gets that partition. */
const addedPartition =
  (leaderReads: string, fromBeginning: boolean, handled: number, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed(setup)
    sim.createTopic('payments', 1)
    const start = async (name: string) => {
      const service = sim.service({ fromBeginning })
      await service.consumer.connect()
      await service.consumer.subscribe({ topics: [name], fromBeginning })
      await service.run()
    }
    await start(leaderReads)
    if (leaderReads !== topic) await start(topic)
    await sleep(10_000)
    sim.createTopic(topic, 2)
    sim.send(1, 5)
    await start(topic)
    await sleep(20_000)
    sim.send(1)
    await sim.until(() => sim.offsets.includes(5))
    sim.expect({ handled })
  }

/**
 * `eachBatch` works on all records of a batch at once, and a timer calls `heartbeat()`. A second pod joins during the
 * first batches.
 */
const worksInParallel =
  (resolves: 'each record' | 'the last record', repeats: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, records: 100, ...setup })
    const eachBatch: EachBatch = async ({ batch, heartbeat, resolveOffset }) => {
      const timer = setInterval(() => heartbeat().catch(() => {}), 500)
      const work = batch.messages.map(async ({ offset }) => {
        // The records take up to 5 s, and end in a scattered order.
        await sleep(((Number(offset) * 37) % 100) * 50)
        sim.handled.push({ partition: batch.partition, offset: Number(offset) })
        if (resolves === 'each record') resolveOffset(offset)
      })
      await Promise.all(work).finally(() => clearInterval(timer))
      if (resolves === 'the last record') resolveOffset(batch.lastOffset())
    }
    const start = () => sim.service({}, rebalanceEvents).start({ eachBatch, partitionsConsumedConcurrently: 6 })
    await start()
    await sleep(1000).then(start)
    await sim.until(() => sim.committed.every(offset => offset === 100))
    sim.expect({ unhandled: 0, duplicates: repeats })
  }

/** A store takes 3 s for each partition of a query, and gives up after 5 s. */
const query = (ids: number[]) => (ids.length > 1 ? sleep(5000).then(() => fail('timeout')) : sleep(3000))

const loads =
  (load: (ids: number[]) => unknown, allReadMs: Expected): Script =>
  async testbed => {
    const sim = testbed({ partitions: 24, records: 1 })
    void stateful(sim, load).start()
    sim.check('allReadMs', await sim.until(() => sim.unhandled === 0, 600_000), allReadMs)
    sim.expect({ crashes: 0 })
  }

/** A shutdown sets a flag, after which the handler calls `atFlag` instead of storing its record. */
const stopsWithFlag =
  (atFlag: () => unknown, lost: Expected): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2 })
    const stored = new Set<string>()
    const store = ({ partition, message }: EachMessagePayload) => stored.add(`${partition}@${message.offset}`)
    let isShuttingDown = false
    const endTraffic = sim.stream(100)
    const old = await sim.start(
      { eachMessage: payload => (isShuttingDown ? atFlag() : store(payload)) },
      { assignor: { version: '1' } },
    )
    await sleep(5000)
    isShuttingDown = true
    await stopAll([old], 0)
    await sim.start({ eachMessage: store })
    endTraffic()
    await sleep(10_000)
    sim.check('lost', sim.sent - stored.size, lost)
  }

export default {
  // The ceilings are the records that arrive from the first round to the last.
  ...newGroup('a new group', { partitions: 12, initialDelay: 3000 }, { pods: 2, apartMs: 3500, loadMs: 1000 }, 25),
  ...newGroup('a new eager group', { assigner: 'sticky' }, { pods: 8, apartMs: 2000, loadMs: 3000 }, 750),

  'limits: an added partition is read from its start if the leader reads its topic': addedPartition(topic, false, 6, {
    difference: 'no skipped records',
  }),
  // A stock leader assigns only the topics that it reads itself.
  'limits: an added partition starts at its end if the leader reads another topic': withoutStock(
    addedPartition('payments', false, 1, { breaks: skipsRecords }),
  ),
  'limits: an added partition is read from its start with fromBeginning': withoutStock(
    addedPartition('payments', true, 6),
  ),

  // Only the three partitions that move may repeat records.
  'limits: eachBatch repeats records that it has resolved out of order': worksInParallel(
    'each record',
    worseThanStock(300),
    {
      difference: 'early return',
      breaks: {
        commitWentBack: 'the handler resolves a lower offset after a higher one',
        repeatedWithoutCause: "that lower offset can be a moved partition's first commit",
      },
    },
  ),
  'limits: eachBatch repeats nothing if it resolves the last offset at its end': worksInParallel('the last record', 0),

  // The ceiling is the records that arrive during the 8 s of handOver(), and a second more.
  'limits: a handler that returns early in a shutdown loses records': stopsWithFlag(() => {}, worseThanStock(90)),
  'limits: a handler that throws in a shutdown loses nothing': stopsWithFlag(() => fail('shutting down'), 0),

  // At most one call fails for each that succeeds.
  'limits: a load is slow if its timeout is too short for two partitions': loads(
    query,
    worseThanStock(24 * (5000 + 3000)),
  ),
  'limits: a load is as quick as with stock if each partition has its own timeout': loads(async ids => {
    for (const id of ids) await query([id])
  }, atMost(1.05)),
} satisfies Scripts
