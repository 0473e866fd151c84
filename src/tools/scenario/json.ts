/** Reads and writes scenarios as JSON (format: docs/compare.md), for `compare --scenario` and for the URL of the lab's page. */

import { fieldOf, invalid, isObject, readNames } from '../fields'
import { maxPartitions } from '../plan/read-request'
import {
  type Action,
  type Consumer,
  groupsOf,
  type Ownership,
  partitionCount,
  type Scenario,
  type Step,
  type Topic,
} from './scenario'

/** Converts parsed JSON to a scenario. Throws a StickyAssignorError that names the invalid field and the expected value. */
export function readScenario(value: unknown): Scenario {
  const fields = readFields(value, 'scenario', ['topics', 'consumers', 'owned', 'steps'])
  const topics = readTopics(fields.topics, 'topics')
  const consumers = readConsumers(fields.consumers, 'consumers')
  const { owned, steps = [] } = fields
  if (!Array.isArray(steps)) throw invalid('steps', 'a list of steps', steps)
  const scenario: Scenario = {
    start: { topics, consumers, owned: owned === undefined ? undefined : readOwned(owned, topics, consumers) },
    steps: steps.map((step, i) => readStep(step, `steps[${i}]`)),
  }
  for (const count of groupsOf(scenario).map(partitionCount))
    if (count > maxPartitions) throw invalid('topics', `at most ${maxPartitions} partitions in all`, count)
  return scenario
}

function readFields(value: unknown, field: string, known: readonly string[]): Record<string, unknown> {
  if (!isObject(value)) throw invalid(field, `an object with ${known.join(', ')}`, value)
  const unexpected = Object.keys(value).find(name => !known.includes(name))
  if (unexpected !== undefined) throw invalid(field, `only the fields ${known.join(', ')}`, unexpected)
  return value
}

function readTopics(value: unknown, field: string): Topic[] {
  if (!isObject(value)) throw invalid(field, 'an object of topics', value)
  return Object.entries(value).map(([topic, spec]) => readTopic(topic, spec, fieldOf(field, topic)))
}

function readTopic(topic: string, spec: unknown, field: string): Topic {
  if (!isObject(spec)) return { topic, partitions: readCount(spec, field) }
  const { partitions, racks, replicas } = readFields(spec, field, ['partitions', 'racks', 'replicas'])
  return {
    topic,
    partitions: readCount(partitions, `${field}.partitions`),
    racks: racks === undefined ? undefined : readNames(racks, `${field}.racks`, 'a list of racks'),
    replicas: replicas === undefined ? undefined : readCount(replicas, `${field}.replicas`),
  }
}

function readCount(value: unknown, field: string): number {
  if (!Number.isInteger(value) || (value as number) < 0 || (value as number) > 1_000_000) {
    throw invalid(field, 'a number from 0 to 1000000', value)
  }
  return value as number
}

/** Reads a list of consumers. A number can be given instead of the list: 3 stands for the consumers c1, c2 and c3. */
function readConsumers(value: unknown, field: string): Consumer[] {
  if (typeof value === 'number')
    return Array.from({ length: readCount(value, field) }, (_, i) => ({ id: `c${i + 1}`, topics: null }))
  if (!Array.isArray(value)) throw invalid(field, 'a list of consumers, or their number', value)
  const ids = new Set<string>()
  return value.map((item, i) => {
    const consumer = readConsumer(item, `${field}[${i}]`)
    if (ids.has(consumer.id)) throw invalid(`${field}[${i}]`, 'a unique id', consumer.id)
    ids.add(consumer.id)
    return consumer
  })
}

function readConsumer(value: unknown, field: string): Consumer {
  if (typeof value === 'string') return { id: value, topics: null }
  if (!isObject(value)) throw invalid(field, 'the id of a consumer, or an object with id, topics, rack', value)
  const { id, topics, rack } = readFields(value, field, ['id', 'topics', 'rack'])
  if (typeof id !== 'string') throw invalid(`${field}.id`, 'an id', id)
  if (rack !== undefined && rack !== null && typeof rack !== 'string') throw invalid(`${field}.rack`, 'a rack', rack)
  return { id, topics: readSubscription(topics, `${field}.topics`), rackId: rack }
}

