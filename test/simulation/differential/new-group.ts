import { rebalanceEvents } from '../driver/events'
import { range, sleep, sum } from './helpers'
import type { Testbed } from './testbed'

export interface NewGroup {
  pods: number
  /** The time between the starts of two pods. */
  apartMs: number
  /** How long a pod loads state after each assignment. With 0 it has neither a callback nor a listener. */
  loadMs: number
  fromBeginning?: boolean
}

/**
 * Starts the pods of a group while 50 records arrive each second. Returns how many records were never handled, of those
 * that came after the group's first round.
 */
export async function skippedByNewGroup(sim: Testbed, group: NewGroup): Promise<number> {
  const { generation } = sim.group
  const end = sim.stream(20)
  const allStarted = Promise.all(range(group.pods).map(i => sleep(i * group.apartMs).then(() => startPod(sim, group))))
  await sim.until(() => sim.group.generation > generation)
  // The first owners need a few round trips to learn where the logs end.
  await sleep(100)
  const starts = sim.cluster.partitions.map(({ end }) => end)
  await allStarted
  // The records go on until every start is settled.
  await sleep(14_000).then(end)
  await sim.until(() => sim.cluster.partitions.every(({ id, end }) => sim.committed[id] === end))
  const handled = sim.handled.filter(({ partition, offset }) => offset >= starts[partition]!)
  return sim.sent - sum(starts) - new Set(handled.map(({ partition, offset }) => `${partition}@${offset}`)).size
}

/** The package loads in `onPartitionsAssigned`. Stock loads in a GROUP_JOIN listener, for which its handler waits. */
function startPod(sim: Testbed, { loadMs, fromBeginning = false }: NewGroup) {
  const load = loadMs > 0 ? () => sleep(loadMs) : undefined
  const service = sim.service({ fromBeginning, assignor: { onPartitionsAssigned: load } }, rebalanceEvents)
  let loaded = Promise.resolve()
  if (load && !service.assignor) service.on('GROUP_JOIN', () => (loaded = load()))
  return service.start({ eachMessage: () => loaded.then(() => sleep(2)) })
}
