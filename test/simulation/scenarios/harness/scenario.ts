// A scenario is plain data: settings, and a list of timed steps. test/simulation/README.md describes the saved ones.
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { root } from '../../../support/root'
import { createRandom, mix } from '../../runtime/random'
import { Config, type Milestone, type Setup } from './config'
import type { Step } from './steps'

export type Scenario = Setup & { name: string; steps: Step[] }

const folder = `${root}/test/simulation/scenarios/`

type SavedStep = Step & { within?: number; times?: number; everyMs?: number }

interface ScenarioFile {
  about: string
  seed?: number
  variations?: number
  /** `members` start at the beginning, 10 ms apart. */
  config: Partial<Config> & { members?: number }
  steps: SavedStep[]
  reaches: Milestone[]
}

export const savedFiles = () =>
  readdirSync(folder)
    .filter(file => file.endsWith('.json'))
    .map(file => folder + file)

/** Loads a scenario's `variations`, each with its own seed. A step is randomly delayed by up to its `within` ms. */
export function loadScenarios(file: string): Scenario[] {
  const { seed = 1, variations = 1, config, steps, reaches }: ScenarioFile = JSON.parse(readFileSync(file, 'utf8'))
  const { members = 0, ...settings } = config
  const unknown = Object.keys(settings).find(key => !(key in new Config()))
  if (unknown) throw new Error(`${file}: there is no setting ${unknown}`)
  const opening: SavedStep = { at: 0, do: 'start', who: 0, times: members }
  const name = basename(file, '.json')
  return Array.from({ length: variations }, (_, i) => {
    const { between } = createRandom(mix(seed + i, 8))
    const timed = [opening, ...steps]
      .flatMap(repeat)
      .map(step => ({ ...step, at: step.at + Math.round(between(0, step.within ?? 0)) }))
      .sort((a, b) => a.at - b.at)
    return { name, seed: seed + i, config: { ...new Config(), ...settings }, steps: timed, reaches }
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