function readSubscription(value: unknown, field: string): string[] | null {
  return value === undefined || value === null ? null : readNames(value, field, 'a list of topics')
}

function readOwned(value: unknown, topics: readonly Topic[], consumers: readonly Consumer[]): Ownership {
  if (!isObject(value)) throw invalid('owned', 'an object of consumers', value)
  const taken = new Set<string>()
  for (const [id, byTopic] of Object.entries(value)) {
    const field = fieldOf('owned', id)
    if (!consumers.some(consumer => consumer.id === id)) throw invalid(field, 'one of the consumers', id)
    if (!isObject(byTopic)) throw invalid(field, 'an object of topics', byTopic)
    for (const [topic, partitions] of Object.entries(byTopic)) {
      const inside = fieldOf(field, topic)
      if (!Array.isArray(partitions)) throw invalid(inside, 'a list of partitions', partitions)
      const count = topics.find(other => other.topic === topic)?.partitions ?? 0
      for (const partition of partitions) {
        if (readCount(partition, inside) >= count) throw invalid(inside, `partitions below ${count}`, partition)
        if (taken.has(`${topic}-${partition}`)) throw invalid(inside, 'partitions without another owner', partition)
        taken.add(`${topic}-${partition}`)
      }
    }
  }
  return value as Ownership
}

const verbs = ['leave', 'crash', 'delete', 'topics', 'subscribe', 'restart', 'join'] as const

/** Reads a step such as `{ join: 'c3', leave: 'c1' }`, or a list of these. An object's actions apply in the order of `verbs`. */
function readStep(value: unknown, field: string): Step {
  if (Array.isArray(value)) return value.flatMap((part, i) => readStep(part, `${field}[${i}]`))
  const fields = readFields(value, field, verbs)
  return verbs.flatMap(verb => (fields[verb] === undefined ? [] : readActions(verb, fields[verb], `${field}.${verb}`)))
}

function readActions(verb: (typeof verbs)[number], value: unknown, field: string): Action[] {
  switch (verb) {
    case 'leave':
    case 'crash':
    case 'restart':
      return oneOrMore(value, field, 'an id').map(id => ({ do: verb, id }))
    case 'delete':
      return oneOrMore(value, field, 'a topic').map(topic => ({ do: verb, topic }))
    case 'join':
      return readConsumers(Array.isArray(value) ? value : [value], field).map(consumer => ({ do: verb, consumer }))
    case 'topics':
      return readTopics(value, field).map(topic => ({ do: 'topic', topic }))
    case 'subscribe':
      if (!isObject(value)) throw invalid(field, 'an object of consumers and their topics', value)
      return Object.entries(value).map(([id, topics]) => ({
        do: verb,
        id,
        topics: readSubscription(topics, fieldOf(field, id)),
      }))
  }
}

function oneOrMore(value: unknown, field: string, what: string): string[] {
  return typeof value === 'string' ? [value] : readNames(value, field, `${what} or a list of them`)
}

/** Converts a scenario to the JSON value that `readScenario` reads. */
export const writeScenario = ({ start, steps }: Scenario) => ({
  topics: writeTopics(start.topics),
  consumers: start.consumers.map(writeConsumer),
  owned: start.owned,
  steps: steps.map(step => step.map(writeAction)),
})

const writeTopics = (topics: readonly Topic[]) =>
  Object.fromEntries(topics.map(({ topic, ...spec }) => [topic, spec.racks ? spec : spec.partitions]))

const writeConsumer = ({ id, topics, rackId }: Consumer) => (topics || rackId ? { id, topics, rack: rackId } : id)

function writeAction(action: Action): object {
  if (action.do === 'join') return { join: writeConsumer(action.consumer) }
  if (action.do === 'topic') return { topics: writeTopics([action.topic]) }
  if (action.do === 'subscribe') return { subscribe: { [action.id]: action.topics } }
  return { [action.do]: action.do === 'delete' ? action.topic : action.id }
}
