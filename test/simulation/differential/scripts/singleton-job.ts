// A job that only the owner of partition 0 runs, as docs/differences.md describes it under "A partition is not a lock".
import type { PartitionsEvent } from '../../../../src'
import type { Service } from '../../driver/service'
import { type Expected, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { withoutListeners } from '../stores'

const tickMs = 100

/** The owner's connections are refused for 90 s. Measures for how long both pods run the job. */
const ownerIsCutOff =
  (skipsJob: (pod: Service) => boolean, traffic: 'idle' | 'busy', overlapMs: Expected): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4 })
    const owners = new Set<Service>()
    for (const _ of range(2)) {
      const gained = ({ partitions }: PartitionsEvent) => void (partitions[topic]?.includes(0) && owners.add(pod))
      const gone = ({ partitions }: PartitionsEvent) => void (partitions[topic]?.includes(0) && owners.delete(pod))
      const assignor = { onPartitionsAssigned: gained, onPartitionsRevoked: gone, onPartitionsLost: gone }
      const pod: Service = withoutListeners(sim, { assignor })
      await pod.start()
    }
    const running = () => [...owners].filter(pod => !skipsJob(pod))
    if (traffic === 'busy') sim.stream(200)
    await sleep(12_000)
    sim.network.cuts.set(running()[0]!.name, sim.now + 90_000)
    let withTwoMs = 0
    for (const _ of range(150_000 / tickMs)) {
      await sleep(tickMs)
      if (running().length > 1) withTwoMs += tickMs
    }
    sim.check('overlapMs', withTwoMs, overlapMs)
    sim.check('pods that run the job in the end', running().length, 1)
  }

const isStalled = (pod: Service) => pod.status!.stalledMs > 0
const never = () => false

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
} satisfies Scripts
