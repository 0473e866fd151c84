/**
 * A scenario describes an imaginary consumer group as plain data: its topics and consumers at the start, and a list of
 * steps that change them. The `compare` command and the lab's page run scenarios with simulate.ts.
 */

import type { TopicSpec } from '../../planner/types'
import { counted } from '../../report/topics'
import { fieldError } from '../fields'

export interface Topic {
  readonly topic: string
  readonly partitions: number
  /** The brokers' racks, used in turn: with a, b, c and two replicas, partition 0 is in a and b, and partition 1 in b and c. */
  readonly racks?: readonly string[] | undefined
  /** The number of replicas of each partition, 1 by default. It has an effect only if `racks` is given. */
  readonly replicas?: number | undefined
}

export interface Consumer {
  readonly id: string
  /** The topics that the consumer subscribes to. Null means all topics, including those that later steps create. */
  readonly topics: readonly string[] | null
  readonly rackId?: string | null | undefined
}

export type Action =
  | { readonly do: 'join'; readonly consumer: Consumer }
  | { readonly do: 'leave'; readonly id: string }
  /** The consumer dies and its session times out. It stays in `Group.consumers` with `down: true`, so that it can be restarted. */
  | { readonly do: 'crash'; readonly id: string }
  /** A crashed consumer rejoins as a new member that owns nothing. */
  | { readonly do: 'restart'; readonly id: string }
  | { readonly do: 'subscribe'; readonly id: string; readonly topics: readonly string[] | null }
  /** Creates a topic, or adds partitions to an existing topic. */
  | { readonly do: 'topic'; readonly topic: Topic }
  | { readonly do: 'delete'; readonly topic: string }

/** One step of a scenario: a list of actions that happen together and cause a single rebalance. */
export type Step = readonly Action[]

export type Ownership = Readonly<Record<string, Readonly<Record<string, readonly number[]>>>>

export interface Start {
  readonly topics: readonly Topic[]
  readonly consumers: readonly Consumer[]
  /** The initial assignment, by consumer id and topic. If it is missing, each strategy computes its own initial assignment. */
  readonly owned?: Ownership | undefined
}

export interface Scenario {
  readonly start: Start
  readonly steps: readonly Step[]
}

export interface Member extends Consumer {
  /** True from the consumer's crash until its restart. Meanwhile the consumer takes no part in rebalances. */
  readonly down: boolean
}

/** The topics and consumers that exist at one step of a scenario. Consumers are listed in the order in which they joined. */
export interface Group {
  readonly topics: readonly Topic[]
  readonly consumers: readonly Member[]
}

export const startOf = (start: Start): Group => ({
  topics: start.topics,
  consumers: start.consumers.map(consumer => ({ ...consumer, down: false })),
})

export const partitionCount = ({ topics }: Group): number => topics.reduce((sum, topic) => sum + topic.partitions, 0)

export const partitionsOf = (topics: readonly Topic[]) =>
  topics.flatMap(({ topic, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
  )

/** Returns the group as it is after `action`. Throws if the action is impossible, such as a second crash. */
export function apply({ topics, consumers }: Group, action: Action): Group {
  const find = (id: string) => {
    const found = consumers.find(consumer => consumer.id === id)
    if (!found) throw new Error(`"${id}" is not in the group`)
    return found
  }
  const change = (id: string, fields: Partial<Member>): Group => {
    const found = find(id)
    const mustBeDown = action.do === 'restart'
    if (found.down !== mustBeDown) throw new Error(`"${id}" is ${found.down ? 'down' : 'running'}`)
    return { topics, consumers: consumers.map(other => (other === found ? { ...found, ...fields } : other)) }
  }
  switch (action.do) {
    case 'join': {
      const { consumer } = action
      if (consumers.some(({ id }) => id === consumer.id)) throw new Error(`"${consumer.id}" is already in the group`)
      return { topics, consumers: [...consumers, { ...consumer, down: false }] }
    }
    case 'leave':
      return { topics, consumers: consumers.toSpliced(consumers.indexOf(find(action.id)), 1) }
    case 'crash':
    case 'restart':
      return change(action.id, { down: action.do === 'crash' })
    case 'subscribe':
      return change(action.id, { topics: action.topics })
    case 'topic': {
      const { topic } = action
      const before = topics.find(other => other.topic === topic.topic)
      if (!before) return { topics: [...topics, topic], consumers }
      if (before.partitions >= topic.partitions)
        throw new Error(`"${topic.topic}" already has ${before.partitions} partitions`)
      const grown = topic.racks ? topic : { ...before, partitions: topic.partitions }
      return { topics: topics.with(topics.indexOf(before), grown), consumers }
    }
    case 'delete': {
      if (!topics.some(({ topic }) => topic === action.topic)) throw new Error(`"${action.topic}" does not exist`)
      return { topics: topics.filter(({ topic }) => topic !== action.topic), consumers }
    }
  }
}

/** Returns the group at the start (index 0) and after each step. Throws a StickyAssignorError if a step is impossible. */
export function groupsOf(scenario: Scenario): Group[] {
  const groups = [startOf(scenario.start)]
  scenario.steps.forEach((step, index) => {
    try {
      groups.push(step.reduce(apply, groups[index]!))
    } catch (error) {
      throw fieldError(`step ${index + 1}`, (error as Error).message)
    }
  })
  return groups
}

/** Converts a topic to the planner's format: its partition count or, if it has racks, the replica racks of each partition. */
export function topicSpec({ partitions, racks, replicas = 1 }: Topic): TopicSpec {
  if (!racks?.length) return partitions
  const copies = Math.min(replicas, racks.length)
  return Array.from({ length: partitions }, (_, partition) =>
    Array.from({ length: copies }, (_, copy) => racks[(partition + copy) % racks.length]!),
  )
}

/** Describes a step, such as `c2 crashes, c3 and c4 join`. Adjacent actions of the same kind share a verb. */
export function describeStep(step: Step): string {
  const ids: string[] = []
  const phrases = step.flatMap((action, i) => {
    if (action.do === 'topic') return `topic ${describeTopic(action.topic)}`
    if (action.do === 'delete') return `topic ${action.topic} is deleted`
    if (action.do === 'subscribe')
      return `${action.id} subscribes to ${enumerate(action.topics ?? ['every topic']) || 'nothing'}`
    ids.push(action.do === 'join' ? action.consumer.id : action.id)
    if (step[i + 1]?.do === action.do) return []
    const verb = ids.length > 1 ? action.do : singular[action.do]
    return `${enumerate(ids.splice(0))} ${verb}`
  })
  return phrases.join(', ')
}

const singular = { join: 'joins', leave: 'leaves', crash: 'crashes', restart: 'restarts' }

export const describeTopic = ({ topic, partitions, racks }: Topic): string =>
  `${topic} has ${counted(partitions, 'partition')}${racks?.length ? ` in racks ${racks.join(', ')}` : ''}`

/** Joins names into a phrase such as `a, b and c`. More than five names are shortened to `a, b … z (26)`. */
export function enumerate(names: readonly string[]): string {
  if (names.length <= 1) return names[0] ?? ''
  if (names.length > 5) return `${names[0]}, ${names[1]} … ${names.at(-1)} (${names.length})`
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
