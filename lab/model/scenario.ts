/** A scenario is an imaginary consumer group as plain data: its topics and consumers, and steps that change them. */

import { counted } from '../../src/report/wording'

export interface Topic {
  readonly topic: string
  readonly partitions: number
  /** The brokers' racks, used in turn: with a and b, the even partitions are in a, and the odd ones in b. */
  readonly racks?: readonly string[] | undefined
}

export interface Consumer {
  readonly id: string
  /** The topics that the consumer subscribes to. By default all, including those that later steps create. */
  readonly topics?: readonly string[] | undefined
  readonly rackId?: string | undefined
  /** Set by a deploy: 2 for the consumers of the first one. */
  readonly version?: number | undefined
  /** The consumer's partitions at the start, such as `orders-3`. If nobody has any, each strategy plans the start. */
  readonly owned?: readonly string[] | undefined
}

/** The topics and consumers that exist at one step. Consumers are listed in the order in which they joined. */
export interface Service {
  readonly topics: readonly Topic[]
  readonly consumers: readonly Consumer[]
}

type ConsumerVerb = 'join' | 'leave' | 'crash' | 'subscribe' | 'start' | 'stop'

export type Action =
  /** `start` and `stop` are the `join` and `leave` of a deploy `to` a version. Only hand-overs tell them apart. */
  | { readonly do: ConsumerVerb; readonly consumer: Consumer; readonly to?: number | undefined }
  /** `grow` also creates a topic. */
  | { readonly do: 'grow' | 'delete'; readonly topic: Topic }

/** Actions that happen together, and cause a single rebalance. */
export type Step = readonly Action[]

export interface Scenario {
  readonly start: Service
  readonly steps: readonly Step[]
}

/** The version that a step deploys, if it is part of a deploy. */
export const deployTo = (step: Step) => step.map(action => ('to' in action ? action.to : undefined)).find(Boolean)

export const partitionsOf = (topics: readonly Topic[]) =>
  topics.flatMap(({ topic, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition, name: `${topic}-${partition}` })),
  )

/** Returns the service at the start (index 0) and after each step. Throws if an action is impossible. */
export function servicesOf({ start, steps }: Scenario): Service[] {
  const services = [start]
  for (const step of steps) services.push(step.reduce(apply, services.at(-1)!))
  return services
}

function apply({ topics, consumers }: Service, action: Action): Service {
  if ('topic' in action) {
    const { topic, partitions } = action.topic
    const before = topics.find(other => other.topic === topic)
    if (action.do === 'delete') return { topics: topics.filter(other => other !== before), consumers }
    if (!before) return { topics: [...topics, action.topic], consumers }
    if (before.partitions >= partitions) throw new Error(`"${topic}" already has ${before.partitions} partitions`)
    return { topics: topics.with(topics.indexOf(before), action.topic), consumers }
  }
  const { consumer } = action
  const index = consumers.findIndex(({ id }) => id === consumer.id)
  if (action.do === 'join' || action.do === 'start') {
    if (index >= 0) throw new Error(`"${consumer.id}" is already in the group`)
    return { topics, consumers: [...consumers, consumer] }
  }
  if (index < 0) throw new Error(`"${consumer.id}" is not in the group`)
  if (action.do === 'subscribe') return { topics, consumers: consumers.with(index, consumer) }
  return { topics, consumers: consumers.toSpliced(index, 1) }
}

/** Reads topics such as `orders=12 audit=3`, between spaces or commas. Throws a message for the user if it cannot. */
export function parseTopics(text: string): Topic[] {
  const topics: Topic[] = []
  for (const word of text.match(/[^\s,]+/g) ?? [text]) {
    const [, topic, count] = /^([^=]+)=([1-9]\d*)$/.exec(word) ?? []
    if (!topic) throw new Error(`"${word}" is not a name with a partition count, such as orders=12`)
    if (topics.some(other => other.topic === topic)) throw new Error(`topic "${topic}" is given twice`)
    topics.push({ topic, partitions: Number(count) })
  }
  return topics
}

/** Names a pod. Assignments depend on the order of the ids, so these start arbitrarily, as real ones do. */
export function podId(index: number, version: number): string {
  // This polynomial permutes the numbers below 4096, so no two pods of a version get the same id.
  const n = 64 * version + index
  return `${((n * (1366 * n + 2531)) % 4096).toString(16).padStart(3, '0')}-v${version}`
}

/**
 * Returns the steps in which a Kubernetes Deployment replaces all consumers, if new pods become ready together. By
 * default, as in Kubernetes, it runs up to a quarter more pods than wanted, and up to a quarter fewer.
 */
export function deployOf(
  old: readonly Consumer[],
  maxSurge = Math.ceil(old.length / 4),
  maxUnavailable = Math.floor(old.length / 4),
): Step[] {
  const version = Math.max(1, ...old.map(consumer => consumer.version ?? 1)) + 1
  const stops = old.map(({ id }): Action => ({ do: 'stop', consumer: { id }, to: version }))
  const starts = old.map(({ topics, rackId }, i): Action => {
    return { do: 'start', consumer: { id: podId(i, version), topics, rackId, version }, to: version }
  })
  const steps = [stops.splice(0, maxUnavailable)]
  const wave = maxSurge + maxUnavailable
  while (starts.length > 0) steps.push(starts.splice(0, wave), stops.splice(0, wave))
  return steps.filter(step => step.length > 0)
}

/** Describes a step, such as `c2 crashes, c3 and c4 join`. Adjacent actions of the same kind share a verb. */
export function describeStep(step: Step): string {
  const ids: string[] = []
  const phrases = step.flatMap((action, i) => {
    if ('topic' in action) {
      const { topic, partitions } = action.topic
      return `topic ${topic} ${action.do === 'delete' ? 'is deleted' : `has ${counted(partitions, 'partition')}`}`
    }
    const { id } = action.consumer
    if (action.do === 'subscribe')
      return `${id} subscribes to ${enumerate(action.consumer.topics ?? ['every topic']) || 'nothing'}`
    ids.push(id)
    if (step[i + 1]?.do === action.do) return []
    const ending = ids.length > 1 ? '' : action.do === 'crash' ? 'es' : 's'
    return `${enumerate(ids.splice(0))} ${action.do}${ending}`
  })
  return phrases.join(', ')
}

/** Joins names into a phrase such as `a, b and c`. More than five names are shortened to `a, b … z (26)`. */
export function enumerate(names: readonly string[]): string {
  if (names.length <= 1) return names[0] ?? ''
  if (names.length > 5) return `${names[0]}, ${names[1]} … ${names.at(-1)} (${names.length})`
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

/** Generates unused consumer names by continuing the numbering of the last name that is no `podId`: c4 follows c3. */
export function nextNames(taken: readonly string[], count: number): string[] {
  const stem = taken.findLast(name => !/-v\d+$/.test(name))?.replace(/\d+$/, '') ?? 'c'
  const numbers = taken.filter(name => name.startsWith(stem)).map(name => Number(name.slice(stem.length)) || 0)
  return Array.from({ length: count }, (_, i) => `${stem}${Math.max(0, ...numbers) + 1 + i}`)
}
