/** Finds out from a sample of the traffic whether weights would relieve the heaviest member, and which. */

import { nameOf } from '../../cluster/by-topic'
import { plan } from '../../planner'
import { partitionsOf } from '../../planner/input/numbered-group'
import { namesOf } from '../../planner/partition-lists'
import { readCoPartitioning } from '../../planner/sticky/co-partitioning'
import type { PlanRequest, Weights } from '../../planner/types'
import { maxOf, sumOf } from '../../support/lists'
import { type Sample, sampleParts } from '../cluster/offsets'
import { minLagSeconds, paceOf, slowMembers } from './slow-members'

/** Fewer records on the heaviest member leave its load uncertain by more than `worthwhile`. */
const enoughRecords = 100
/** The part of the heaviest member's load that weights have to take off. */
const worthwhile = 0.1
const busiestShown = 3

export type Load = ReturnType<typeof loadOf>
type Group = Pick<PlanRequest, 'topics' | 'members'>

interface Situation {
  /** By topic, the lag of each partition, or null if it is unknown. */
  readonly lags: ReadonlyMap<string, readonly (number | null)[]>
  /** The partitions that were added after the group's last rebalance. */
  readonly unnoticed: readonly string[]
  readonly isMeasured: boolean
  /** The partitions that needed more than one worker at the last rebalance. */
  readonly wereTooBusy?: readonly string[]
  /** The members whose handlers were nearly idle then. */
  readonly wereIdle?: readonly string[]
}

const medianOf = (values: readonly number[]) => values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] ?? 0

/** By how many standard deviations the highest of `count` equal loads can exceed their mean by chance. */
const chanceAmong = (count: number) => Math.sqrt(2 * Math.log(count)) + 1.5

/** @param group its members own what they have now */
export function loadOf(group: Group, { seconds, records }: Sample, situation: Situation) {
  const { lags, unnoticed, wereTooBusy = [], wereIdle = [] } = situation
  const recordsOf = (names: readonly string[]) => sumOf(names.map(name => sumOf(records.get(name) ?? [])))
  const perSecond = (count: number) => Math.round((10 * count) / seconds) / 10
  const members = group.members
    .filter(({ topics }) => topics.some(topic => partitionsOf(group.topics, topic) > 0))
    .map(({ memberId, owned = [] }) => ({ memberId, names: namesOf(owned), count: recordsOf(namesOf(owned)) }))
    .sort((a, b) => b.count - a.count)
  const { count: heaviest = 0, names: heaviestNames = [] } = members[0] ?? {}
  const mean = sumOf(members.map(({ count }) => count)) / (members.length || 1)

  // A plan without hand-overs is the one in which a deploy with these weights ends.
  const weights = weightsOf(group, name => recordsOf([name]))
  const planned = plan({ topics: group.topics, members: group.members, strategy: 'sticky', weights })
  const after = maxOf(
    planned.memberIds.map(id => recordsOf(namesOf(planned.assignment(id)))),
    0,
  )
  const largest = largestUnit(group, recordsOf)
  const isLimit = (load: number) => largest.count > mean && largest.count > (1 - worthwhile) * load

  const lagOf = new Map([...lags].flatMap(([topic, all]) => all.map((lag, id) => [nameOf(topic, id), lag])))
  const flowOf = (name: string) => ({ name, perSecond: recordsOf([name]) / seconds, lag: lagOf.get(name) ?? null })
  const paces = members.map(({ memberId, names }) => paceOf(memberId, names.map(flowOf)))
  const slow = slowMembers(paces)
  const idle = new Set(wereIdle)
  const unmeasurable = paces.flatMap(({ memberId, isBehind }) => (isBehind && idle.has(memberId) ? memberId : []))
  const isMeasured = situation.isMeasured && unmeasurable.length === 0
  const tooBusy = wereTooBusy
    .map(flowOf)
    .flatMap(({ name, lag, perSecond }) => ((lag ?? 0) > minLagSeconds * perSecond ? name : []))
  const added = [...unnoticed, ...[...records.keys()].filter(name => !exists(group, name))]

  function find() {
    if (added.length > 0) return 'grown'
    if (tooBusy.length > 0) return 'too-busy'
    if (heaviest < enoughRecords) return isMeasured ? 'measured' : 'too-few'
    // Weights that count records would give a slow member as much as the others, or more.
    if (slow.length > 0) return 'slow'
    if (isMeasured) return 'measured'
    if (mean > (1 - worthwhile) * heaviest) return 'little'
    const noise = Math.max(Math.sqrt(heaviest), unsteadiness(records, heaviestNames, members.length))
    if (heaviest - mean < chanceAmong(members.length) * noise) return 'too-few'
    if (after <= (1 - worthwhile) * heaviest) return 'weights'
    return isLimit(heaviest) ? 'one-partition' : 'little'
  }
  const finding = find()
  const busyTopics = new Set(
    [...records.keys()].flatMap(name => (recordsOf([name]) > 0 ? name.replace(/-\d+$/, '') : [])),
  )
  const helps = finding === 'weights'
  return {
    seconds: Math.round(seconds * 10) / 10,
    records: recordsOf([...records.keys()]),
    /** The records a second that arrive in each member's partitions, the heaviest member first. */
    members: members.map(({ memberId, names, count }) => ({
      memberId,
      perSecond: perSecond(count),
      busiest: names
        .map(partition => ({ partition, count: recordsOf([partition]) }))
        .sort((a, b) => b.count - a.count)
        .slice(0, busiestShown)
        .flatMap(({ partition, count }) => (count > 0 ? { partition, perSecond: perSecond(count) } : [])),
    })),
    meanPerSecond: perSecond(mean),
    /**
     * Weights help; they would gain little; one partition is the limit; the sample cannot tell; a topic has grown; a
     * member is slow; a partition needs more than one worker; or the group measures its weights itself.
     */
    finding,
    /** The new partitions that the group has not noticed, or that appeared during the sample. */
    added,
    /** The members that are behind at an ordinary rate. */
    slow,
    /** The members that are behind, although their handlers were measured to be nearly idle. */
    unmeasurable,
    /** The partitions that were measured to need more than one worker, and are still behind. */
    tooBusy,
    /** The partition, or the co-partitioned ones, below whose load no assignment gets, if that is what limits it. */
    limit:
      finding === 'one-partition' || (helps && isLimit(after))
        ? { partitions: largest.names, perSecond: perSecond(largest.count) }
        : null,
    advice: helps
      ? {
          weights,
          option: `weights: ${literal(weights)}`,
          /** The topics without any record. Their weights are too low if they are busy at other times. */
          idleTopics: topicsOf(group).filter(topic => !busyTopics.has(topic)),
          moves: planned.report.moved,
          heaviestPerSecond: perSecond(after),
        }
      : null,
  } as const
}

