// Only partition 0 of each topic is busy, as in docs/assignment.md#what-no-sticky-assignor-does.
import { partitionsOf } from '../../kafka/protocol'
import { range, sleep } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

/** How many busy partitions each member has, the most first. */
const busyShares = ({ group }: Testbed) =>
  group.all
    .map(({ assignment }) => partitionsOf(assignment).filter(name => name.endsWith('-0')).length)
    .sort((a, b) => b - a)

/** Four pods start one by one, on four topics. With `thenRoundRobin`, a rolling deploy then changes their assignor. */
const startOneByOne =
  (setup: Setup & { partitions: number }, shares: number[], { thenRoundRobin = false } = {}): Script =>
  async testbed => {
    const sim = testbed(setup)
    for (const name of ['payments', 'refunds', 'returns']) sim.createTopic(name, setup.partitions)
    const start = () => sim.start().then(() => sleep(10_000))
    for (const _ of range(4)) await start()
    if (thenRoundRobin) {
      if (sim.assigner !== 'stock') sim.assigner = 'roundrobin'
      for (const old of [...sim.services]) await start().then(() => old.consumer.disconnect())
      await sleep(20_000)
    }
    sim.check('busy partitions of each pod', busyShares(sim), shares)
    sim.expect({ crashes: 0 })
  }

export default {
  'busy partitions: the first pod keeps partition 0 of every topic': startOneByOne(
    { partitions: 6, difference: 'lowest partitions' },
    [4, 0, 0, 0],
  ),
  'busy partitions: a deploy of roundRobinAssignor spreads them as kafkajs does': startOneByOne(
    { partitions: 6 },
    [2, 2, 0, 0],
    { thenRoundRobin: true },
  ),
  'busy partitions: round robin does not help if the number of pods divides that of the partitions': startOneByOne(
    { partitions: 8 },
    [4, 0, 0, 0],
    { thenRoundRobin: true },
  ),
} satisfies Scripts
