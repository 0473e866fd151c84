// @ts-nocheck
// A task describes one simulation run as plain data, so that it can be sent to a worker process:
// `{ name, seed, config, steps }` for a scenario, and `{ name, seed, script? }` for a differential test.
// The results of tasks with the same `name` are printed as one summary.
import { scripts } from '../differential/scripts/index'

export const seeds = (first, count) => Array.from({ length: Number(count) }, (_, i) => Number(first) + i)

export const randomService = seed => ({ name: 'random differential tests', seed })

/** Returns a task for each script of differential/scripts/ whose name matches the regular expression. Throws if none matches. */
export function matchingScripts(pattern, seed = 1) {
  const names = Object.keys(scripts).filter(name => new RegExp(pattern).test(name))
  if (names.length === 0) throw new Error(`no script matches ${pattern}`)
  return names.map(script => ({ name: 'scripted differential tests', seed, script }))
}
