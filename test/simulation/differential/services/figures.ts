// What the users of a service feel of one run.
import { sum, topic } from '../helpers'
import type { Played } from './play'
import type { Figures } from './scales'
import { type Produced, warmMs } from './world'

const most = (values: number[]) => Math.round(values.reduce((a, b) => Math.max(a, b), 0))
const mean = (values: number[]) => Math.round(sum(values) / (values.length || 1))

export function figuresOf(run: Played): Figures {
  const { sim, world, pods } = run
  const isDone = (record?: Produced) => record?.doneAt !== undefined
  let [lost, uncommitted] = [0, 0]
  for (const [key, records] of world.records) {
    const committed = Math.max(0, sim.group.offsets.get(key))
    const reached = Math.max(committed, records.findLastIndex(isDone))
    lost += records.slice(0, reached).filter(record => record.isDue && !isDone(record)).length
    if (!['store', 'never'].includes(world.spec.commits)) uncommitted += records.slice(committed).filter(isDone).length
  }
  const done = [...world.records.values()].flat().filter(record => record.isDue && isDone(record))
  const drained = done.filter(({ at }) => at === 0).map(({ doneAt }) => doneAt! - sim.setup.initialDelay!)
  const waitsOf = (records: Produced[]) => records.filter(({ at }) => at > warmMs).map(each => each.doneAt! - each.at)
  const ofFirst = new Set(world.records.get(`${topic}-0`))
  return {
    spins: Number(run.spins),
    lost,
    unread: run.isCutShort ? 0 : world.unfinished - lost,
    behind: run.isCutShort ? world.unfinished - lost : 0,
    crashes: sum(pods.map(pod => pod.crashes)),
    repeated: world.repeated,
    uncommitted,
    drainMs: most(drained),
    meanDrainMs: mean(drained),
    longestWaitMs: most(waitsOf(done)),
    meanWaitMs: mean(waitsOf(done)),
    othersWaitMs: mean(waitsOf(done.filter(record => !ofFirst.has(record)))),
    startMs: most(pods.slice(world.spec.pods).map(({ workedAt = 0, startedAt }) => workedAt - startedAt)),
    shareMs: most(timesToShare(run)),
    stopMs: most(pods.map(({ stoppedAt, endedAt = sim.now }) => endedAt - (stoppedAt ?? endedAt))),
    requests: sum(pods.map(({ service }) => service.requests.length)),
    fetchedKb: Math.round(run.fetchedBytes / 1024),
    events: sim.clock.events,
  }
}

/** For each added pod, how long its assignment has gone on growing, before any other pod has come or gone. */
function timesToShare({ sim, world, pods }: Played): number[] {
  const changes = pods.flatMap(pod => [pod.startedAt, pod.stoppedAt ?? pod.endedAt ?? Infinity])
  return pods.slice(world.spec.pods).map(({ service, startedAt }) => {
    const until = Math.min(...changes.filter(at => at > startedAt))
    let [size, grownAt] = [0, startedAt]
    for (const entry of sim.recorder.log) {
      if (entry.type !== 'assigned' || entry.member !== service.name || entry.at > until) continue
      if (entry.partitions.length > size) [size, grownAt] = [entry.partitions.length, entry.at]
    }
    return grownAt - startedAt
  })
}
