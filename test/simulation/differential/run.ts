// A differential test: runs one service with stock kafkajs and with the package, and compares the results.
import type { Modules, Outputs } from '../driver/simulation'
import type { DifferentialTask, Result } from '../runner/tasks'
import { randomCalls } from './calls'
import { randomStart } from './careless-starts'
import { outcome, sum } from './helpers'
import { type Finding, judge, type Script, type Scripts, show, withoutStock } from './script'
import { scripts } from './scripts/index'
import { specOf } from './services/choices'
import { compare, drawWatched, isExact, judgeAlone } from './services/compare'
import { type Played, play as playService, setupOf } from './services/play'
import { Testbed } from './testbed'
import { randomLoop } from './transactional-loops'

/**
 * An even seed gives a careless start, and an odd one calls in any order. Nothing is expected of stock kafkajs in the
 * latter, and some orders block its event loop.
 */
const callsOf = (seed: number): Scripts[string] =>
  seed % 2 === 0 ? randomStart(seed) : withoutStock(randomCalls(seed))

/** Every fifth random service is a transactional loop. The others come from `draw()`, and have no `play`. */
function scriptOf({ seed, script, calls, service }: DifferentialTask): { name: string; play?: Scripts[string] } {
  if (script) return { name: script, play: scripts[script]! }
  if (calls) return { name: 'the order of calls', play: callsOf(seed) }
  return seed % 5 === 0 && !service
    ? { name: 'the transactional loop', play: randomLoop(seed) }
    : { name: 'the service' }
}

interface Options extends Outputs {
  /** Runs only the package's side, of which the transcript is, and does not judge it. */
  onlyTranscript?: boolean
}

/** Runs the test `script` (see scripts/). Without it, `seed` gives a random order of `calls`, or a random service. */
export async function runDifferential(task: DifferentialTask, modules: Modules, options: Options): Promise<Result> {
  const { seed } = task
  const { trace, entries, onlyTranscript } = options
  const { name, play } = scriptOf(task)
  const sims: Testbed[] = []
  const findings: Finding[] = []

  /** Resolves to undefined if `play` fails or is left out. */
  async function run<Outcome>(side: 'stock' | 'the package', play: Script<Outcome>) {
    if (side === 'stock' && onlyTranscript) return undefined
    trace?.(`---- ${side}`)
    const playing = play((setup = {}) => {
      const assigner = side === 'stock' ? side : (setup.assigner ?? 'cooperative')
      sims.push(new Testbed(setup, { seed, assigner, modules, trace, entries: side === 'stock' ? undefined : entries }))
      return sims.at(-1)!
    })
    const fail = (error: Error) => void findings.push({ kind: `${name} fails with ${side}`, text: `${error.stack}` })
    return sims.at(-1)!.run(playing).catch(fail)
  }

  /** Whether the package's run passes beside a run of stock kafkajs in one of the `variants`. */
  async function passesBeside(variants: Script[], ours: Testbed) {
    for (const play of variants) {
      trace?.('---- stock, with other microtasks')
      let stock!: Testbed
      const playing = play((setup = {}) => (stock = new Testbed(setup, { seed, assigner: 'stock', modules, trace })))
      if ((await outcome(stock.run(playing))) === 'resolves' && [...judge(name, stock, ours)].length === 0) return true
    }
    return false
  }

  if (play) {
    if (!play.isWithoutStock) await run('stock', play)
    await run('the package', play)
    if (findings.length === 0 && !onlyTranscript) {
      findings.push(...judge(name, sims[0]!, sims.at(-1)!))
      if (findings.length > 0 && (await passesBeside(play.retimed ?? [], sims.at(-1)!)))
        for (const finding of findings) finding.allowedAs = 'stock depends on a microtask'
    }
  } else {
    const drawn = task.service ?? drawWatched(seed)
    const spec = specOf(drawn)
    trace?.(JSON.stringify(drawn))
    const watched: Script<Played> = testbed => playService(testbed(setupOf(spec)), spec, seed, true)
    const stock = isExact(spec) && (await run('stock', watched))
    const ours = await run('the package', watched)
    if (ours) findings.push(...judgeAlone(ours))
    if (stock && ours) findings.push(...compare({ spec, stock, ours }))
  }
  return {
    figures: `stock ${show(sims[0]!.figures)}, ours ${show(sims.at(-1)!.figures)}`,
    violations: findings.filter(({ allowedAs }) => !allowedAs),
    allowed: [...new Set(findings.flatMap(({ allowedAs }) => allowedAs ?? []))],
    excuses: sims.at(-1)!.recorder.excuses,
    hours: sum(sims.map(sim => sim.now)) / 3.6e6,
    events: sum(sims.map(sim => sim.clock.events)),
    records: sum(sims.flatMap(sim => sim.emitted('END_BATCH_PROCESS').map(({ batchSize }) => batchSize))),
  }
}
