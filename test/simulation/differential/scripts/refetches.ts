// Handlers that ask for the same records again and again. They must get what the log holds by then, at no higher cost.
import type { RunOptions, Service } from '../../driver/service'
import { at, atLeast, atMost, below, none, range, sleep } from '../helpers'
import { inPod, startPod, stop } from '../pods'
import type { Script, Scripts } from '../script'

/** The handler pauses and seeks back at a record that it cannot handle, until compaction removes that record. */
const poisonIsRemoved: Script = async testbed => {
  const sim = testbed({ breaks: { seekIgnored: 'the checker does not know that the record which is sought is gone' } })
  for (const _ of range(10)) sim.send(0, 1)
  let attempts = 0
  const run = ({ consumer }: Service): RunOptions => ({
    eachMessage({ message, pause }) {
      if (message.offset !== '3') return
      attempts++
      consumer.seek(at(message.offset))
      setTimeout(pause(), 1000)
    },
  })
  await startPod(sim, run, { fromBeginning: true })
  await sleep(20_500)
  sim.partition().compact(offset => offset === 3)
  attempts = 0
  await sleep(60_000)
  sim.check('laterAttempts', attempts, none)
  sim.check('committed', sim.committed[0], 10)
}

/** The log is truncated while the records of a delay topic wait, and a deploy follows. */
const delayedAreTruncated: Script = async testbed => {
  const sim = testbed({ brokers: 2 })
  for (const _ of range(25)) await sleep(2000).then(() => sim.send(0, 1))
  const log = sim.partition()
  const handled = new Set<string>()
  let truncatedAt = Number.POSITIVE_INFINITY
  const run = ({ consumer }: Service): RunOptions => ({
    eachMessage({ message, pause }) {
      const dueInMs = Number(message.timestamp) + 60_000 - Date.now()
      if (dueInMs <= 0) return Number(message.timestamp) >= truncatedAt && handled.add(message.offset)
      consumer.seek(at(message.offset))
      return setTimeout(pause(), dueInMs)
    },
  })
  const pod = await startPod(sim, run, { fromBeginning: true })
  await sleep(17_000)
  truncatedAt = Date.now()
  sim.cluster.truncate(log, 10, (log.leader % 2) + 1)
  for (const _ of range(20)) sim.send(0, 1)
  await sleep(30_000)
  await stop(pod)
  await startPod(sim, run, { fromBeginning: true })
  await sleep(100_000)
  sim.check('newRecords', handled.size, 20)
}

/** Each record of a delay topic is the last of its log. While it is handled, another partition ends the long poll. */
const delayedAreSlow: Script = async testbed => {
  const sim = testbed({ partitions: 6 })
  let handled = 0
  const run = ({ consumer }: Service): RunOptions => ({
    eachMessage({ partition, message, pause }) {
      const dueInMs = Number(message.timestamp) + 3000 - Date.now()
      if (dueInMs <= 0) return sleep(1500).then(() => handled++)
      consumer.seek(at(message.offset, partition))
      return setTimeout(pause(), dueInMs)
    },
  })
  const pod = await startPod(sim, run, { fromBeginning: true })
  for (const i of range(60)) await sleep(2000).then(() => sim.send(i % 6, 1))
  await sim.until(() => handled === 60)
  sim.check('fetches', pod.sent('Fetch').length, atMost(1.5))
}

/** The handler leaves its batch unresolved until it has 100 records. The other partition is quiet. */
const waitsForMore: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  sim.send(0, 10, { size: 1000 })
  const run: RunOptions = {
    eachBatchAutoResolve: false,
    eachBatch: ({ batch, resolveOffset }) => batch.messages.length >= 100 && resolveOffset(batch.lastOffset()),
  }
  const pod = await startPod(sim, run, { fromBeginning: true, minBytes: 100_000 })
  await sleep(60_000)
  sim.check('fetches', pod.sent('Fetch').length, atMost(1.2))
}

/** The service pauses a topic whose partitions are all quiet. Then each gets a record, and ends a long poll if it can. */
const quietArePaused: Script = async testbed => {
  const sim = testbed({ partitions: 12 })
  const pod = await startPod(sim, { eachMessage() {} }, { fromBeginning: true })
  await sleep(10_000)
  sim.send(0, 1)
  await sleep(100)
  await inPod(pod, () => pod.consumer.pause([{ topic: at(0).topic }]))
  const before = pod.sent('Fetch').length
  for (const id of range(12)) await sleep(200).then(() => sim.send(id, 1))
  sim.check('laterFetches', pod.sent('Fetch').length - before, atMost(1))
  await inPod(pod, () => pod.consumer.resume([{ topic: at(0).topic }]))
  await sim.until(() => sim.cluster.partitions.every(({ id, end }) => sim.committed[id] === end))
}

