// `weights: 'measured'`. The group keeps its weights, at first none, until a partition is clearly busier or quieter than
// they say. So noise moves nothing, and all rounds of a rebalance or a quick deploy have the same weights.

import { nameOf } from '../cluster/by-topic'
import { partitionsOf } from '../planner/input/numbered-group'
import { weightOf } from '../planner/input/weights'
import { readCoPartitioning } from '../planner/sticky/co-partitioning'
import type { PlanMember, PlanRequest, Weights } from '../planner/types'
import type { LoadReport } from '../protocol'
import type { Reporter } from '../report/reporter'
import { groupBy, maxOf, sumOf } from '../support/lists'
import { parseWeights, statementOf } from './weights'

/** A weight is wrong if it is off by this share of a member's mean load, and by `minError` of a handler's time. */
const maxError = 0.15
const minError = 0.05
/** A wrong weight is also off by this many standard deviations, unless the partition's owner reports an overload. */
const certainty = 3.5
/** The most members that keep the weights, besides the leader. A copy for each could overfill the group's state. */
const maxKeepers = 5

/**
 * Whether handlers that need this many workers together are nearly idle. If their member is behind nevertheless, most
 * of its work is done where it cannot be measured. It is no share of all workers, as one partition can use only one.
 */
export const areNearlyIdle = (workers: number): boolean => workers < 0.25

type Member = PlanMember & { readonly load?: LoadReport | undefined; readonly lastGeneration: number | null }
export type MeasuredGroup = Pick<PlanRequest, 'topics'> & { readonly members: readonly Member[] }

/** A partition's share of a handler's time: `expected` follows from its weight, and `share` is measured if possible. */
interface Figure {
  readonly topic: string
  readonly id: number
  readonly expected: number
  readonly share: number
  readonly variance: number
}

/**
 * The weights for a plan, which depend only on what the members have sent. `loadChanged` names the partitions for which
 * they have changed, the one that was off most first.
 */
export function weightsByLoad(reporter: Pick<Reporter, 'warnOnce'>, { topics, members }: MeasuredGroup) {
  const reports = currentReports(members)
  const last = keptWeights(reports)
  const all = figuresOf(topics, reports, last)
  const total = sumOf(all.map(({ expected }) => expected))
  const limit = Math.max(minError, (maxError * total) / members.length)
  const together = readCoPartitioning({ topics, members })
  const isOff = (some: readonly Figure[], noise = noiseOf(some)) => Math.abs(errorOf(some)) > Math.max(limit, noise)
  const unitOf = ({ topic, id }: Figure) => nameOf(together.get(topic)?.[0] ?? topic, id)
  const units = [...groupBy(all, unitOf).values()]
  let off = units.filter(unit => isOff(unit))
  // A member can be overloaded although none of its partitions stands out, so their sum is checked too.
  if (off.length === 0) off = overloadedIn(reports, all).flatMap(({ own, noise }) => (isOff(own, noise) ? [own] : []))
  const worstFirst = off.flat().sort((a, b) => Math.abs(errorOf([b])) - Math.abs(errorOf([a])))
  const loadChanged = [...new Set(worstFirst.map(unitOf))]
  if (loadChanged.length === 0) return { weights: last, loadChanged }
  // The new weights may be off by only a third of the limit, so that the next round does not find them wrong again.
  const margins = new Map([...units, ...off].flatMap(some => some.map(each => [each, limit / 3 / some.length])))
  const isNear = (figure: Figure, share: number) =>
    Math.abs(figure.share - share) <= Math.max(margins.get(figure)!, noiseOf([figure]))
  const weights = summarize(all, isNear)
  if (statementOf(weights) !== '') return { weights, loadChanged }
  // Weights that no member can keep would be gone in the next round.
  const message =
    'The measured weights have more than 32 kB, so the group keeps those that it has. Give numbers instead'
  reporter.warnOnce('weights-too-large', {}, message)
  return { weights: last, loadChanged: [] }
}

