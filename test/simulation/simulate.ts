// @ts-nocheck
// The simulation's command line. test/simulation/README.md describes the options. The exit status is 1 if the package violates an
// invariant, or differs from stock kafkajs in an undocumented way.
import { parseArgs } from 'node:util'
import { root } from '../support/root'
import { randomScenario } from './group/generate'
import { loadScenarios, savedFiles } from './group/saved'
import { runAll } from './runner/pool'
import { Summary } from './runner/summary'
import { matchingScripts, randomService, seeds } from './runner/tasks'

const { values } = parseArgs({
  options: {
    suite: { type: 'boolean' },
    differential: { type: 'boolean' },
    script: { type: 'string' },
    scenario: { type: 'string' },
    seed: { type: 'string' },
    runs: { type: 'string' },
    assigner: { type: 'string', default: 'cooperative' },
    faults: { type: 'string', default: 'all' },
    ms: { type: 'string' },
    statics: { type: 'boolean' },
    set: { type: 'string', default: '{}' },
    jobs: { type: 'string', default: '2' },
    module: { type: 'string', default: root },
    shrink: { type: 'string' },
    trace: { type: 'boolean' },
    each: { type: 'boolean' },
  },
})

/**
 * Yields the runs of `--suite`: all saved scenarios and scripted differential tests, then random scenarios and random differential
 * tests. The first ten of both random kinds are marked to run `twice`, which checks that a seed always gives the same run.
 */
function* suite({ seed: first = 1, runs = 1000 }) {
  yield* savedFiles().flatMap(loadScenarios)
  yield* matchingScripts('.')
  const assigners = ['cooperative', 'cooperative', 'sticky', 'cooperative', 'cooperative', 'range', 'roundrobin']
  for (const [i, seed] of seeds(first, runs).entries()) {
    const options = { assigner: assigners[i % assigners.length], faults: i % 2 ? 'all' : 'joins', ms: 8000 }
    yield { ...randomScenario(seed, options), twice: i < 10 }
  }
  for (const kind of [{ assigner: 'mixed' }, { assigner: 'changeover' }, { assigner: 'cooperative', statics: true }])
    yield* seeds(first, 0.03 * runs).map(seed => randomScenario(seed, { ...kind, faults: 'all', ms: 8000 }))
  yield* seeds(first, 0.3 * runs).map((seed, i) => ({ ...randomService(seed), twice: i < 10 }))
}

function* selection({ scenario, script, differential, seed: first, runs = 1 }) {
  if (scenario) return yield* loadScenarios(scenario).filter(({ seed }) => !first || seed === Number(first))
  for (const seed of seeds(first ?? 1, runs)) {
    if (script) yield* matchingScripts(script, seed)
    else yield differential ? randomService(seed) : randomScenario(seed, values)
  }
}

function* tasks() {
  for (const task of values.suite ? suite(values) : selection(values))
    yield { ...task, config: { ...task.config, ...JSON.parse(values.set) } }
}

async function main() {
  if (values.trace || values.shrink) {
    // execute.ts is imported only in this branch, because importing it replaces this process' timers with the virtual clock.
    const { trace, shrink } = require('./runner/execute')
    const hasViolation = await (values.shrink ? shrink : trace)(tasks().next().value, values.module, values.shrink)
    process.exit(hasViolation ? 1 : 0)
  }

  const summaries = {}
  const verdict = failed => (failed ? 'FAILED' : 'ok    ')
  let isInterrupted = false
  // After Ctrl-C no further run is started, and the results so far are printed.
  process.once('SIGINT', () => (isInterrupted = true))
  await runAll(tasks(), {
    module: values.module,
    jobs: Number(values.jobs),
    shouldStop: () => isInterrupted,
    onResult(task, result) {
      summaries[task.name] ??= new Summary()
      summaries[task.name].add(task, result)
      if (!values.each) return
      const { violations, events, figures = `hash ${result.hash.toString(16)}` } = result
      const name = `${task.script ?? task.name}, seed ${task.seed}`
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