/** The handler resolves nothing, as during an outage of its database. */
const resolvesNothing: Script = async testbed => {
  const sim = testbed({ partitions: 6 })
  for (const id of range(6)) sim.send(id, 10)
  const pod = await startPod(sim, { eachBatchAutoResolve: false, eachBatch() {} }, { fromBeginning: true })
  await sleep(3000)
  sim.check('fetches', pod.sent('Fetch').length, atMost(1))
}

/** A rate limit by pause and seek, which is lifted. The record batches are larger than what the handler takes. */
const limitIsLifted: Script = async testbed => {
  const sim = testbed({ partitions: 3 })
  for (const id of range(3)) for (const _ of range(20)) sim.send(id, 50, { size: 200 })
  let limitedUntil = Number.POSITIVE_INFINITY
  let calls = 0
  const run = ({ consumer }: Service): RunOptions => ({
    eachMessage({ partition, message, pause }) {
      if (Date.now() >= limitedUntil || ++calls % 3 > 0) return sleep(1)
      consumer.seek(at(message.offset, partition))
      return setTimeout(pause(), 500)
    },
  })
  const pod = await startPod(sim, run, { fromBeginning: true, maxWaitTimeInMs: 100 })
  await sleep(10_000)
  const before = pod.sent('Fetch').length
  limitedUntil = Date.now()
  await sim.until(() => range(3).every(id => sim.committed[id] === 1000))
  sim.check('drainedAfterMs', Date.now() - limitedUntil, atMost(1.2))
  sim.check('laterFetches', pod.sent('Fetch').length - before, below(60))
}

/** Partition 0 is retried by pause and seek, while slow handlers work off the backlogs of twelve others. */
const retriesBesideBacklogs: Script = async testbed => {
  const sim = testbed({ partitions: 13 })
  for (const id of range(12, 1)) for (const _ of range(25)) sim.send(id, 10, { size: 10_000 })
  for (const _ of range(30)) sim.send(0, 20, { size: 1000 })
  let [passed, tries] = [0, 0]
  const run = ({ consumer }: Service): RunOptions => ({
    eachMessage({ partition, message, pause }) {
      if (partition > 0) return sleep(50)
      if (Number(message.offset) % 20 < 19 || ++tries % 3 === 0) return passed++
      consumer.seek(at(message.offset))
      return setTimeout(pause(), 200)
    },
  })
  await startPod(sim, run, { fromBeginning: true })
  await sleep(120_000)
  sim.check('passed', passed, atLeast(4))
}

/** The handler keeps its offsets elsewhere, and moves on by seeks. One of its calls does nothing. */
const seeksOn: Script = async testbed => {
  const sim = testbed({ latency: 0.5 })
  for (const _ of range(200)) sim.send(0, 10, { size: 100 })
  let [calls, next] = [0, 0]
  const run = ({ consumer }: Service): RunOptions => ({
    autoCommit: false,
    eachBatchAutoResolve: false,
    async eachBatch({ batch }) {
      if (++calls === 2) return
      await sleep(1)
      next = Number(batch.messages.slice(0, 10).at(-1)!.offset) + 1
      consumer.seek(at(next))
    },
  })
  await startPod(sim, run, { fromBeginning: true, maxBytesPerPartition: 4000 })
  sim.check('drainedAfterMs', await sim.until(() => next === 2000), atMost(1.3))
}

export default {
  'refetches: retries by pause and seek go on beside backlogs': retriesBesideBacklogs,
  'refetches: eachBatch seeks on after a call that did nothing': seeksOn,
  'refetches: a paused topic is not fetched': quietArePaused,
  'refetches: eachBatch resolves nothing': resolvesNothing,
  'refetches: a rate limit by pause and seek is lifted': limitIsLifted,
  'refetches: a record that blocks its partition is removed': poisonIsRemoved,
  'refetches: a delay topic is truncated before a deploy': delayedAreTruncated,
  'refetches: a delay topic with a slow handler keeps up': delayedAreSlow,
  'refetches: eachBatch waits for more records, with minBytes': waitsForMore,
} satisfies Scripts