/** The members that get the weights. They are spread over the group, as a deploy replaces neighbours together. */
export function keepersOf(members: readonly Member[]): ReadonlySet<string> {
  const ids = members.flatMap(({ memberId, load }) => (load ? memberId : []))
  return new Set(ids.filter((_, i) => i % Math.ceil(ids.length / maxKeepers) === 0))
}

/**
 * The reports of the latest generation. A member that has missed a round has outdated weights, and may report
 * partitions that it no longer reads.
 */
function currentReports(members: readonly Member[]): LoadReport[] {
  const generation = maxOf(members.flatMap(({ load, lastGeneration }) => (load ? (lastGeneration ?? -1) : [])))
  const sorted = members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))
  return sorted.flatMap(({ load, lastGeneration }) => (load && (lastGeneration ?? -1) === generation ? load : []))
}

function keptWeights(reports: readonly LoadReport[]): Weights {
  const kept = reports.map(({ weights }) => (weights ? parseWeights(weights) : 'unknown'))
  return kept.find(weights => weights !== 'unknown') ?? {}
}

/** A partition has no report if its owner is new or lacks the option. Its share is then estimated from its weight. */
export function figuresOf(topics: PlanRequest['topics'], reports: readonly LoadReport[], last: Weights): Figure[] {
  const reported = reports
    .flatMap(({ partitions, isOverloaded }) => partitions.map(each => (isOverloaded ? { ...each, grain: 0 } : each)))
    .filter(({ topic, id }) => id < partitionsOf(topics, topic))
  const byName = new Map(reported.map(each => [nameOf(each.topic, each.id), each]))
  // `scale` is the share of a partition that weighs 1. It follows the traffic, so a busy hour makes no weight wrong.
  const weight = sumOf(reported.map(({ topic, id }) => weightOf(last, topic, id)))
  const scale = weight && sumOf(reported.map(({ share }) => share)) / weight
  return Object.keys(topics)
    .sort()
    .flatMap(topic =>
      Array.from({ length: partitionsOf(topics, topic) }, (_, id) => {
        const expected = scale * weightOf(last, topic, id)
        const { share = expected, grain = 0 } = byName.get(nameOf(topic, id)) ?? {}
        return { topic, id, expected, share, variance: Math.max(share, expected) * grain }
      }),
    )
}

/** The partitions of each overloaded member, and how far their sum may be off by chance. */
function overloadedIn(reports: readonly LoadReport[], all: readonly Figure[]) {
  const byName = new Map(all.map(each => [nameOf(each.topic, each.id), each]))
  return reports
    .filter(({ isOverloaded }) => isOverloaded)
    .map(({ partitions }) => ({
      own: partitions.flatMap(({ topic, id }) => byName.get(nameOf(topic, id)) ?? []),
      noise: noiseOf(partitions.map(({ share, grain }) => ({ variance: share * grain }))),
    }))
}

const errorOf = (figures: readonly Figure[]) => sumOf(figures.map(({ share, expected }) => share - expected))
const noiseOf = (figures: readonly Pick<Figure, 'variance'>[]) =>
  certainty * Math.sqrt(sumOf(figures.map(({ variance }) => variance)))
const meanOf = (figures: readonly Figure[]) => sumOf(figures.map(({ share }) => share)) / figures.length

/** Gives a partition its own weight only if it differs clearly from its topic's median. The others get their mean. */
function summarize(all: readonly Figure[], isNear: (figure: Figure, share: number) => boolean): Weights {
  const mean = meanOf(all)
  if (all.every(figure => isNear(figure, mean))) return {}
  const round = (share: number) => Math.max(0.01, Number((share / mean).toPrecision(2)))
  const ofTopic = (figures: readonly Figure[]) => {
    const median = figures.toSorted((a, b) => a.share - b.share)[figures.length >> 1]!.share
    const named = figures.flatMap(each => (isNear(each, median) ? [] : [[each.id, round(each.share)]]))
    return { ...Object.fromEntries(named), default: round(meanOf(figures.filter(each => isNear(each, median)))) }
  }
  return Object.fromEntries([...groupBy(all, ({ topic }) => topic)].map(([topic, each]) => [topic, ofTopic(each)]))
}
