import { StickyAssignorError } from '../errors'
import { type Claims, readClaims } from './claims'
import { makeGrid } from './grid'
import { type Group, readGroup } from './group'
import { NumberedPlan } from './numbered-plan'
import { type Racks, readRacks } from './racks'
import { range } from './range'
import { reportOn } from './report'
import { roundRobin } from './roundrobin'
import { planSticky } from './sticky'
import type { Plan, PlanRequest } from './types'
import { runAtOnce, runInSlices, type Work } from './work'

/**
 * Assigns the partitions of `request.topics` to `request.members`, synchronously. An invalid claim does not cause an
 * exception: it is ignored, and listed in the plan's `report.rejectedClaims`.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST if the strategy is unknown.
 */
export const plan = (request: PlanRequest): Plan => runAtOnce(planning(request))

/**
 * Replaces the sticky strategy for one plan; the leader uses this during `rebalanceDelayMs`. Returns each partition's owner as an
 * index into `group.members` (-1 for no owner). If it returns undefined, the sticky strategy runs after all.
 */
type PlanOverride = (group: Group, claims: Claims) => Int32Array | undefined

/** Like `plan`, but awaits `pause` every few milliseconds, so that a large group does not block the event loop. */
export const planInSlices = (
  request: PlanRequest,
  pause: () => Promise<void>,
  override?: PlanOverride,
): Promise<Plan> => runInSlices(planningWithLists(request, override), pause)

function* planningWithLists(request: PlanRequest, override?: PlanOverride): Work<Plan> {
  const result = yield* planning(request, override)
  yield* result.listAssignments()
  return result
}

function planning(request: PlanRequest, override?: PlanOverride): Work<NumberedPlan> {
  const { strategy, topics } = request
  function* sticky(group: Group, claims: Claims, racks: Racks | undefined): Work<Int32Array> {
    return override?.(group, claims) ?? (yield* planSticky(makeGrid(group, racks), claims))
  }
  switch (strategy) {
    case 'sticky':
    case 'cooperative-sticky':
      return planBy(request, sticky, true)
    case 'range':
      return planBy(request, group => range(group, topics), false)
    case 'roundrobin':
      return planBy(request, roundRobin, false)
    default: {
      const message = `strategy must be one of sticky, cooperative-sticky, range, roundrobin; got ${JSON.stringify(strategy)}`
      throw new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', 'strategy', message)
    }
  }
}

/**
 * Builds a plan and its report, with `assign` as the strategy.
 * @param assign returns each partition's new owner, as an index into `group.members` (-1 for no owner)
 * @param isOptimal true if `assign` guarantees the fewest moves and the most even spread of topics. The report then gives the
 * plan's own moves as `minimumMoves`, instead of estimating that number.
 */
export function* planBy(
  request: Omit<PlanRequest, 'strategy'> & { readonly strategy: string },
  assign: (group: Group, claims: Claims, racks: Racks | undefined) => Work<Int32Array>,
  isOptimal: boolean,
): Work<NumberedPlan> {
  const group = readGroup(request)
  yield
  const claims = yield* readClaims(group, request.topics, request.strategy === 'cooperative-sticky')
  const racks = yield* readRacks(group, request.topics)
  const owners = yield* assign(group, claims, racks)
  const report = yield* reportOn(request.strategy, group, claims, racks, owners, isOptimal)
  return new NumberedPlan(report, group, claims, racks, owners)
}
