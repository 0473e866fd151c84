// The simulation's command line. test/simulation/README.md describes the options. The exit status is 1 if the package
// violates an invariant, or differs from stock kafkajs in a way that is not allowed.
import { parseArgs } from 'node:util'
import { root } from '../support/root'
import { runAll } from './runner/pool'
import { Summary } from './runner/summary'
import { matchingScripts, randomCalls, randomService, seeds, type Task } from './runner/tasks'
import { assigners } from './scenarios/harness/config'
import { randomScenario } from './scenarios/harness/generate'
import { loadScenarios, savedFiles } from './scenarios/harness/scenario'

const { values } = parseArgs({
  options: {
    suite: { type: 'boolean' },
    part: { type: 'string' },
    differential: { type: 'boolean' },
    calls: { type: 'boolean' },
    script: { type: 'string' },
    scenario: { type: 'string' },
    seed: { type: 'string' },
    runs: { type: 'string' },
    assigner: { type: 'string', default: 'cooperative' },
    faults: { type: 'string', default: 'all' },
    ms: { type: 'string' },
    statics: { type: 'boolean' },
    deploy: { type: 'boolean' },
    units: { type: 'boolean' },
    set: { type: 'string', default: '{}' },
    jobs: { type: 'string', default: '2' },
    module: { type: 'string', default: root },
    shrink: { type: 'string' },
    trace: { type: 'boolean' },
    each: { type: 'boolean' },
  },
})

/**
 * These scripts count calls with V8's coverage, which would end the gate's own count in the fixed part. They also make
 * V8 discard its optimised code, so they come first in the random part.
 */
const countingScripts = 'many partitions do not slow down'

/**
 * The fixed part of `--suite` is the scripts and the saved scenarios. In the random part, the first ten scenarios and
 * differential tests are marked to run `twice`, which checks that a seed always gives the same run.
 */
function* suite(first: number, runs: number): Generator<Task> {
  if (values.part !== 'random')
    yield* [...matchingScripts(`^(?!${countingScripts})`), ...savedFiles().flatMap(loadScenarios)]
  if (values.part === 'fixed') return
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
  yield* seeds(first, 0.3 * runs).map((seed, i) => ({ ...randomService(seed), twice: i < 10 }))
  yield* seeds(first, 0.1 * runs).map(randomCalls)
}

function* selection(first: number, runs: number): Generator<Task> {
  const { scenario, script, differential, statics, deploy, units } = values
  const assigner = ([...assigners, 'mixed', 'changeover'] as const).find(name => name === values.assigner)
  if (!assigner) throw new Error(`there is no assigner ${values.assigner}`)
  const [faults, ms] = [values.faults === 'all' ? 'all' : 'joins', values.ms ? Number(values.ms) : undefined] as const
  if (scenario) return yield* loadScenarios(scenario).filter(({ seed }) => !values.seed || seed === first)
  for (const seed of seeds(first, runs)) {
    if (script) yield* matchingScripts(script, seed)
    else if (values.calls) yield randomCalls(seed)
    else
      yield differential ? randomService(seed) : randomScenario(seed, { assigner, faults, ms, statics, deploy, units })
  }
}

function* tasks(): Generator<Task> {
  const [first, runs] = [Number(values.seed ?? 1), Number(values.runs ?? (values.suite ? 400 : 1))]
  for (const task of (values.suite ? suite : selection)(first, runs))
    yield 'steps' in task ? { ...task, config: { ...task.config, ...JSON.parse(values.set) } } : task
}

async function main() {
  if (values.trace || values.shrink) {
    // execute.ts is imported only in this branch, because it replaces this process' timers with the virtual clock.
    const { trace, shrink }: typeof import('./runner/execute') = require('./runner/execute')
    const task = tasks().next().value
    const hasViolation = await (values.shrink ? shrink(task, values.module, values.shrink) : trace(task, values.module))
    process.exit(hasViolation ? 1 : 0)
  }

  const summaries: Record<string, Summary> = {}
  const verdict = (failed: boolean) => (failed ? 'FAILED' : 'ok    ')
  let isInterrupted = false
  // After Ctrl-C no further run is started, and the results so far are printed.
  process.once('SIGINT', () => (isInterrupted = true))
  await runAll(tasks(), {
    module: values.module,
    jobs: Number(values.jobs),
    shouldStop: () => isInterrupted,
    onResult(task, result) {
      const summary = (summaries[task.name] ??= new Summary())
      summary.add(task, result)
      if (!values.each) return
      const { violations, events, figures = `hash ${result.hash.toString(16)}` } = result
      const name = `${'script' in task ? task.script : task.name}, seed ${task.seed}`
      console.log(`${verdict(violations.length > 0)} ${name}: ${events} events, ${figures}`)
    },
  })
  if (Object.keys(summaries).length === 0) throw new Error('nothing matches these options')
  for (const [name, summary] of Object.entries(summaries).sort()) {
    console.log(`${verdict(summary.failed)} ${name}: ${summary}`)
    if (summary.failed) process.exitCode = 1
  }
}

void main()