/** The standard deviation of a member's records above the mean, as estimated from the parts of the sample. */
function unsteadiness(records: Sample['records'], names: readonly string[], members: number): number {
  const excess = Array.from({ length: sampleParts }, (_, part) => {
    const within = (some: readonly string[]) => sumOf(some.map(name => records.get(name)?.[part] ?? 0))
    return within(names) - within([...records.keys()]) / members
  })
  const mean = sumOf(excess) / sampleParts
  return Math.sqrt((sumOf(excess.map(each => (each - mean) ** 2)) * sampleParts) / (sampleParts - 1))
}

function exists({ topics }: Group, name: string): boolean {
  const dash = name.lastIndexOf('-')
  return Number(name.slice(dash + 1)) < partitionsOf(topics, name.slice(0, dash))
}

const topicsOf = ({ topics, members }: Group) =>
  [...new Set(members.flatMap(member => member.topics))].sort().filter(topic => partitionsOf(topics, topic) > 0)

function largestUnit(group: Group, recordsOf: (names: readonly string[]) => number) {
  const together = readCoPartitioning(group)
  let largest = { names: [] as string[], count: 0 }
  for (const topic of topicsOf(group))
    for (let id = 0; id < partitionsOf(group.topics, topic); id++) {
      const unit = (together.get(topic) ?? [topic]).filter(each => id < partitionsOf(group.topics, each))
      const names = unit.map(each => nameOf(each, id))
      const count = recordsOf(names)
      if (count > largest.count) largest = { names, count }
    }
  return largest
}

/**
 * A typical busy partition weighs 1. A partition gets a weight of its own only if it differs from those of its topic by
 * more than chance, and by more than a tenth. That keeps the option short, and the same from one sample to the next.
 */
function weightsOf(group: Group, recordsOf: (name: string) => number): Weights {
  const topics = topicsOf(group).map(topic => {
    const counts = Array.from({ length: partitionsOf(group.topics, topic) }, (_, id) => recordsOf(nameOf(topic, id)))
    const median = medianOf(counts)
    const margin = (count: number) => chanceAmong(counts.length) * Math.sqrt(Math.max(1, (count + median) / 2))
    const standsOut = (count: number) => Math.abs(count - median) > Math.max(margin(count), worthwhile * median)
    const rest = counts.filter(count => !standsOut(count))
    const own = [...counts.entries()].filter(([, count]) => standsOut(count))
    return { topic, own, rest, usual: sumOf(rest) / rest.length }
  })
  const all = topics.flatMap(({ own, rest, usual }) => [...own.map(([, count]) => count), ...rest.map(() => usual)])
  const unit = medianOf(all.filter(count => count >= 1)) || 1
  // A weight has to be positive, so an idle partition counts as if it had one record.
  const weigh = (count: number) => Number((Math.max(1, count) / unit).toPrecision(2))
  return Object.fromEntries(
    topics.flatMap(({ topic, own, usual }): [string, Weights[string]][] => {
      const weight = Math.abs(weigh(usual) - 1) < 1.5 * worthwhile ? 1 : weigh(usual)
      if (own.length === 0) return weight === 1 ? [] : [[topic, weight]]
      const named = Object.fromEntries(own.map(([id, count]) => [id, weigh(count)]))
      return [[topic, weight === 1 ? named : { ...named, default: weight }]]
    }),
  )
}

/** Formats weights as JavaScript. Kafka allows no quotes in a topic's name. */
export function literal(value: unknown): string {
  if (typeof value === 'number') return String(value)
  const keyOf = (key: string) =>
    key === '__proto__' ? `['${key}']` : /^([a-z_]\w*|0|[1-9]\d{0,8})$/i.test(key) ? key : `'${key}'`
  return `{ ${Object.entries(value as object)
    .map(([key, each]) => `${keyOf(key)}: ${literal(each)}`)
    .join(', ')} }`
}
