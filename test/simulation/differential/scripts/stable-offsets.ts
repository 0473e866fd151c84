// A new owner starts at an offset that no transaction can change any more (`require_stable`, KIP-447).
import type { Transaction } from 'kafkajs'
import { after, below, quick, range, sleep, statusEachSecond, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { rowOf, withDatabase, withoutListeners } from '../stores'
import type { Testbed } from '../testbed'

/** Each record has a transaction, whose markers take `markerMs`. Further pods come and go, `pods` at a time. */
const movesBeforeTheMarkers =
  (assigner: 'cooperative' | 'sticky', markerMs: number, pods = 1): Script =>
  async testbed => {
    const { sim, database } = withDatabase(testbed, { partitions: 4 * pods, records: 100, assigner, stockFails: true })
    sim.group.offsets.markerMs = markerMs
    const start = () => {
      const pod = withoutListeners(sim, quick)
      return pod.start({
        autoCommit: false,
        async eachMessage(payload) {
          await sleep(100)
          await pod.transact({ topics: [{ topic, partitions: [after(payload)] }] })
          database.write(rowOf(payload))
        },
      })
    }
    await Promise.all(range(pods).map(start))
    for (const _ of range(4)) {
      const visitors = await sleep(2000).then(() => Promise.all(range(pods).map(start)))
      await sleep(2000).then(() => Promise.all(visitors.map(({ consumer }) => consumer.disconnect())))
    }
    await sim.until(() => database.lost === 0, 120_000)
    sim.check('lost', database.lost, 0)
    sim.check('repeated', database.repeated, 0)
  }

/** A pod was killed between `sendOffsets()` and `commit()`. Nobody fences it, so Kafka aborts after 60 s. */
function leaveTransactionOpen({ cluster }: Testbed) {
  cluster.transactions.set('dead', [{ topic, partitions: [{ partition: 0, offset: 1 }] }])
  setTimeout(() => cluster.transactions.delete('dead'), 60_000)
}

const deadPod: Script = async testbed => {
  const sim = testbed({ partitions: 2, records: 5 })
  leaveTransactionOpen(sim)
  const pod = await sim.start()
  const statuses = await statusEachSecond(pod, 30)
  sim.check('reason', /^orders-0 .* a transaction .* has not ended/.test(statuses.at(-1)?.reason ?? ''), true)
  sim.check('handledMeanwhile', sim.handled.length, 5)
  sim.check('waitMs', await sim.timeUntil(() => sim.unhandled === 0), below(32_000))
  sim.expect({ duplicates: 0, crashes: 0 })
}

/** With `fromBeginning: false`. Records come during the wait, and the group may have an offset from before. */
const recordsDuringTheWait =
  (committed: number | null, stopsAfterMs?: number): Script =>
  async testbed => {
    const sim = testbed({ records: 5 })
    if (committed !== null) sim.commit(0, committed)
    leaveTransactionOpen(sim)
    const start = () => sim.start({}, { fromBeginning: false })
    const first = await start()
    await sleep(1000).then(() => sim.send(0, 3))
    if (stopsAfterMs) await sleep(stopsAfterMs).then(first.consumer.disconnect).then(start)
    await sleep(70_000)
    sim.expect({ offsets: range(8).slice(committed ?? 5) })
  }

/** The service sends each record's offset at once, but commits its transaction only after ten records. */
const ownOpenTransaction =
  (assigner: 'cooperative' | 'sticky', interrupt: (sim: Testbed) => unknown): Script =>
  async testbed => {
    const sim = testbed({ records: 5, assigner })
    const pod = withoutListeners(sim, quick)
    let transaction: Transaction | undefined
    await pod.start({
      autoCommit: false,
      async eachMessage(payload) {
        transaction ??= await (await pod.producer()).transaction()
        await transaction.sendOffsets({ consumerGroupId: 'group', topics: [{ topic, partitions: [after(payload)] }] })
        if (payload.message.offset === '9') await transaction.commit()
      },
    })
    await sleep(2000).then(() => interrupt(sim))
    await sleep(1000).then(() => sim.send(0, 5))
    sim.check('waitMs', await sim.timeUntil(() => sim.committed[0] === 10), below(1000))
  }

/** Starts a round in which the only pod gets its partition again. */
const round = (sim: Testbed) => sim.inNextRound(sim.services[0]!, 'JoinGroup', () => {})

const withoutRequireStable: Script = async testbed => {
  const sim = testbed({ records: 5 })
  sim.cluster.maxVersions.OffsetFetch = 6
  sim.commit(0, 2)
  await sim.start()
  await sleep(2000)
  sim.expect({ offsets: [2, 3, 4], crashes: 0 })
}

export default {
  "stable offsets: a new owner waits for a transaction's markers": movesBeforeTheMarkers('cooperative', 200),
  'stable offsets: a partition that returns waits for slow markers too': movesBeforeTheMarkers('cooperative', 5000),
  'stable offsets: ten pods wait for the markers': movesBeforeTheMarkers('cooperative', 1000, 5),
  "stable offsets: an eager member waits for a transaction's markers": movesBeforeTheMarkers('sticky', 200),
  "stable offsets: a dead pod's open transaction stalls only its partition, with a reason": withoutStock(deadPod),
  'stable offsets: a group without an offset skips no record of the wait': recordsDuringTheWait(null),
  "stable offsets: a pod that stops during the wait leaves the group's offset alone": recordsDuringTheWait(2, 20_000),
  'stable offsets: a pod that stops during the wait commits its start': recordsDuringTheWait(null, 20_000),
  'stable offsets: an eager member does not wait for its own transaction': ownOpenTransaction('sticky', round),
  'stable offsets: an eager member does not wait for it after two rounds in a row': ownOpenTransaction('sticky', sim =>
    round(sim)
      .then(() => sleep(20))
      .then(() => round(sim)),
  ),
  'stable offsets: a member that was removed does not wait for its own transaction': ownOpenTransaction(
    'cooperative',
    sim => sim.expelFirst(),
  ),
  'stable offsets: Kafka 2.4 gets the older request': withoutRequireStable,
} satisfies Scripts
