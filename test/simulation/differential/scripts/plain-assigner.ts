// What `stickyAssignor({ plansOnly: true })` changes for a running service, as its checklist in docs/migrating.md says.
import { quick, range, sleep } from '../helpers'
import type { Script, Scripts } from '../script'
import { supervise } from '../supervise'

const plain = { ...quick, assignor: { plansOnly: true } }

/**
 * Beside two healthy pods, a third dies at its first record, and restarts 2 s later. Each pod has its own client id, so
 * stock kafkajs repeats its assignment too.
 */
const diesAtEachStart: Script = async testbed => {
  const sim = testbed({ assigner: 'sticky', partitions: 6 })
  for (const _ of range(2)) await sim.start({}, plain)
  sim.stream(200)
  await sleep(5000)
  void supervise(sim, 'broken', plain, () => true)
  const deaths = () => sim.services.filter(({ process }) => process.dead).length
  await sim.until(() => deaths() > 0)
  const before = sim.handled.length
  await sleep(180_000)
  const read = new Set(sim.handled.slice(before).map(({ partition }) => partition))
  sim.check('deaths', deaths(), count => count > 10)
  sim.check('partitions that were never read', 6 - read.size, 2)
}

/** Three pods own one partition each. A new pod joins, whose client id sorts before theirs. */
const oneMorePod: Script = async testbed => {
  const sim = testbed({ assigner: 'sticky', partitions: 3, difference: 'lowest partitions' })
  for (const _ of range(3)) await sim.start({}, plain)
  const newPod = await sim.start({}, { ...plain, client: { clientId: 'a' } })
  await sleep(10_000)
  sim.check('partitions of the new pod', newPod.assigned.length, 0)
}

export default {
  'plain assigner: the partitions of a pod that dies at each start stay unread': diesAtEachStart,
  'plain assigner: a new pod gets no partition while each of the others has one': oneMorePod,
} satisfies Scripts
