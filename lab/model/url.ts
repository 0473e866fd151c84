/** Stores the scenario in the URL for sharing: `#preset=KEY&step=N` if it is built in, else `#group=BASE64_JSON&step=N`. */

import { readScenario, writeScenario } from '../../src/tools/scenario/json'
import { groupsOf, partitionCount, type Scenario } from '../../src/tools/scenario/scenario'
import { presets } from './presets'

/** What the page shows: a scenario, and the number of the current step in it. Step 0 is the start. */
export interface Position {
  readonly scenario: Scenario
  readonly step: number
}

/** The size limits of a scenario that the page can draw. Larger ones need the commands `plan` and `compare`. */
export const limits = { topics: 24, partitions: 400, consumers: 64, steps: 100 } as const

export function encode({ scenario, step }: Position): string {
  const preset = presets.find(preset => preset === scenario)
  if (preset) return `#preset=${preset.key}&step=${step}`
  const bytes = new TextEncoder().encode(JSON.stringify(writeScenario(scenario)))
  const base64 = btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''))
  return `#group=${encodeURIComponent(base64)}&step=${step}`
}

/** Reads the scenario and step from a URL fragment; an empty one gives the first built-in scenario. Throws if it is invalid. */
export function decode(hash: string): Position {
  const parameters = new URLSearchParams(hash.slice(1))
  const group = parameters.get('group')
  const preset = hash ? presets.find(({ key }) => key === parameters.get('preset')) : presets[0]
  const scenario = preset ?? (group && readScenario(parseBase64Json(group)))
  if (!scenario) throw new Error('it has neither a known preset nor a group')
  const problem = tooLarge(scenario)
  if (problem) throw new Error(problem)
  const step = Number(parameters.get('step') ?? preset?.initialStep ?? scenario.steps.length)
  if (step !== 0 && !scenario.steps[step - 1]) throw new Error(`there is no step ${parameters.get('step')}`)
  return { scenario, step }
}

function parseBase64Json(base64: string): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(Uint8Array.from(atob(base64), byte => byte.charCodeAt(0))))
  } catch {
    throw new Error('it is truncated or corrupt')
  }
}

/** Returns a message for the user if the scenario exceeds the `limits`. Throws a StickyAssignorError if a step is impossible. */
export function tooLarge(scenario: Scenario): string | undefined {
  const groups = groupsOf(scenario)
  const sizes = {
    topics: Math.max(...groups.map(group => group.topics.length)),
    partitions: Math.max(...groups.map(partitionCount)),
    consumers: Math.max(...groups.map(group => group.consumers.length)),
    steps: scenario.steps.length,
  }
  const name = (Object.keys(limits) as (keyof typeof limits)[]).find(name => sizes[name] > limits[name])
  return name && `${sizes[name]} ${name} exceed this page's limit of ${limits[name]}`
}
