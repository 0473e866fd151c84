// Services that rely on REBALANCING and GROUP_JOIN although their partitions stay the same.
import { graceMs } from '../../../../src/loop/records/handling/handlers'
import type { RunOptions, Service } from '../../driver/service'
import { atMost, fail, none, oneByOne, range, sleep, topic } from '../helpers'
import { startPod } from '../pods'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** In an outage, handlers pause their partition and throw. Later a pod joins, and takes one of the six partitions. */
const resumesAtJoin: Script = async testbed => {
  const sim = testbed({ partitions: 6 })
  let isDown = false
  function start() {
    const run = (pod: Service): RunOptions => {
      pod.on('GROUP_JOIN', () => pod.consumer.resume([{ topic }]))
      return { eachMessage: ({ pause }) => isDown && fail('the database is away').finally(pause) }
    }
    return startPod(sim, run, { fromBeginning: true })
  }
  await Promise.all(range(3).map(start))
  const end = await sleep(15_000).then(() => sim.stream(200))
  isDown = true
  await sleep(10_000).then(() => (isDown = false))
  await start()
  await sleep(20_000).then(end)
  await sleep(20_000)
  sim.expect({ unhandled: none })
}

/** The owner of partition 0 runs a scheduler. Returns a function that lists the pods on duty. */
async function schedulers(sim: Testbed, count: number, handler: RunOptions = {}) {
  const onDuty = new Set<Service>()
  const run = (pod: Service): RunOptions => {
    pod.on('GROUP_JOIN', ({ memberAssignment }) => memberAssignment[topic]?.includes(0) && onDuty.add(pod))
    for (const type of ['REBALANCING', 'CRASH'] as const) pod.on(type, () => onDuty.delete(pod))
    return handler
  }
  await Promise.all(range(count).map(() => startPod(sim, run, { fromBeginning: true })))
  await sleep(15_000)
  return () => [...onDuty]
}

async function overlapMsIn(ms: number, onDuty: () => unknown[]) {
  let overlapMs = 0
  for (const _ of range(ms / 100)) await sleep(100).then(() => onDuty().length > 1 && (overlapMs += 100))
  return overlapMs
}

/** @param whenBackMs the known limit: a partition moves while REBALANCING waits for the handler of another */
const ownerIsCutOff =
  (isBusy: boolean, handler?: RunOptions, whenBackMs = 0): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4 })
    const onDuty = await schedulers(sim, 2, handler)
    if (isBusy) sim.stream(200, 5)
    await sleep(20_000)
    sim.network.cuts.set(onDuty()[0]!.name, sim.now + 60_000)
    sim.check('overlapMs', await overlapMsIn(60_000, onDuty), none)
    sim.check('overlapMs when it is back', await overlapMsIn(90_000, onDuty), ms => ms <= whenBackMs)
    sim.check('on duty in the end', onDuty().length, 1)
  }

/** The coordinator is down too, and begins each session anew when it is back. So the pod stays in its generation. */
const outageOutlastsSession: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  const onDuty = await schedulers(sim, 1)
  const outage = sim.outage(45_000)
  await sleep(40_000)
  sim.check('on duty in the outage', onDuty().length, none)
  await outage
  sim.check('msUntilOnDuty', await sim.until(() => onDuty().length === 1, 100_000), atMost(1, 3000))
  sim.send()
  await sleep(6000)
  sim.expect({ unhandled: 0 })
}

export default {
  'events: a GROUP_JOIN listener resumes partitions that have stayed': resumesAtJoin,
  'events: the scheduler of a pod that is cut off stops before another starts': ownerIsCutOff(true),
  'events: the scheduler of a pod that is cut off stops before another starts, without traffic': ownerIsCutOff(false),
  'events: the scheduler of a pod that is cut off stops before another starts, while a handler waits in heartbeat()':
    ownerIsCutOff(true, { eachBatch: oneByOne(500, ({ heartbeat }) => heartbeat()) }, graceMs),
  'events: a scheduler starts again after an outage that has outlasted the session': outageOutlastsSession,
} satisfies Scripts
