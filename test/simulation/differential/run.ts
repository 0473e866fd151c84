// @ts-nocheck
// A differential test: runs one service with stock kafkajs and with the package, and compares the results.
import { readFileSync } from 'node:fs'
import { inspect, isDeepStrictEqual as same } from 'node:util'
import { mix } from '../runtime/random'
import { compare } from './compare'
import { generate } from './generate'
import { sum } from './helpers'
import { runPhases } from './phases'
import { scripts } from './scripts/index'
import { Testbed } from './testbed'

const table = readFileSync(`${__dirname}/../../../docs/differences.md`, 'utf8')

/**
 * Runs the test named `script` (see scripts/). Without `script`, it runs a random service generated from `seed`. The result lists
 * the differences from stock kafkajs: `rows` names those that docs/differences.md documents, and `violations` has the others.
 */
export async function runDifferential({ seed, script }, modules, trace) {
  const {
    cluster,
    assigner: ours = 'cooperativeStickyAssignor',
    run,
    differences,
  } = script ? scripted(script) : generated(seed, trace)
  const [sims, results, found] = [[], [], []]
  for (const assigner of ['stock', ours]) {
    trace?.(`---- ${assigner}`)
    sims.push(new Testbed({ ...cluster, seed, assigner, modules, trace }))
    const fail = error => found.push({ kind: `${script ?? 'the service'} fails with ${assigner}`, text: error.stack })
    results.push(await sims.at(-1).run(run).catch(fail))
  }
  if (found.length === 0) found.push(...differences(...results))
  const [theirs, mine] = results.map(result => show(script ? result : result?.phases))
  return {
    figures: `stock ${theirs}, ours ${mine}`,
    violations: found.filter(({ row }) => !table.includes(`\n| ${row} |`)),
    rows: [...new Set(found.flatMap(({ row }) => row ?? []))],
    hash: mix(...sims.map(sim => sim.clock.hash)),
    hours: sum(sims.map(sim => sim.now)) / 3.6e6,
    events: sum(sims.map(sim => sim.clock.events)),
    records: sum(sims.flatMap(sim => sim.emitted('END_BATCH_PROCESS').map(({ batchSize }) => batchSize))),
  }
}

const show = value => inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 })

function generated(seed, trace) {
  const spec = generate(seed)
  trace?.(JSON.stringify(spec))
  return {
    ...spec,
    run: sim => runPhases(sim, structuredClone(spec)),
    differences: (...results) => compare(spec, ...results),
  }
}

function scripted(name) {
  const { expect = {}, row, stockFails, ...script } = scripts[name]
  function* differences(stock, ours) {
    for (const [figure, expected] of Object.entries({ ...stock, ...expect })) {
      const difference = { kind: name, text: `${figure}: stock ${show(stock[figure])}, ours ${show(ours[figure])}` }
      const isPredicate = typeof expected === 'function'
      if (!(isPredicate ? expected(ours[figure], stock[figure]) : same(ours[figure], expected))) yield difference
      else if (!isPredicate && !stockFails && !same(stock[figure], expected)) yield { ...difference, row }
    }
  }
  return { ...script, differences }
}
