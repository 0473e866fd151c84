// What operators do to a cluster while a group consumes, and what that costs the group.
import { sleep, sum, topic } from './helpers'
import type { Testbed } from './testbed'

export type Maintenance = (sim: Testbed) => Promise<unknown>

export const moveOneByOne: Maintenance = async sim => {
  for (const partition of sim.cluster.partitions) {
    sim.reassign(partition)
    await sleep(15_000)
  }
}

export const moveAtOnce: Maintenance = async sim => {
  for (const partition of sim.cluster.partitions) sim.reassign(partition)
}

/** Moves a partition of the last pod. For `ms`, the metadata still name its former broker. */
export async function moveWithStaleMetadata(sim: Testbed, ms = 3000) {
  const { cluster } = sim
  const { publish } = cluster
  cluster.publish = () => {}
  sim.reassign(sim.partition(sim.services.at(-1)!.assigned[0]))
  await sleep(ms)
  cluster.publish = publish
  cluster.publish()
}

/** Adds six partitions, and waits for longer than kafkajs' default `metadataMaxAge`. */
export const grow: Maintenance = sim => {
  sim.createTopic(topic, sim.cluster.partitions.length + 6)
  return sleep(400_000)
}

/** Sends traffic to a running group, and measures from the start of the maintenance until a minute after its end. */
export async function costOf(sim: Testbed, maintenance: Maintenance) {
  const end = sim.stream(200)
  await sleep(30_000)
  const before = { generation: sim.group.generation, handled: sim.handled.length, joins: sim.joins }
  await maintenance(sim)
  await sleep(40_000).then(end)
  await sleep(20_000)
  const waits = sim.handled.slice(before.handled).map(({ waitMs }) => waitMs!)
  return {
    rebalances: sim.group.generation - before.generation,
    joins: sim.joins - before.joins,
    meanWaitMs: Math.round(sum(waits) / waits.length),
    longestWaitMs: Math.max(...waits),
  }
}
