// The rules for added partitions, tried on four ways to keep offsets. None of these services may skip a record, and only
// one that never commits may repeat any.
// `--script '^four services' --each` prints the figures.
import type { RunOptions } from '../../driver/service'
import { expectRepeatsOfAdded, readsAddedAgain } from '../added-repeats'
import { after, at, none, range, sleep, topic } from '../helpers'
import { createPod, launch, stop } from '../pods'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

const services = ['automatic', 'by hand', 'elsewhere', 'none'] as const
const loops = { cooperative: 'cooperative', plain: 'sticky', eager: 'sticky' } as const
type Kind = { service: (typeof services)[number]; loop: keyof typeof loops }

const atEnd = 'a partition without an offset starts at its end'
const repeatsAdded = ({ service, loop }: Kind) => service === 'none' && loop !== 'plain'
const setupOf = ({ service, loop }: Kind, partitions: number): Setup => ({
  brokers: 3,
  partitions,
  assigner: loops[loop],
  breaks: service === 'none' || loop === 'plain' ? { lost: atEnd, skipped: atEnd } : {},
})

/** Returns a function that starts a pod, and resolves outside its process. */
function podsOf(sim: Testbed, { service, loop }: Kind) {
  const stored = new Map<number, string>()
  return async () => {
    const options = {
      metadataMaxAge: 20_000,
      maxWaitTimeInMs: 1000,
      defaultLoop: loop === 'plain',
    }
    const pod = createPod(sim, options)
    if (service === 'elsewhere')
      pod.on('GROUP_JOIN', ({ memberAssignment }) => {
        for (const id of memberAssignment[topic] ?? []) if (stored.has(id)) pod.consumer.seek(at(stored.get(id)!, id))
      })
    const run: RunOptions = {
      autoCommit: service === 'automatic',
      async eachMessage(payload) {
        if (service === 'by hand') await pod.consumer.commitOffsets([after(payload)])
        if (service === 'elsewhere') stored.set(payload.partition, after(payload).offset)
      },
    }
    return launch(sim, pod, run)
  }
}

function expectEachOnce(sim: Testbed) {
  sim.check('repeated', sim.duplicates, 0)
  sim.check('skipped', sim.unhandled, ours => ours === 0)
}

/** Records come only while the group is stable, so that the figures do not depend on the moment of a rebalance. */
async function burst(sim: Testbed, ids = range(sim.cluster.partitions.length)) {
  await sleep(12_000)
  for (const id of ids) sim.send(id, 10)
  await sleep(3000)
}

/** The topic grows from 3 to 9 partitions. Then all pods are replaced one by one, and half of the new ones stop. */
const deployAfterGrowth =
  (kind: Kind, count: number): Script =>
  async testbed => {
    const setup = setupOf(kind, 3)
    const sim = testbed({ ...setup, breaks: { ...setup.breaks, ...(repeatsAdded(kind) && readsAddedAgain) } })
    const start = podsOf(sim, kind)
    const old = await Promise.all(range(count).map(start))
    await burst(sim)
    sim.createTopic(topic, 9)
    for (const id of range(6, 3)) sim.send(id, 10)
    await sleep(40_000).then(() => burst(sim))
    const next = []
    for (const pod of old) {
      next.push(await start())
      await sleep(5000).then(() => stop(pod))
    }
    await burst(sim)
    await Promise.all(next.slice(count / 2).map(stop))
    await burst(sim)
    if (!repeatsAdded(kind)) return expectEachOnce(sim)
    // In an eager group, each of the rounds starts all partitions anew.
    expectRepeatsOfAdded(sim, 3, kind.loop === 'eager' ? 10 : 7)
    sim.check('skipped', sim.unhandled, none)
  }

/** Partition 3 stays quiet. While all pods are down, an operator sets partition 5 to "latest". */
const resetAfterGrowth =
  (kind: Kind, count: number): Script =>
  async testbed => {
    const sim = testbed(setupOf(kind, 3))
    const start = podsOf(sim, kind)
    const old = await Promise.all(range(count).map(start))
    await burst(sim)
    sim.createTopic(topic, 6)
    for (const _ of range(3)) await sleep(25_000).then(() => burst(sim, [0, 4, 5]))
    await Promise.all(old.map(stop))
    sim.commit(5, -1)
    sim.recorder.add({ type: 'reset', topic, partition: 5, offset: sim.partition(5).end })
    await Promise.all(range(count).map(start))
    await burst(sim)
    expectEachOnce(sim)
  }

const scripts: Scripts = {}
for (const service of services)
  for (const loop of ['cooperative', 'plain', 'eager'] as const) {
    const name = `four services: ${service}, ${loop}`
    scripts[`${name}: three pods are deployed after a growth`] = deployAfterGrowth({ service, loop }, 3)
    if (loop !== 'eager')
      scripts[`${name}: ten pods are deployed after a growth`] = deployAfterGrowth({ service, loop }, 10)
    if (loop === 'cooperative')
      scripts[`${name}: an added partition of five pods is reset`] = resetAfterGrowth({ service, loop }, 5)
  }
export default scripts
