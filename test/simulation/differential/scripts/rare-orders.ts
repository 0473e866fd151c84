// Rare orders of events in which the rules for starts, stops and limits could lose or repeat records.
import type { Transaction } from 'kafkajs'
import type { EachBatch, EachMessage, RunOptions } from '../../driver/service'
import { expectRepeatsOfAdded, readsAddedAgain } from '../added-repeats'
import { after, atMost, below, fail, none, range, sleep, topic } from '../helpers'
import { createPod, inPod, launch, startPod, stop } from '../pods'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup } from '../testbed'

const atEnd = 'a partition without an offset starts at its end'
const skips = { lost: atEnd, skipped: atEnd }
const plain: Setup = { assigner: 'sticky' }

/** One fetch brings records of all partitions. One of them is paused before its first commit, and a round follows. */
const plainKeeps: Script = async testbed => {
  const sim = testbed({ ...plain, partitions: 4 })
  let isDown = true
  const eachMessage: EachMessage = ({ partition, pause }) => {
    if (partition !== 3 || !isDown) return
    setTimeout(pause(), 30_000)
    return fail('the downstream is busy')
  }
  const pod = await startPod(sim, { eachMessage }, { defaultLoop: true })
  await sleep(8000)
  pod.consumer.pause([{ topic }])
  await sleep(6000)
  sim.fill(20)
  pod.consumer.resume([{ topic }])
  await sleep(15_000)
  await sim.inNextRound(pod, 'JoinGroup', () => {})
  isDown = false
  await sleep(60_000)
  sim.check('lost', sim.unhandled, none)
}

/** More pods than partitions, all commit. The first owner of an added partition is killed before it has records. */
const plainIdlePod: Script = async testbed => {
  const sim = testbed({ ...plain, partitions: 3 })
  const pods = range(10).map(() => sim.service({ fromBeginning: false, defaultLoop: true, metadataMaxAge: 20_000 }))
  await Promise.all(pods.map(pod => launch(sim, pod, {})))
  await sleep(15_000).then(() => sim.fill(10))
  await sleep(10_000).then(() => sim.createTopic(topic, 6))
  await sleep(60_000)
  sim.kill(pods.find(pod => pod.assigned.includes(5))!)
  sim.send(5, 50)
  await sleep(70_000)
  sim.check('lost', sim.unhandled, none)
}

/** The topic grows, is recreated with its first size, and grows again. */
const growsAgain: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  await startPod(sim, {}, { metadataMaxAge: 20_000 })
  await sleep(10_000).then(() => sim.createTopic(topic, 4))
  await sleep(40_000).then(() => [2, 3].map(id => sim.send(id)))
  await sleep(10_000)
  sim.recorder.add({ type: 'deleted', topic })
  sim.cluster.deleteTopic(topic)
  await sleep(3000).then(() => sim.createTopic(topic, 2))
  await sleep(60_000)
  const before = sim.handled.length
  sim.createTopic(topic, 4)
  for (const id of [2, 3]) sim.send(id, 50)
  await sleep(90_000)
  sim.check('lost', 100 - (sim.handled.length - before), none)
}

/** A storing service writes its buffer in onPartitionsRevoked. At a stop that write fails. */
const flushFails: Script = async testbed => {
  const sim = testbed({ partitions: 1 })
  const stored = new Set<number>()
  const go = (isDown: boolean) => {
    const buffer: number[] = []
    const onPartitionsRevoked = () => (isDown ? fail('the store is down') : buffer.map(offset => stored.add(offset)))
    const eachMessage: EachMessage = ({ message }) => void buffer.push(Number(message.offset))
    return startPod(
      sim,
      { autoCommit: false, eachMessage },
      { metadataMaxAge: 20_000, assignor: { onPartitionsRevoked } },
    )
  }
  const pods = [await go(false), await go(true)]
  await sleep(10_000).then(() => sim.createTopic(topic, 2))
  sim.send(1, 50)
  await sleep(40_000).then(() => stop(pods[1]!))
  await sleep(20_000).then(() => stop(pods[0]!))
  sim.check('lost', 50 - stored.size, none)
}

/** The topic of a live view grows twice, 12 minutes apart. Partitions move before and after the second growth. */
const growsTwice: Script = async testbed => {
  const sim = testbed({ partitions: 3, breaks: { ...skips, ...readsAddedAgain } })
  const go = () => startPod(sim, { autoCommit: false })
  const visit = async () => {
    const pod = await go()
    await sleep(60_000).then(() => stop(pod))
  }
  await Promise.all(range(3).map(go))
  await sleep(20_000).then(() => sim.createTopic(topic, 12))
  const end = sim.stream(2000, 5)
  await sleep(360_000).then(visit)
  await sleep(300_000).then(() => sim.createTopic(topic, 13))
  await sleep(720_000)
  sim.handled.length = 0
  const oldest = Math.min(...sim.cluster.partitions.slice(0, 12).map(({ end }) => end)) - 10
  await visit()
  await sleep(30_000).then(end)
  sim.check('repeated', sim.handled.filter(each => each.partition < 12 && each.offset < oldest).length, 0)
  sim.check('partitionsRead', new Set(sim.handled.map(({ partition }) => partition)).size, 13)
}

