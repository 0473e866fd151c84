// Runs a task in this process: a scenario, or a differential test, which compares this package with stock kafkajs.
// Importing this file replaces the process' timers with the virtual clock.
import { subscribe } from 'node:diagnostics_channel'
import { realpathSync, writeSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { runDifferential } from '../differential/run'
import { Search } from '../differential/services/search'
import { watchLoops } from '../driver/leftovers'
import type { Modules, Outputs } from '../driver/simulation'
import { runningProcess } from '../runtime/clock'
import { simulateHosts } from '../runtime/host'
import type { Entry } from '../runtime/transcript'
import { Config } from '../scenarios/harness/config'
import { runScenario } from '../scenarios/harness/run'
import { type Scenario, toFile } from '../scenarios/harness/scenario'
import type { ComparisonTask, Result, Task } from './tasks'

simulateHosts()

const print = (text: string) => writeSync(1, `${text}\n`)

/** Loads the build of the package in the folder `module`, and its kafkajs. */
export function modulesOf(module: string): Modules {
  const require = createRequire(resolve(module, 'package.json'))
  // The package loads its loop on first use, which would be inside a simulated process, and too late for `watchLoops`.
  require(resolve(module, 'dist/loop/own-loop'))
  return { kafkajs: require('kafkajs'), plugin: require(resolve(module)) }
}

/** Runs one task against the build of the package in the folder `module`. */
export function execute(task: Task, module: string, outputs: Outputs = {}): Promise<Result> {
  const modules = modulesOf(module)
  if ('against' in task) {
    const other = task.against === 'stock' ? undefined : modulesOf(task.against)
    return new Search(task, { this: modules, other }, outputs.trace).run()
  }
  // Another build may keep the file in another folder.
  const dist = realpathSync(resolve(module, 'dist'))
  const isLoop = (file: string) => file.startsWith(dist) && file.endsWith('/consume-loop.js')
  watchLoops(require(Object.keys(require.cache).find(isLoop)!).ConsumeLoop, runningProcess)
  const copy = structuredClone(task)
  return 'steps' in copy ? runScenario(copy, modules, outputs) : runDifferential(copy, modules, outputs)
}

/** Runs a task only for its transcript. That needs nothing but the exports of the build, whose files may be others. */
export async function transcribe(task: Exclude<Task, ComparisonTask>, module: string): Promise<Entry[]> {
  const entries: Entry[] = []
  const copy = structuredClone(task)
  if ('steps' in copy) await runScenario(copy, modulesOf(module), { entries })
  else await runDifferential(copy, modulesOf(module), { entries, onlyTranscript: true })
  return entries
}

/** Prints everything that happens in a run. Returns whether there was a violation. */
export async function trace(task: Task, module: string) {
  print(JSON.stringify(task))
  // A scenario logs the state changes itself.
  if (!('steps' in task))
    subscribe('kafkajs-sticky-assignor:state', message => {
      const { clientId, what, state } = message as Record<string, string>
      print(`${' '.repeat(9)} ${clientId} ${what}: ${state}`)
    })
  const { violations, excuses } = await execute(task, module, { trace: print })
  print(`seed ${task.seed}, excuses ${JSON.stringify(excuses)}`)
  for (const { kind, text } of violations) print(`${kind}: ${text}`)
  return violations.length > 0
}

/**
 * Reduces `scenario` to the fewest steps and settings that still cause a violation of the given `kind`, and prints the
 * result as JSON for a file in scenarios/. Returns false if the original scenario has no such violation.
 */
export async function shrink(scenario: Scenario, module: string, kind: string) {
  let best = scenario
  const keepIfFailing = async (steps: Scenario['steps'], config?: Partial<Scenario['config']>) => {
    const candidate = { ...best, steps, config: { ...best.config, ...config } }
    const violation = (await execute(candidate, module)).violations.find(v => v.kind === kind)
    if (violation) best = candidate
    return violation
  }
  const first = await keepIfFailing(best.steps)
  if (!first) return false
  // Try three reductions, and keep each one after which the scenario still fails: end the scenario just after the
  // violation, remove ever smaller slices of its steps, and reset each setting to its default.
  const durationMs = Math.ceil(Math.min(best.config.durationMs, (first.at ?? Number.POSITIVE_INFINITY) + 1))
  const earlier = best.steps.filter(({ at }) => at < durationMs)
  await keepIfFailing(earlier, { durationMs })
  for (let size = Math.ceil(best.steps.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let from = best.steps.length - size; from > -size; from -= size)
      await keepIfFailing(best.steps.filter((_, i) => i < from || i >= from + size))
  const { config: changed } = toFile(best)
  for (const [key, value] of Object.entries(new Config()))
    if (key in changed) await keepIfFailing(best.steps, { [key]: value })
  print(JSON.stringify(toFile(best)))
  return true
}
