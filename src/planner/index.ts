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
 * Assigns the partitions of `request.topics` to `request.members`, synchronously. Invalid claims never throw: they are
 * listed in `report.rejectedClaims`.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST if the strategy is unknown.
 */
export const plan = (request: PlanRequest): Plan => runAtOnce(planning(request))

/** Overrides a strategy: returns the member (or `nobody`) for each partition, or undefined to let the strategy plan. */
type PlanOverride = (group: Group, claims: Claims) => Int32Array | undefined

/**
 * Like `plan`, but awaits `pause` every few milliseconds so that the event loop is not blocked. Sticky strategies try
 * `override` first.
 */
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
 * Reads the request, runs a strategy's `assign`, and builds the plan with its report.
 *
 * @param assign returns the member index, or `nobody`, for each partition index
 * @param isOptimal whether `assign` is known to be optimal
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
