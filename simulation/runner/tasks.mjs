// A task describes one simulation run as plain data, so that it can be sent to a worker process. The task of a scenario is `{
// name, seed, config, steps }`, and that of a differential test is `{ name, seed, script? }`. The results of tasks with the same
// `name` are printed as one summary.
import { scripts } from '../differential/scripts/index.mjs'

export const seeds = (first, count) => Array.from({ length: Number(count) }, (_, i) => Number(first) + i)

export const randomService = seed => ({ name: 'random differential tests', seed })

/** Returns a task for each script of differential/scripts/ whose name matches the regular expression. Throws if none matches. */
export function matchingScripts(pattern, seed = 1) {
  const names = Object.keys(scripts).filter(name => new RegExp(pattern).test(name))
  if (names.length === 0) throw new Error(`no script matches ${pattern}`)
  return names.map(script => ({ name: 'scripted differential tests', seed, script }))
}
