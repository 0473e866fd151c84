/** Puts the scenario in the URL to share it: `#preset=KEY&step=N` if built in, else `#group=BASE64_JSON&step=N`. */

import { weightsProblem } from '../../src/planner/input/weights'
import type { Weights } from '../../src/planner/types'
import {
  checked,
  integer,
  isObject,
  listOf,
  objectOf,
  optional,
  type Reader,
  text,
  wordOf,
} from '../../src/tools/fields'
import { type Action, type Scenario, servicesOf } from '../../src/tools/scenario/scenario'
import { firstExample, presets } from './presets'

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

/** Reads scenario and step from a URL fragment; an empty one gives the first example. Throws if invalid. */
export function decode(hash: string): Position {
  const parameters = new URLSearchParams(hash.slice(1))
  const group = parameters.get('group')
  const preset = hash ? presets.find(({ key }) => key === parameters.get('preset')) : firstExample
  const scenario = preset ?? (group && readScenario(group))
  if (!scenario) throw new Error('it has neither a known preset nor a group')
  checkSize(scenario)
  const step = Number(parameters.get('step') ?? preset?.opensAt ?? scenario.steps.length)
  if (step !== 0 && !scenario.steps[step - 1]) throw new Error(`there is no step ${parameters.get('step')}`)
  return { scenario, step }
}

function readScenario(base64: string): Scenario {
  try {
    const bytes = Uint8Array.from(atob(base64), byte => byte.charCodeAt(0))
    return scenario(JSON.parse(new TextDecoder().decode(bytes)), '')
  } catch {
    throw new Error('it is truncated or corrupt')
  }
}

const name = text('a name')
const names = optional(listOf('names', name))
const count = integer('a count', 0)
const topic = objectOf('a topic', { topic: name, partitions: count, racks: names })
const version = optional(count)
const consumer = objectOf('a consumer', { id: name, topics: names, owned: names, rackId: optional(name), version })
const onTopic = objectOf('an action', { do: wordOf(['grow', 'delete'] as const), topic })
const verb = wordOf(['join', 'start', 'subscribe', 'leave', 'stop', 'crash'])
const onConsumer = objectOf('an action', { do: verb, consumer, to: version })
const action: Reader<Action> = (value, field) => (isObject(value) && value.topic ? onTopic : onConsumer)(value, field)
const weights = optional(checked('weights', (value): value is Weights => !weightsProblem(value)))
const options = optional(
  objectOf('options', { weights, coPartitioned: optional(listOf('lists', listOf('names', name))) }),
)
const start = objectOf('a group', {
  topics: listOf('topics', topic),
  consumers: listOf('consumers', consumer),
  topicOrder: names,
  options,
  isMeasured: optional(checked('true or false', value => typeof value === 'boolean')),
})
const scenario = objectOf('a scenario', { start, steps: listOf('steps', listOf('actions', action)) })

/** Throws a message for the user if the scenario exceeds the `limits`, or if a step is impossible. */
export function checkSize(scenario: Scenario): void {
  const services = servicesOf(scenario)
  const sizes = {
    topics: Math.max(...services.map(({ topics }) => topics.length)),
    partitions: Math.max(...services.map(({ topics }) => topics.reduce((sum, topic) => sum + topic.partitions, 0))),
    consumers: Math.max(...services.map(({ consumers }) => consumers.length)),
    steps: scenario.steps.length,
  }
  const name = (Object.keys(limits) as (keyof typeof limits)[]).find(name => sizes[name] > limits[name])
  if (name) throw new Error(`${sizes[name]} ${name} exceed this page's limit of ${limits[name]}`)
}
