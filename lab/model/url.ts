/** Stores the scenario in the URL for sharing: `#preset=KEY&step=N` if it is built in, else `#group=BASE64_JSON&step=N`. */

import { isObject } from '../../src/tools/fields'
import { presets } from './presets'
import { type Scenario, servicesOf } from './scenario'

/** What the page shows: a scenario, and the number of the current step in it. Step 0 is the start. */
export interface Position {
  readonly scenario: Scenario
  readonly step: number
}

/** The size limits of a scenario that the page can draw. Larger ones need the command `plan`. */
export const limits = { topics: 24, partitions: 400, consumers: 64, steps: 100 } as const

export function encode({ scenario, step }: Position): string {
  const preset = presets.find(preset => preset === scenario)
  if (preset) return `#preset=${preset.key}&step=${step}`
  const bytes = new TextEncoder().encode(JSON.stringify(scenario))
  const base64 = btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''))
  return `#group=${encodeURIComponent(base64)}&step=${step}`
}

/** Reads the scenario and step from a URL fragment; an empty one gives the first built-in scenario. Throws if it is invalid. */
export function decode(hash: string): Position {
  const parameters = new URLSearchParams(hash.slice(1))
  const group = parameters.get('group')
  const preset = hash ? presets.find(({ key }) => key === parameters.get('preset')) : presets[0]
  const scenario = preset ?? (group && readScenario(group))
  if (!scenario) throw new Error('it has neither a known preset nor a group')
  const problem = tooLarge(scenario)
  if (problem) throw new Error(problem)
  const step = Number(parameters.get('step') ?? scenario.steps.length)
  if (step !== 0 && !scenario.steps[step - 1]) throw new Error(`there is no step ${parameters.get('step')}`)
  return { scenario, step }
}

function readScenario(base64: string): Scenario {
  try {
    const value = JSON.parse(new TextDecoder().decode(Uint8Array.from(atob(base64), byte => byte.charCodeAt(0))))
    if (isScenario(value)) return value
  } catch {}
  throw new Error('it is truncated or corrupt')
}

type Check = (value: unknown) => boolean
const isText: Check = value => typeof value === 'string'
const isCount: Check = value => Number.isInteger(value) && Number(value) >= 0
const optional = (check: Check) => (value: unknown) => value === undefined || check(value)
const listOf = (check: Check) => (value: unknown) => Array.isArray(value) && value.every(check)
const oneOf = (words: string) => (value: unknown) => words.split(' ').some(word => word === value)
const shape = (fields: Record<string, Check>) => (value: unknown) =>
  isObject(value) && Object.entries(fields).every(([name, check]) => check(value[name]))

const isNames = optional(listOf(isText))
const isTopic = shape({ topic: isText, partitions: isCount, racks: isNames })
const isConsumer = shape({
  id: isText,
  topics: isNames,
  owned: isNames,
  rackId: optional(isText),
  version: optional(isCount),
})
const isAction: Check = value =>
  isObject(value) && 'topic' in value
    ? shape({ do: oneOf('grow delete'), topic: isTopic })(value)
    : shape({ do: oneOf('join start subscribe leave stop crash'), consumer: isConsumer, to: optional(isCount) })(value)
const isStart = shape({ topics: listOf(isTopic), consumers: listOf(isConsumer) })
const isScenario = (value: unknown): value is Scenario =>
  shape({ start: isStart, steps: listOf(listOf(isAction)) })(value)

/** Returns a message for the user if the scenario exceeds the `limits`. Throws if a step is impossible. */
export function tooLarge(scenario: Scenario): string | undefined {
  const services = servicesOf(scenario)
  const sizes = {
    topics: Math.max(...services.map(({ topics }) => topics.length)),
    partitions: Math.max(...services.map(({ topics }) => topics.reduce((sum, topic) => sum + topic.partitions, 0))),
    consumers: Math.max(...services.map(({ consumers }) => consumers.length)),
    steps: scenario.steps.length,
  }
  const name = (Object.keys(limits) as (keyof typeof limits)[]).find(name => sizes[name] > limits[name])
  return name && `${sizes[name]} ${name} exceed this page's limit of ${limits[name]}`
}
