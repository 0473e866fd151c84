// Loads the saved regression scenarios from test/simulation/scenarios/. test/simulation/README.md describes their format.
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { root } from '../../../support/root'
import { createRandom, mix } from '../../runtime/random'
import { Config, type Milestone, type Scenario, type Step } from './scenario'

const folder = `${root}/test/simulation/scenarios/`

type SavedStep = Step & { within?: number; times?: number; everyMs?: number }

interface ScenarioFile {
  about: string
  seed?: number
  variations?: number
  config: Partial<Config>
  steps: SavedStep[]
  reaches: Milestone[]
}

export const savedFiles = () =>
  readdirSync(folder)
    .filter(file => file.endsWith('.json'))
    .map(file => folder + file)

/** Loads `variations` versions of a scenario, each with its own seed. A step is delayed at random by up to its `within` ms. */
export function loadScenarios(file: string): Scenario[] {
  const { seed = 1, variations = 1, config, steps, reaches }: ScenarioFile = JSON.parse(readFileSync(file, 'utf8'))
  return Array.from({ length: variations }, (_, i) => {
    const { between } = createRandom(mix(seed + i, 8))
    const timed = steps
      .flatMap(repeat)
      .map(step => ({ ...step, at: step.at + Math.round(between(0, step.within ?? 0)) }))
      .sort((a, b) => a.at - b.at)
    return {
      name: basename(file, '.json'),
      seed: seed + i,
      config: { ...new Config(), ...config },
      steps: timed,
      reaches,
    }
  })
}

/** Expands a step into `times` copies that are `everyMs` apart. The number of a new member goes up with each copy. */
function repeat(step: SavedStep): SavedStep[] {
  return Array.from({ length: step.times ?? 1 }, (_, i) => {
    const copy = { ...step, at: step.at + i * (step.everyMs ?? 10) }
    if (copy.do === 'start') copy.who += i
    if ('as' in copy) copy.as += i
    return copy
  })
}

export function toFile({ seed, config, steps }: Scenario): ScenarioFile {
  const usual = new Map(Object.entries(new Config()))
  const changed = Object.entries(config).filter(([key, value]) => !isDeepStrictEqual(value, usual.get(key)))
  return { about: '', seed, config: Object.fromEntries(changed), steps, reaches: [] }
}
