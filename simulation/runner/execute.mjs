// Runs tasks in this process. Importing this file replaces the process' clock with the virtual one.
import { subscribe } from 'node:diagnostics_channel'
import { writeSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { runDifferential } from '../differential/run.mjs'
import { runScenario } from '../group/run.mjs'
import { defaults, toFile } from '../group/saved.mjs'

const print = text => writeSync(1, `${text}\n`)

/** Runs a task with the package in the folder `module`. Returns `{ violations, hash, hours, events, records }`. */
export function execute(task, module, trace) {
  const require = createRequire(resolve(module, 'package.json'))
  const modules = { kafkajs: require('kafkajs'), plugin: require(resolve(module)) }
  return (task.steps ? runScenario : runDifferential)(structuredClone(task), modules, trace)
}

/** Prints everything that happens in a run. Returns whether there was a violation. */
export async function trace(task, module) {
  print(JSON.stringify(task))
  subscribe('kafkajs-sticky-assignor:state', ({ clientId, what, state }) =>
    print(`${' '.repeat(9)} ${clientId} ${what}: ${state}`),
  )
  const { violations, hash } = await execute(task, module, print)
  print(`seed ${task.seed} hash ${hash.toString(16)}`)
  for (const { kind, text } of violations) print(`${kind}: ${text}`)
  return violations.length > 0
}

/** Prints the smallest form of `scenario` that still has a violation of `kind`. Returns false if the original has none. */
export async function shrink(scenario, module, kind) {
  let best = scenario
  const keepIfFailing = async (steps, config) => {
    const candidate = { ...best, steps, config: { ...best.config, ...config } }
    const violation = (await execute(candidate, module)).violations.find(v => v.kind === kind)
    if (violation) best = candidate
    return violation
  }
  const first = await keepIfFailing(best.steps)
  if (!first) return false
  // End at the violation, then remove ever smaller groups of steps, then reset each setting to its default.
  const durationMs = Math.ceil(Math.min(best.config.durationMs, first.at + 1))
  const earlier = best.steps.filter(({ at }) => at < durationMs)
  await keepIfFailing(earlier, { durationMs })
  for (let size = Math.ceil(best.steps.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let from = best.steps.length - size; from > -size; from -= size)
      await keepIfFailing(best.steps.filter((_, i) => i < from || i >= from + size))
  for (const key in toFile(best).config) if (key in defaults) await keepIfFailing(best.steps, { [key]: defaults[key] })
  print(JSON.stringify(toFile(best)))
  return true
}
