// Looks whether a service is worse off with this build than with another, or with stock kafkajs. One run only raises a
// suspicion. Other seeds confirm it, the service is shrunk, and fresh seeds have to show it again.
import type { Modules } from '../../driver/simulation'
import type { ComparisonTask, Result } from '../../runner/tasks'
import { mix } from '../../runtime/random'
import { range } from '../helpers'
import { Testbed } from '../testbed'
import { admits, asCause, choicesBehind, type Worse } from './causes'
import { choices, type Drawn, draw, specOf, without } from './choices'
import { figuresOf } from './figures'
import { play, setupOf } from './play'
import { type Figure, type Figures, figureNames, isWorse, kindOf } from './scales'

/** `other` is missing in a comparison with stock kafkajs. */
type Builds = { this: Modules; other?: Modules | undefined }
type Side = 'stock' | 'other' | 'this'

/** Shrinking picks what is worse by chance with its seeds. These have had no part in it. */
const freshSeeds = range(5, 1_000_001)

export class Search {
  private readonly result: Result = { violations: [], allowed: [], worse: [], hours: 0, events: 0, records: 0 }
  private readonly played = new Map<string, Figures>()
  private readonly against: Side

  constructor(
    private readonly task: ComparisonTask,
    private readonly builds: Builds,
    private readonly trace?: (line: string) => void,
  ) {
    this.against = builds.other ? 'other' : 'stock'
  }

  async run(): Promise<Result> {
    const { seed, service = draw(seed) } = this.task
    if (this.trace) for (const side of [this.against, 'this'] as const) await this.figures(service, seed, side)
    else if (this.task.service) await this.measure(service)
    else await this.examine(service)
    return this.result
  }

  private async measure(service: Drawn): Promise<void> {
    const text = (this.result.figures = await this.describe(service))
    for (const figure of figureNames)
      if (await this.holds(service, figure, freshSeeds, 1))
        return void this.result.worse!.push({ figure, service, text })
  }

  private async examine(drawn: Drawn): Promise<void> {
    const { seed } = this.task
    const replays = range(3, 1).map(i => mix(seed, i))
    const judged = new Set<string>()
    for (const figure of figureNames) {
      if (judged.has(kindOf(figure)) || !(await this.isWorse(drawn, figure, seed))) continue
      const unexplained = await this.withoutKnown(drawn, figure)
      if (!unexplained) continue
      // A stall or a loss is shrunk although other seeds miss it, because the choices that do not matter may hide it.
      const isGrave = kindOf(figure) === 'stall' || kindOf(figure) === 'loss'
      if (!isGrave && !(await this.holds(unexplained, figure, replays, 1))) continue
      judged.add(kindOf(figure))
      const seeds = [seed]
      for (const replay of replays)
        if (seeds.length < 2 && (await this.holds(unexplained, figure, [replay]))) seeds.push(replay)
      const service = await shrink(unexplained, simpler => this.holds(simpler, figure, seeds))
      if (!(await this.holds(service, figure, freshSeeds, 1))) continue
      const worse: Worse = { figure, service, text: await this.describe(service) }
      return void this.result.worse!.push(worse)
    }
  }

  /**
   * Takes a choice that each known cause needs out of the service, so that it neither hides another cause nor is
   * shrunk again. If no such choice leaves the service worse, returns null, unless it exceeds the admitted ceilings.
   */
  private async withoutKnown(service: Drawn, figure: Figure): Promise<Drawn | null> {
    const { admitted, reported, seed } = this.task
    const causes = [...admitted.map(asCause), ...reported].filter(each => choicesBehind(each, figure, service))
    for (const name of causes[0] ? choicesBehind(causes[0], figure, service)! : []) {
      const simpler = without(service, [name])
      const isSimpler = Object.keys(simpler).length < Object.keys(service).length
      if (isSimpler && (await this.isWorse(simpler, figure, seed))) return this.withoutKnown(simpler, figure)
    }
    const cause = (await this.admitting(service, figure, seed)) ?? causes.find(each => reported.includes(each))
    if (!cause) return service
    if (!this.result.allowed!.includes(cause.name)) this.result.allowed!.push(cause.name)
    return null
  }

