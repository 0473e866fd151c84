import { StickyAssignorError } from '../support/errors'
import { describeValue } from '../support/option-checks'
import { type AnyRequest, type Input, readInput } from './input'
import type { Claims } from './input/claims'
import type { NumberedGroup } from './input/numbered-group'
import type { Racks } from './input/racks'
import { areUnequal, weightsProblem } from './input/weights'
import { NumberedPlan } from './output/numbered-plan'
import { type Outcome, reportOn } from './output/report'
import { range } from './range'
import { roundRobin } from './roundrobin'
import { readCoPartitioning, readUnits, unfold } from './sticky/co-partitioning'
import { findUnevenTopics } from './sticky/even-topics'
import { affectsHandOvers, planHandOvers } from './sticky/hand-over'
import { planSticky } from './sticky/sticky'
import { planWeighted } from './sticky/weighted'
import type { Plan, PlanRequest } from './types'
import { runAtOnce, runInSlices, type Work } from './work'

/**
 * Assigns the partitions of `request.topics` to `request.members`, synchronously. If a member reports a partition that
 * it cannot own, the function does not throw: it ignores that entry, and lists it in `report.rejectedClaims`.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST if the strategy is unknown, `evenTopics` is not a
 *   boolean, or `weights` are malformed.
 */
export const plan = (request: PlanRequest): Plan => runAtOnce(planning(request))

/** Like `plan`, but awaits `pause` every few milliseconds, so that a large group does not block the event loop. */
export const planInSlices = (request: PlanRequest, pause: () => Promise<void>): Promise<Plan> =>
  runInSlices(planningWithLists(request), pause)

/** Whether a strategy or protocol name is that of one of the planner's two sticky strategies. */
export const isSticky = (name: string): boolean => name === 'sticky' || name === 'cooperative-sticky'

/**
 * Returns the topics that are uneven in the current assignment: one member owns at least two partitions more of the
 * topic than another. Returns none if subscriptions differ or weights decide, because `evenTopics` does not apply then.
 */
export function unevenTopics(request: PlanRequest): string[] {
  const together = readCoPartitioning(request)
  const { group, claims, weights } = runAtOnce(readUnits(request, together))
  if (!hasOneSubscription(group) || areUnequal(weights)) return []
  return runAtOnce(findUnevenTopics(group, claims.owner)).flatMap(name => together.get(name) ?? name)
}

const hasOneSubscription = ({ classes }: NumberedGroup) => classes.length === 1

function* planningWithLists(request: PlanRequest): Work<Plan> {
  const result = yield* planning(request)
  yield* result.listAssignments()
  return result
}

function planning(request: PlanRequest): Work<NumberedPlan> {
  const { strategy, topics, weights, evenTopics = true } = request
  if (typeof evenTopics !== 'boolean') {
    const message = `evenTopics must be true or false; got ${describeValue(evenTopics)}`
    throw new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', 'evenTopics', message)
  }
  const problem = weights !== undefined && weightsProblem(weights)
  if (problem) throw new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', 'weights', problem)
  switch (strategy) {
    case 'sticky':
    case 'cooperative-sticky':
      return planStickily(request)
    case 'range':
      return planBy(request, group => range(group, topics))
    case 'roundrobin':
      return planBy(request, roundRobin)
    default: {
      const message = `strategy must be one of sticky, cooperative-sticky, range, roundrobin; got ${JSON.stringify(strategy)}`
      throw new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', 'strategy', message)
    }
  }
}

/** A strategy. It returns each partition's new owner, as an index into `group.members`. */
type Assign = (group: NumberedGroup, claims: Claims, racks: Racks | undefined) => Work<Int32Array>

/** Builds a plan and its report, with `assign` as the strategy. */
export function* planBy(request: AnyRequest, assign: Assign): Work<NumberedPlan> {
  const input = yield* readInput(request)
  const outcome = { ...input, owners: yield* assign(input.group, input.claims, input.racks) }
  return new NumberedPlan(yield* reportOn(request.strategy, outcome, false), outcome)
}

function* planStickily(request: PlanRequest): Work<NumberedPlan> {
  const together = readCoPartitioning(request)
  const input = yield* readUnits(request, together)
  const evenTopics = request.evenTopics !== false && hasOneSubscription(input.group)
  let outcome: Outcome =
    request.strategy === 'cooperative-sticky' && input.group.members.some(affectsHandOvers)
      ? yield* planHandOvers(input, evenTopics)
      : yield* planWithoutHandOvers(input, evenTopics)
  if (together.size > 0) outcome = unfold(outcome, yield* readInput(request), together)
  return new NumberedPlan(yield* reportOn(request.strategy, outcome, true), outcome)
}

function* planWithoutHandOvers(input: Input, evenTopics: boolean): Work<Outcome> {
  if (areUnequal(input.weights))
    return { ...input, owners: yield* planWeighted(input, input.weights), isByWeight: true }
  const { owners, evened, limitReached } = yield* planSticky(input, evenTopics)
  return { ...input, owners, evened: () => evened, limitReached }
}