/** A live view's pod is replaced, `minutes` after a growth. A call of onPartitionsAssigned would take long by then. */
const stopsAfterGrowth = (
  minutes: number,
  repeats: boolean,
  { isStatic = false, assigner = 'cooperative' as 'cooperative' | 'sticky' } = {},
) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 3, breaks: { ...skips, ...(repeats && readsAddedAgain) }, assigner })
    let isStopping = false
    const go = (i: number) => {
      const onPartitionsAssigned = () => (isStopping && i === 1 ? sleep(20_000) : undefined)
      const assignor = { onPartitionsAssigned, ...(isStatic && { groupInstanceId: `pod-${i}` }) }
      return startPod(sim, { autoCommit: false }, { metadataMaxAge: 20_000, assignor })
    }
    const pods = await Promise.all(range(2).map(go))
    await sleep(20_000).then(() => sim.createTopic(topic, 8))
    await sleep(50_000).then(() => sim.fill(10))
    await sleep(minutes * 60_000)
    isStopping = true
    sim.check('stopMs', await sim.time(stop(pods[1]!)), below(100))
    isStopping = false
    await go(1).then(() => sleep(20_000))
    expectRepeatsOfAdded(sim, 3, repeats ? 3 : 1)
    sim.expect({ unhandled: 0 })
  })

/** One pod stops, and the other takes over with an open transaction. That one leaves just as the first returns. */
const othersTransaction: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  for (const id of range(2)) sim.commit(id, 0)
  let isBack = false
  let again = 0
  const run: RunOptions = { autoCommit: false, eachMessage: () => void (isBack && again++) }
  const b = createPod(sim)
  let transaction: Transaction | undefined
  const eachMessage: EachMessage = async payload => {
    transaction ??= await (await b.producer()).transaction()
    await transaction.sendOffsets({ consumerGroupId: 'group', topics: [{ topic, partitions: [after(payload)] }] })
  }
  const [a] = await Promise.all([startPod(sim, run), launch(sim, b, { autoCommit: false, eachMessage })])
  await sleep(10_000).then(() => sim.fill(10))
  await sleep(6000).then(() => inPod(a, () => a.consumer.stop()))
  await sleep(15_000)
  isBack = true
  void inPod(a, () => a.run(run))
  await sleep(20).then(() => inPod(b, () => b.consumer.stop()))
  await sleep(8000).then(() => inPod(b, () => transaction!.commit()))
  await sleep(10_000)
  sim.check('inBothPods', again, none)
}

/** `eachBatch` takes `msOf` each record under `Promise.all()`. Its partitions are revoked before any ends out of order. */
const inParallel =
  (msOf: (offset: number) => number): Script =>
  async testbed => {
    const why = 'the handler resolves a lower offset after a higher one'
    const breaks = { commitWentBack: why }
    const sim = testbed({ partitions: 6, records: 100, breaks })
    const eachBatch: EachBatch = async ({ batch, heartbeat, resolveOffset }) => {
      const timer = setInterval(() => heartbeat().catch(() => {}), 500)
      const work = batch.messages.map(async ({ offset }) => {
        await sleep(msOf(Number(offset)))
        sim.handled.push({ partition: batch.partition, offset: Number(offset) })
        resolveOffset(offset)
      })
      await Promise.all(work).finally(() => clearInterval(timer))
    }
    const go = () => startPod(sim, { eachBatch, partitionsConsumedConcurrently: 6 }, { fromBeginning: true })
    await go()
    await sleep(500).then(go)
    await sleep(60_000)
    sim.expect({ unhandled: none, duplicates: none })
  }

const manyWorkersCommitEachRecord: Script = async testbed => {
  const sim = testbed({ brokers: 2, partitions: 20, latency: 5 })
  sim.fill(50, { batches: 2 })
  const eachMessage = () => sleep(10 + 20 * Math.random())
  await sim.start({ autoCommitThreshold: 1, partitionsConsumedConcurrently: 20, eachMessage })
  sim.check('ms', await sim.until(() => sim.unhandled === 0), atMost(1.1))
}

export default {
  'rare: a plain member that commits keeps its place in a paused partition': plainKeeps,
  'rare: an idle plain member reads an added partition from its beginning': plainIdlePod,
  'rare: a recreated topic grows as its predecessor did': growsAgain,
  'rare: an added partition stays new if onPartitionsRevoked fails': flushFails,
  'rare: a second growth does not repeat the partitions of the first': growsTwice,
  'rare: just after a growth, an eager member stops at once': stopsAfterGrowth(1, true, {
    assigner: 'sticky',
  }),
  'rare: long after a growth, a move repeats nothing': stopsAfterGrowth(20, false),
  'rare: a static member that gets an old assignment back repeats its added partitions': stopsAfterGrowth(20, true, {
    isStatic: true,
  }),
  "rare: a pod that is alone after its restart waits for the other's transaction": othersTransaction,
  'rare: eachBatch resolves its first record after the revocation': inParallel(
    offset => 4000 + ((offset * 37 + 50) % 100) * 50,
  ),
  'rare: eachBatch is interrupted while it is still in order': inParallel(offset => 4000 + ((offset * 37) % 100) * 50),
  'rare: eachBatch resolves most records in order': inParallel(offset => (offset % 10 === 5 ? 7000 - offset : 200)),
  'rare: twenty workers with a threshold of 1 are as quick as with stock': manyWorkersCommitEachRecord,
} satisfies Scripts