  /**
   * Whether the figure is worse, and not admitted, with all of the seeds but `misses`. A loss may miss once more, unless
   * it is better.
   */
  private async holds(service: Drawn, figure: Figure, seeds: number[], misses = 0): Promise<boolean> {
    if (figure === 'lost' && seeds.length > 1) misses++
    for (const seed of seeds) {
      const counts = (await this.isWorse(service, figure, seed)) && !(await this.admitting(service, figure, seed))
      if (!counts && misses-- === 0) return false
      const [ours, other] = await this.bothSides(service, seed)
      if (figure === 'lost' && ours.lost < other.lost) return false
    }
    return true
  }

  private async isWorse(service: Drawn, figure: Figure, seed: number): Promise<boolean> {
    return isWorse(figure, ...(await this.bothSides(service, seed)), this.against === 'stock')
  }

  private async admitting(service: Drawn, figure: Figure, seed: number) {
    const sides = await this.bothSides(service, seed)
    return this.task.admitted.find(each => admits(each, figure, service, ...sides))
  }

  private async bothSides(service: Drawn, seed: number): Promise<[ours: Figures, other: Figures]> {
    return [await this.figures(service, seed, 'this'), await this.figures(service, seed, this.against)]
  }

  private async figures(service: Drawn, seed: number, side: Side): Promise<Figures> {
    const key = JSON.stringify([service, seed, side])
    if (this.played.has(key)) return this.played.get(key)!
    const { builds, result, trace } = this
    const spec = specOf(service)
    const setup = setupOf(spec)
    trace?.(`---- ${side}: ${JSON.stringify(service)}`)
    const sim = new Testbed(setup, {
      // A build that is compared with itself gets other delays. It would prove nothing by repeating its own run.
      seed: side === 'other' && builds.other!.plugin === builds.this.plugin ? -seed : seed,
      modules: side === 'other' ? builds.other! : builds.this,
      assigner: side === 'stock' ? side : setup.assigner!,
      trace,
    })
    const playing = play(sim, spec, seed, false)
    const figures = await sim.run(playing).then(figuresOf, error => {
      // An unhandled rejection would end a real process. That of kafkajs' own loop is not the package's fault.
      const isOurs = side === 'this' && spec.assigner !== 'plain'
      const kind = `${isOurs ? '' : 'stock kafkajs or the other build: '}the service fails`
      result.violations.push({ kind, text: `${JSON.stringify(service)}, seed ${seed}: ${error.stack}` })
      return Object.fromEntries(figureNames.map(name => [name, Number.NaN])) as Figures
    })
    trace?.(JSON.stringify(figures))
    result.hours += sim.now / 3.6e6
    result.events += sim.clock.events
    this.played.set(key, figures)
    return figures
  }

  private async describe(service: Drawn): Promise<string> {
    const sides = [...new Set<Side>(['stock', this.against, 'this'])]
    const runs = sides.map((): Figures[] => [])
    for (const [i, side] of sides.entries())
      for (const seed of freshSeeds) runs[i]!.push(await this.figures(service, seed, side))
    const medians = (name: Figure) => runs.map(all => all.map(run => run[name]).sort((a, b) => a - b)[2])
    const shown = figureNames.filter(name => medians(name).some(Boolean))
    return `${sides.join('/')}: ${shown.map(name => `${name} ${medians(name).join('/')}`).join(', ')}`
  }
}

/** Sets choices to their defaults, first three at a time and then singly, for as long as the service `staysWorse`. */
async function shrink(service: Drawn, staysWorse: (service: Drawn) => Promise<boolean>): Promise<Drawn> {
  // A smaller backlog makes all further runs quicker.
  for (const backlog of choices.backlog.filter(each => each > 30))
    if (backlog < (service.backlog ?? 0) && (await staysWorse({ ...service, backlog })))
      service = { ...service, backlog }
  for (const size of [3, 1, 1])
    for (const names = Object.keys(service); names.length > 0; ) {
      const simpler = without(service, names.splice(-size))
      if (await staysWorse(simpler)) service = simpler
    }
  return service
}
