// The runs of `--suite`, which every change has to pass.
import { anyScenario } from '../scenarios/harness/generate'
import { loadScenarios, savedFiles } from '../scenarios/harness/scenario'
import { matchingScripts, randomCalls, randomService, seeds, type Task } from './tasks'

/**
 * These scripts count calls with V8's coverage, which would end the gate's own count in the fixed part. They also make
 * V8 discard its optimised code, so they come first in the random part.
 */
const countingScripts = 'many partitions do not slow down'

/**
 * The `fixed` part of `--suite` is the scripts and the saved scenarios. In the `random` part, the first ten scenarios
 * and differential tests are marked to run `twice`, which checks that a seed always gives the same run.
 */
export function* suite(first = 1, runs = 400, part?: string): Generator<Task> {
  if (part !== 'random') yield* matchingScripts(`^(?!${countingScripts})`)
  if (part !== 'random') yield* savedFiles().flatMap(loadScenarios)
  if (part === 'fixed') return
  yield* matchingScripts(countingScripts)
  yield* seeds(first, 1.3 * runs).map((seed, i) => ({ ...anyScenario(seed, 8000), twice: i < 10 }))
  yield* seeds(first, 0.3 * runs).map((seed, i) => ({ ...randomService(seed), twice: i < 10 }))
  yield* seeds(first, 0.2 * runs).map(randomCalls)
  yield* seeds(first + 1, runs / 50).flatMap(seed => matchingScripts('^life:', seed))
}

/** The random part ends with these services, whose figures are compared with those of stock kafkajs. */
export const comparedSeeds = seeds(1, 180)
