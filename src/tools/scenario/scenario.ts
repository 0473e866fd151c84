/** A scenario is an imaginary consumer group as plain data: its topics and consumers, and steps that change them. */

import type { TopicSpec } from '../../planner/types'
import { maxOf } from '../../support/lists'
import type { ToolRequest } from '../strategies'

export interface Topic {
  readonly topic: string
  readonly partitions: number
  /** The brokers' racks, used in turn: with a and b, the even partitions are in a, and the odd ones in b. */
  readonly racks?: readonly string[] | undefined
  /** The racks of a real topic's replicas, in place of `racks`. */
  readonly spec?: TopicSpec | undefined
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
  /** The order in which consumers subscribe to every topic, and so kafkajs deals them out. By default that of `topics`. */
  readonly topicOrder?: readonly string[] | undefined
  readonly options?: Omit<ToolRequest, 'strategy' | 'topics' | 'members'> | undefined
  /** Whether the weights in `options` are those that a live group had measured at one moment. */
  readonly isMeasured?: boolean | undefined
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

/** Caches `partitionsOf()`, because a deploy of a large group has hundreds of steps with the same list of topics. */
const listed = new WeakMap<readonly Topic[], readonly { topic: string; partition: number; name: string }[]>()

export function partitionsOf(topics: readonly Topic[]) {
  const all =
    listed.get(topics) ??
    topics.flatMap(({ topic, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({ topic, partition, name: `${topic}-${partition}` })),
    )
  listed.set(topics, all)
  return all
}

/** Returns the service at the start (index 0) and after each step. Throws if an action is impossible. */
export function servicesOf({ start, steps }: Scenario): Service[] {
  const services = [start]
  for (const step of steps) services.push(serviceAfter(services.at(-1)!, step))
  return services
}

export const serviceAfter = (service: Service, step: Step): Service => ({ ...service, ...step.reduce(apply, service) })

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

/** Names a pod. Assignments depend on the order of the ids, so these start arbitrarily, as real ones do. */
export function podId(index: number, version: number): string {
  // This polynomial permutes the numbers below 4096, so no two pods of a version get the same id.
  const n = 64 * version + index
  return `${((n * (1366 * n + 2531)) % 4096).toString(16).padStart(3, '0')}${index >> 12 || ''}-v${version}`
}

/**
 * Returns the steps in which a Kubernetes Deployment replaces all consumers, if new pods become ready together. By
 * default, as in Kubernetes, it runs up to a quarter more pods than wanted, and up to a quarter fewer.
 */
export function deployOf(
  old: readonly Consumer[],
  maxSurge = Math.ceil(old.length / 4),
  maxUnavailable = Math.floor(old.length / 4),
  idPrefix = '',
): Step[] {
  const version =
    maxOf(
      old.map(consumer => consumer.version ?? 1),
      1,
    ) + 1
  const stops = old.map(({ id }): Action => ({ do: 'stop', consumer: { id }, to: version }))
  const starts = old.map(({ topics, rackId }, i): Action => {
    return { do: 'start', consumer: { id: idPrefix + podId(i, version), topics, rackId, version }, to: version }
  })
  const steps = [stops.splice(0, maxUnavailable)]
  const wave = maxSurge + maxUnavailable
  while (starts.length > 0) steps.push(starts.splice(0, wave), stops.splice(0, wave))
  return steps.filter(step => step.length > 0)
}
