import { StickyAssignorError } from '../errors'
import { describeValue } from '../option-checks'
import { type Claims, readClaims } from './claims'
import { fold, readCoPartitioning, unfold } from './co-partitioning'
import { findUnevenTopics } from './even-topics'
import { affectsHandOvers, planHandOvers } from './hand-over'
import { type NumberedGroup, numberGroup } from './numbered-group'
import { NumberedPlan } from './numbered-plan'
import { type Racks, readRacks } from './racks'
import { range } from './range'
import { type Input, type Outcome, reportOn } from './report'
import { roundRobin } from './roundrobin'
import { planSticky } from './sticky'
import type { Plan, PlanRequest } from './types'
import { runAtOnce, runInSlices, type Work } from './work'

/**
 * Assigns the partitions of `request.topics` to `request.members`, synchronously. An invalid claim does not cause an
 * exception: it is ignored, and listed in the plan's `report.rejectedClaims`.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST if the strategy is unknown, or `evenTopics` is not
 * a boolean.
 */
export const plan = (request: PlanRequest): Plan => runAtOnce(planning(request))

/** Like `plan`, but awaits `pause` every few milliseconds, so that a large group does not block the event loop. */
export const planInSlices = (request: PlanRequest, pause: () => Promise<void>): Promise<Plan> =>
  runInSlices(planningWithLists(request), pause)

/** Returns the topics that the members' claims share out less evenly than `PlanRequest.evenTopics` demands. */
export function unevenTopics(request: PlanRequest): string[] {
  const together = readCoPartitioning(request)
  const { group, claims } = runAtOnce(read(fold(request, together)))
  if (!hasOneSubscription(group)) return []
  return runAtOnce(findUnevenTopics(group, claims.owner)).flatMap(name => together.get(name) ?? name)
}

const hasOneSubscription = ({ classes }: NumberedGroup) => classes.length === 1

function* planningWithLists(request: PlanRequest): Work<Plan> {
  const result = yield* planning(request)
  yield* result.listAssignments()
  return result
}

function planning(request: PlanRequest): Work<NumberedPlan> {
  const { strategy, topics, evenTopics = true } = request
  if (typeof evenTopics !== 'boolean') {
    const message = `evenTopics must be true or false; got ${describeValue(evenTopics)}`
    throw new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', 'evenTopics', message)
  }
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

type AnyRequest = Omit<PlanRequest, 'strategy'> & { readonly strategy: string }
/** A strategy. It returns each partition's new owner, as an index into `group.members`. */
type Assign = (group: NumberedGroup, claims: Claims, racks: Racks | undefined) => Work<Int32Array>

/** Builds a plan and its report, with `assign` as the strategy. */
export function* planBy(request: AnyRequest, assign: Assign): Work<NumberedPlan> {
  const input = yield* read(request)
  const outcome = { ...input, owners: yield* assign(input.group, input.claims, input.racks) }
  return new NumberedPlan(yield* reportOn(request.strategy, outcome, false), outcome)
}

function* planStickily(request: PlanRequest): Work<NumberedPlan> {
  const together = readCoPartitioning(request)
  const input = yield* read(together.size > 0 ? fold(request, together) : request)
  const evenTopics = request.evenTopics !== false && hasOneSubscription(input.group)
  let outcome: Outcome =
    request.strategy === 'cooperative-sticky' && input.group.members.some(affectsHandOvers)
      ? yield* planHandOvers(input, evenTopics)
      : yield* planWithoutHandOvers(input, evenTopics)
  if (together.size > 0) outcome = unfold(outcome, yield* read(request), together)
  return new NumberedPlan(yield* reportOn(request.strategy, outcome, true), outcome)
}

function* planWithoutHandOvers(input: Input, evenTopics: boolean): Work<Outcome> {
  const { owners, evened } = yield* planSticky(input, evenTopics)
  return { group: input.group, claims: input.claims, racks: input.racks, owners, evened: () => evened }
}

function* read(request: AnyRequest): Work<Input> {
  const group = numberGroup(request)
  yield
  const claims = yield* readClaims(group, request.topics, request.strategy === 'cooperative-sticky')
  return { group, claims, racks: yield* readRacks(group, request.topics) }
}
