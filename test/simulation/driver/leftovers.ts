// Checks that nothing of a partition outlives it, by walking the objects that each consume loop can still reach.
import type { ConsumeLoop } from '../../../src/loop/records/consume-loop'
import type { PartitionState } from '../../../src/loop/records/partition-state'
import type { Process } from '../runtime/clock'

/** The objects through which the walk would get out of the package, and into kafkajs and the simulation. */
const exits = new Set(['Socket', 'Timer', 'Runner', 'Events'])
const loops = new WeakMap<Process, ConsumeLoop[]>()
const watched = new WeakSet<object>()

/** Notes from now on which process starts which instance of the class. */
export function watchLoops({ prototype }: typeof ConsumeLoop, runningProcess: () => Process | null) {
  if (watched.has(prototype)) return
  watched.add(prototype)
  const { start } = prototype
  prototype.start = function (this: ConsumeLoop) {
    const process = runningProcess()
    if (process) loops.set(process, [...(loops.get(process) ?? []), this])
    start.call(this)
  }
}

/** The paths at which the process' consume loops hold the state of a partition that is gone and has no handler. */
export function leftoversOf(process: Process): string[] {
  return (loops.get(process) ?? []).flatMap(loop => {
    const running = [...loop.run.turns.values()].map(({ state }) => state)
    const paths = new Map<object, string>([[loop, 'loop']])
    for (const [object, path] of paths)
      for (const [key, value] of childrenOf(object))
        if (value && typeof value === 'object' && !paths.has(value) && !exits.has(value.constructor?.name))
          paths.set(value, `${path}.${key}`)
    return [...paths].flatMap(([object, path]) =>
      isState(object) && object.partition.phase === 'gone' && !running.includes(object)
        ? `${object.name} in ${path}`
        : [],
    )
  })
}

const isState = (object: object): object is PartitionState => object.constructor?.name === 'PartitionState'

function childrenOf(object: object): [string, unknown][] {
  if (object instanceof Map || object instanceof Set) return [...object].flat().map(each => ['*', each])
  return ArrayBuffer.isView(object) ? [] : Object.entries(object)
}
