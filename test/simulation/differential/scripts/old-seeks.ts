// A seek for a partition of another member waits. These scripts let its member gain that partition in a hand-over.
import { rebalanceEvents } from '../../driver/events'
import type { RunOptions, ServiceOptions } from '../../driver/service'
import { at, atLeast, atMost, range, sleep, stopAll, sum } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/**
 * Starts three pods that seek all six partitions to `offset` after `run()`, as kafkajs' documentation shows. Returns a
 * function that stops all pods within a moment, and then starts three of a version that does not seek.
 */
async function startSeekingPods(sim: Testbed, offset: number, run: RunOptions, options: ServiceOptions = {}) {
  const start = async (version: string) => {
    const service = sim.service({ ...options, assignor: { version } }, rebalanceEvents)
    await sim.spawn(service, run, service.name)
    if (version === '1') for (const id of range(6)) service.consumer.seek(at(offset, id))
    return service
  }
  const [pods] = await Promise.all([Promise.all(range(3).map(() => start('1'))), sleep(15_000)])
  return async function recreate() {
    await stopAll(pods, 600)
    await Promise.all(pods.map(() => start('2')))
  }
}

const seekToOffset: Script = async testbed => {
  const sim = testbed({ partitions: 6, records: 100, initialDelay: 3000 })
  const recreate = await startSeekingPods(sim, 40, { eachMessage() {} })
  sim.fill(300)
  const end = sim.stream(1000)
  await sleep(20_000 + Math.random() * 3000)
  const before = sim.duplicates
  await recreate()
  await sleep(45_000).then(end)
  await sleep(6000)
  sim.check('repeated', sim.duplicates - before, atMost(1))
  sim.expect({ crashes: 0 })
}

/** A backlog has built up when the pods stop. */
const seekToEnd: Script = async testbed => {
  const sim = testbed({ partitions: 6, initialDelay: 3000 })
  const recreate = await startSeekingPods(sim, -1, { eachMessage: () => sleep(50) }, { fromBeginning: false })
  const end = sim.stream(1000)
  await sleep(10_000 + Math.random() * 3000)
  sim.fill(10, { batches: 15 })
  await sleep(1000)
  await recreate()
  await sleep(60_000).then(end)
  await sleep(10_000)
  sim.check('lost', sim.unhandled, atMost(1))
}

/** Returns a pod that has gained half of eight partitions in `handOver()`, and that does not disconnect. */
async function startPodThatHoldsBack(sim: Testbed) {
  const start = async () => {
    const options = { maxBytes: 12_000, maxBytesPerPartition: 5000, assignor: { version: '1' } }
    const service = await sim.service(options, rebalanceEvents).start({ eachMessage() {} })
    for (const id of range(8)) service.consumer.seek(at(0, id))
    return service
  }
  const [first, second] = await Promise.all([start(), start()])
  const end = sim.stream(50, 2, 500)
  await sleep(8000)
  void second.assignor?.handOver()
  await sleep(500)
  await first.consumer.disconnect()
  await sleep(15_000)
  return { pod: second, end }
}

const leavesRoom: Script = async testbed => {
  const sim = testbed({ partitions: 8, initialDelay: 3000 })
  const { pod, end } = await startPodThatHoldsBack(sim)
  const before = sum(sim.committed)
  await sleep(25_000).then(end)
  sim.check('read', sum(sim.committed) - before, atLeast(0.4))
  sim.check('blamesTheHandlers', /handlers/.test(pod.status?.reason ?? ''), false)
}

const seeksAgain: Script = async testbed => {
  const sim = testbed({ partitions: 8, initialDelay: 3000 })
  const { pod, end } = await startPodThatHoldsBack(sim)
  await sleep(25_000).then(end)
  await sleep(2000)
  sim.check('saysWhy', /handOver\(\).*seek\(\)/.test(pod.status!.reason), true)
  for (const id of range(8)) pod.consumer.seek(at(sim.committed[id]!, id))
  await sleep(20_000)
  sim.expect({ unhandled: 0, duplicates: 0 })
}

export default {
  'an old seek repeats nothing when three pods hand over together': seekToOffset,
  'an old seek to the end skips nothing when three pods hand over together': seekToEnd,
  'a pod goes on reading its own partitions while an old seek holds others back': leavesRoom,
  'a partition that an old seek holds back is reported, and is read after a new seek': withoutStock(seeksAgain),
} satisfies Scripts
