// The plain assigner with a service that commits in the background (docs/maintainers/kafkajs-loop.md).
import type { RunOptions, Service } from '../../driver/service'
import { range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const cluster: Setup = { partitions: 30, assigner: 'sticky', initialDelay: 3000 }
type OnRefusal = (error: Error) => unknown

/** Writes in the background, and then commits. The partition's next batch waits for that, and so gets its error. */
function pipelined(pod: Service, onRefusal: OnRefusal): RunOptions {
  const pending = new Map<number, Promise<void>>()
  return {
    autoCommit: false,
    async eachBatch({ batch, commitOffsetsIfNecessary }) {
      const { partition } = batch
      const earlier = pending.get(partition)
      pending.delete(partition)
      await earlier
      const topics = [{ topic, partitions: [{ partition, offset: `${Number(batch.lastOffset()) + 1}` }] }]
      const write = sleep(1500 + 3000 * Math.random()).then(async () => {
        if (pod.assigned.includes(partition)) await commitOffsetsIfNecessary({ topics }).catch(onRefusal)
      })
      write.catch(() => {})
      pending.set(partition, write)
    },
  }
}

/** Adds pods to a group of ten, all at once, and returns the number of rebalances in the next two minutes. */
async function scaleOut(sim: Testbed, onRefusal: OnRefusal, added = 1): Promise<number> {
  const start = () => {
    const pod = sim.service({ defaultLoop: true, assignor: { stormWatch: { rebalances: 12 } } })
    return pod.start(pipelined(pod, onRefusal))
  }
  await Promise.all(range(10).map(start))
  sim.stream(150)
  await sleep(20_000)
  const { generation } = sim.group
  await Promise.all(range(added).map(start))
  await sleep(120_000)
  return sim.group.generation - generation
}

const catchesRefusals: Script = async testbed => {
  const sim = testbed(cluster)
  let refusals = 0
  sim.check('rebalances', await scaleOut(sim, () => refusals++), 1)
  sim.check('refusals', refusals, count => count > 0)
}

const rethrowsRefusals =
  (added: number): Script =>
  async testbed => {
    const sim = testbed(cluster)
    await scaleOut(sim, error => Promise.reject(error), added)
    const warnings = sim.services.flatMap(pod => pod.lines).filter(({ event }) => event === 'rebalance-storm')
    const saying = (words: RegExp) => warnings.filter(({ message }) => words.test(message)).length
    sim.check('blames the membership', saying(/membership keeps changing/), 0)
    sim.check('names commits', saying(/commit/), 1)
  }

export default {
  'field: one rebalance, if a service catches the refusals of its background commits': catchesRefusals,
  'field: the warning about a storm names rethrown refusals': withoutStock(rethrowsRefusals(1)),
  'field: the warning about a storm names rethrown refusals if five pods are added at once': withoutStock(
    rethrowsRefusals(5),
  ),
} satisfies Scripts
