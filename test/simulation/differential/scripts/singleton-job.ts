// A job that only the owner of partition 0 runs, against the advice of docs/guarantees.md to use a real lock.
import type { PartitionsEvent } from '../../../../src'
import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { type Expected, fail, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { withoutListeners } from '../stores'
import type { Testbed } from '../testbed'

const tickMs = 100

/** Starts two pods. Returns a function that lists those of them that own partition 0 and do not skip the job. */
async function twoPods(sim: Testbed, skipsJob: (pod: Service) => boolean, options?: ServiceOptions, run?: RunOptions) {
  const owners = new Set<Service>()
  for (const _ of range(2)) {
    const gained = ({ partitions }: PartitionsEvent) => void (partitions[topic]?.includes(0) && owners.add(pod))
    const gone = ({ partitions }: PartitionsEvent) => void (partitions[topic]?.includes(0) && owners.delete(pod))
    const assignor = { onPartitionsAssigned: gained, onPartitionsRevoked: gone, onPartitionsLost: gone }
    const pod: Service = withoutListeners(sim, { ...options, assignor })
    await pod.start(run)
  }
  return () => [...owners].filter(pod => !skipsJob(pod))
}

/** For how many of the next `ms` the condition holds. */
async function timeWith(holds: () => boolean, ms: number) {
  let ticks = 0
  for (const _ of range(ms / tickMs)) if (await sleep(tickMs).then(holds)) ticks++
  return ticks * tickMs
}

/** The owner's connections are refused for 90 s. Measures for how long both pods run the job. */
const ownerIsCutOff =
  (
    skipsJob: (pod: Service) => boolean,
    traffic: 'idle' | 'busy',
    overlapMs: Expected,
    options?: ServiceOptions,
  ): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4 })
    const running = await twoPods(sim, skipsJob, options)
    if (traffic === 'busy') sim.stream(200)
    await sleep(12_000)
    sim.network.cuts.set(running()[0]!.name, sim.now + 90_000)
    sim.check('overlapMs', await timeWith(() => running().length > 1, 150_000), overlapMs)
    sim.check('pods that run the job in the end', running().length, 1)
  }

const isStalled = (pod: Service) => pod.status!.stalledMs > 0
const never = () => false

/** For 30 s, the handler fails at a record of partition 1, which the job's pod owns too. */
const otherPartitionFails: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  let isBad = true
  const running = await twoPods(sim, isStalled, {}, { eachMessage: () => isBad && fail('a bad record') })
  await sleep(5000).then(() => sim.send(1))
  sim.check('withoutJobMs', await timeWith(() => running().length === 0, 30_000), ms => ms > 0)
  isBad = false
  await sleep(30_000)
  sim.check('pods that run the job in the end', running().length, 1)
}

export default {
  'singleton job: two pods run a job that trusts the callbacks, while the first is cut off': withoutStock(
    ownerIsCutOff(never, 'busy', ms => ms > 0),
  ),
  'singleton job: one pod at a time runs a job that is skipped in a stall': withoutStock(
    ownerIsCutOff(isStalled, 'busy', 0),
  ),
  'singleton job: one pod at a time runs a job that is skipped in a stall, also without traffic': withoutStock(
    ownerIsCutOff(isStalled, 'idle', 0),
  ),
  'singleton job: with a short session, two pods run a job before the stall shows': withoutStock(
    ownerIsCutOff(isStalled, 'busy', ms => ms > 0, { sessionTimeout: 10_000 }),
  ),
  'singleton job: nobody runs a job that is skipped in a stall, while another partition has a bad record':
    withoutStock(otherPartitionFails),
} satisfies Scripts
