// A differential test: runs one service with stock kafkajs and with the package, and compares the results.
import { check } from '../../support/checker'
import type { Modules, Trace } from '../driver/simulation'
import type { DifferentialTask, Result } from '../runner/tasks'
import { mix } from '../runtime/random'
import { randomCalls } from './calls'
import { compare } from './compare'
import { type Finding, show } from './finding'
import { generate } from './generate'
import { sum } from './helpers'
import { type Observed, runPhases } from './phases'
import { type Figures, judge, type Script } from './script'
import { scripts } from './scripts/index'
import { Testbed } from './testbed'

interface Test<Outcome> extends Pick<Script, 'cluster' | 'assigner'> {
  name: string
  run(sim: Testbed): Promise<Outcome>
  /** `sim` is the testbed of the package's run. */
  findings(stock: Outcome, ours: Outcome, sim: Testbed): Iterable<Finding>
  figures(outcome: Outcome): unknown
}

/** Runs the test named `script` (see scripts/). Without it, `seed` gives a random order of `calls`, or a random service. */
export function runDifferential(
  { seed, script, calls }: DifferentialTask,
  modules: Modules,
  trace?: Trace,
): Promise<Result> {
  if (script) return runTwice(scripted(script, scripts[script]!), seed, modules, trace)
  if (calls) return runTwice(scripted('the order of calls', randomCalls(seed)), seed, modules, trace)
  return runTwice(generated(seed, trace), seed, modules, trace)
}

async function runTwice<Outcome extends object>(
  test: Test<Outcome>,
  seed: number,
  modules: Modules,
  trace?: Trace,
): Promise<Result> {
  const sims: Testbed[] = []
  const outcomes: Outcome[] = []
  const findings: Finding[] = []
  for (const assigner of ['stock', test.assigner ?? 'cooperative'] as const) {
    trace?.(`---- ${assigner}`)
    const sim = new Testbed({ ...test.cluster, seed, assigner, modules, trace })
    sims.push(sim)
    await sim.run(test.run).then(
      outcome => outcomes.push(outcome),
      error => findings.push({ kind: `${test.name} fails with ${assigner}`, text: error.stack }),
    )
  }
  const [stock, ours] = outcomes
  if (stock && ours) findings.push(...test.findings(stock, ours, sims[1]!))
  return {
    figures: stock && ours ? `stock ${show(test.figures(stock))}, ours ${show(test.figures(ours))}` : 'no figures',
    violations: findings.filter(({ allowedAs }) => !allowedAs),
    allowed: [...new Set(findings.flatMap(({ allowedAs }) => allowedAs ?? []))],
    hash: mix(sims[0]!.clock.hash, sims[1]!.clock.hash),
    hours: sum(sims.map(sim => sim.now)) / 3.6e6,
    events: sum(sims.map(sim => sim.clock.events)),
    records: sum(sims.flatMap(sim => sim.emitted('END_BATCH_PROCESS').map(({ batchSize }) => batchSize))),
  }
}

function generated(seed: number, trace?: Trace): Test<Observed> {
  const spec = generate(seed)
  trace?.(JSON.stringify(spec))
  return {
    ...spec,
    name: 'the service',
    run: sim => runPhases(sim, structuredClone(spec)),
    findings: (stock, ours) => compare({ spec, stock, ours }),
    figures: ({ phases }) => Object.fromEntries([...phases].map(([phase, { ms }]) => [phase, ms])),
  }
}

function scripted(name: string, script: Script): Test<Figures> {
  return {
    ...script,
    name,
    findings: (stock, ours, sim) => judge(name, script, { stock, ours, violations: check(sim.recorder.history()) }),
    figures: figures => figures,
  }
}
