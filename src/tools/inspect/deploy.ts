/** Predicts a rolling deploy of a group, with the calculation of the lab. */

import { partitionsOf } from '../../planner/input/numbered-group'
import { namesOf } from '../../planner/partition-lists'
import { StickyAssignorError } from '../../support/errors'
import { InputError, matchFlag, UsageError } from '../command'
import type { DryRunRequest } from '../plan/read-request'
import { begin, playStep, type Way } from '../scenario/play'
import { deployOf, podId, type Service, type Step } from '../scenario/scenario'
import { coPartitionedIn } from './request'

/** Reads a Deployment's limits. Each is a number of pods or a percentage, as in Kubernetes. */
export function limitsOf(flags: Partial<Record<'max-surge' | 'max-unavailable', string>>) {
  const read = (flag: keyof typeof flags, round: (pods: number) => number) => {
    const [, number, percent] = matchFlag(`--${flag}`, 'N or N%', /^(\d{1,5})(%?)$/, flags[flag] ?? '25%')
    return (pods: number) => (percent ? round((pods * Number(number)) / 100) : Number(number))
  }
  const [surgeOf, unavailableOf] = [read('max-surge', Math.ceil), read('max-unavailable', Math.floor)]
  if (surgeOf(100) + unavailableOf(100) === 0)
    throw new UsageError('--max-surge and --max-unavailable cannot both be 0')
  return (pods: number) => {
    const maxSurge = surgeOf(pods)
    return { maxSurge, maxUnavailable: Math.max(unavailableOf(pods), maxSurge === 0 ? 1 : 0) }
  }
}

export type Deploy = ReturnType<typeof predictDeploy>

/** @param basis whether the request's strategy is the group's own, comes from a flag or a file, or only stands in */
export function predictDeploy(
  request: DryRunRequest,
  limits: ReturnType<typeof limitsOf>,
  basis: 'own' | 'given' | 'unknown',
) {
  const { strategy, members } = request
  if (members.length === 0) throw new InputError('STICKY_ERR_IMPOSSIBLE_CHANGE', 'the group has no member to replace')
  const service = serviceOf(request)
  const { maxSurge, maxUnavailable } = limits(members.length)
  const steps = deployOf(
    service.consumers,
    maxSurge,
    maxUnavailable,
    commonPrefix(service.consumers.map(({ id }) => id)),
  )
  function play(way: Way) {
    // A pod that hands over stays until its successor has joined.
    const totals = (way.handsOver ? [steps] : [steps, withQuickStarts(steps)]).map(each => totalOf(way, service, each))
    const range = ([a, b = a]: number[]) => ({ min: Math.min(a!, b!), max: Math.max(a!, b!) })
    return { moved: range(totals.map(({ moved }) => moved)), stopped: range(totals.map(({ stopped }) => stopped)) }
  }
  function playOwn() {
    try {
      return play({ strategy })
    } catch (error) {
      if (error instanceof StickyAssignorError && error.field === 'strategy') return null
      throw error
    }
  }
  const sticky = play({ strategy: 'sticky' })
  return {
    pods: members.length,
    partitions: service.topics.reduce((sum, { partitions }) => sum + partitions, 0),
    maxSurge,
    maxUnavailable,
    /** Static members that return in time cause no rebalance. The figures are for pods that join as new members. */
    hasStaticMembers: members.some(({ instanceId }) => instanceId),
    strategy,
    basis,
    /** With `strategy`, and without hand-overs. Null if there is no model of the group's strategy. */
    now: basis === 'unknown' ? null : strategy === 'sticky' ? sticky : playOwn(),
    sticky,
    handOver: play({ strategy: 'cooperative-sticky', handsOver: true }),
  }
}

function totalOf(way: Way, service: Service, steps: readonly Step[]) {
  const total = { moved: 0, stopped: 0 }
  let last = begin(way, service)
  for (const step of steps) {
    last = playStep(way, last, step)
    total.moved += last.moved
    total.stopped += last.stopped
  }
  return total
}

/**
 * Kubernetes creates new pods as it stops old ones. The others learn of a stop only at their next heartbeat, and the
 * rebalance waits for their handlers. Pods that start within that time join the same rebalance.
 */
function withQuickStarts(steps: readonly Step[]): Step[] {
  const merged: Step[] = []
  for (const step of steps) merged.push(step[0]!.do === 'start' ? [...(merged.pop() ?? []), ...step] : step)
  return merged
}

function serviceOf(request: DryRunRequest): Service {
  const { topics, members, evenTopics, weights, partitionOrder } = request
  const read = new Set(members.flatMap(member => member.topics))
  return {
    topics: Object.entries(topics).flatMap(([topic, spec]) =>
      read.has(topic) ? { topic, partitions: partitionsOf(topics, topic), spec } : [],
    ),
    consumers: inArbitraryOrder(members).map(({ memberId: id, topics, rackId, owned = [], released = [] }) => {
      return { id, topics, rackId: rackId ?? undefined, owned: [...namesOf(owned), ...namesOf(released)] }
    }),
    options: { coPartitioned: coPartitionedIn(request), evenTopics, weights, partitionOrder },
  }
}

/** New members get ids that begin like the old ones, so that they sort among them, as they would with one client id. */
const commonPrefix = (ids: readonly string[]): string =>
  ids.reduce((prefix, id) => {
    while (!id.startsWith(prefix)) prefix = prefix.slice(0, -1)
    return prefix
  })

/** Pods stop in this order, which must have nothing to do with that of their ids. The leader stays the first. */
const inArbitraryOrder = <Member>(members: readonly Member[]): Member[] =>
  members
    .map((member, i) => ({ member, key: i === 0 ? '' : podId(i, 1) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ member }) => member)
