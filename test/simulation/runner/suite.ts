// The runs of `--suite`, which every change has to pass.
import { randomScenario } from '../scenarios/harness/generate'
import { loadScenarios, savedFiles } from '../scenarios/harness/scenario'
import { matchingScripts, randomCalls, randomService, seeds, type Task } from './tasks'

/**
 * These scripts count calls with V8's coverage, which would end the gate's own count in the fixed part. They also make
 * V8 discard its optimised code, so they come first in the random part.
 */
const countingScripts = 'many partitions do not slow down'

/**
 * The fixed part of `--suite` is the scripts and the saved scenarios. In the random part, the first ten scenarios and
 * differential tests are marked to run `twice`, which checks that a seed always gives the same run.
 */
export function* suite(first = 1, runs = 400, part?: string): Generator<Task> {
  if (part !== 'random') yield* [...matchingScripts(`^(?!${countingScripts})`), ...savedFiles().flatMap(loadScenarios)]
  if (part === 'fixed') return
  yield* matchingScripts(countingScripts)
  const usual = ['cooperative', 'cooperative', 'sticky', 'cooperative', 'cooperative', 'range', 'roundrobin'] as const
  for (const [i, seed] of seeds(first, runs).entries()) {
    const options = { assigner: usual[i % usual.length]!, faults: i % 2 ? 'all' : 'joins', ms: 8000 } as const
    yield { ...randomScenario(seed, options), twice: i < 10 }
  }
  for (const assigner of ['mixed', 'changeover', 'cooperative'] as const)
    for (const seed of seeds(first, 0.03 * runs))
      yield randomScenario(seed, { assigner, statics: assigner === 'cooperative', faults: 'all', ms: 8000 })
  for (const seed of seeds(first, 0.12 * runs)) {
    const [deploy, units] = [seed % 4 > 0, seed % 4 < 2]
    yield randomScenario(seed, { assigner: 'cooperative', faults: seed % 3 ? 'all' : 'joins', ms: 8000, deploy, units })
  }
  for (const seed of seeds(first, 0.1 * runs))
    yield randomScenario(seed, { assigner: 'cooperative', faults: 'all', ms: 8000, crashes: true })
  yield* seeds(first, 0.3 * runs).map((seed, i) => ({ ...randomService(seed), twice: i < 10 }))
  yield* seeds(first, 0.1 * runs).map(randomCalls)
}
