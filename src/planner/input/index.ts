import type { PlanRequest } from '../types'
import type { Work } from '../work'
import { type Claims, readClaims } from './claims'
import { type NumberedGroup, numberGroup } from './numbered-group'
import { type Racks, readRacks } from './racks'
import { readWeights } from './weights'

/** A validated request, in which members, topics and partitions are identified by array indexes instead of names. */
export interface Input<Claimed = Claims> {
  readonly group: NumberedGroup
  readonly claims: Claimed
  readonly racks: Racks | undefined
  /** Each partition's weight, if the request has `weights`. */
  readonly weights?: Float64Array | undefined
}

export type AnyRequest = Omit<PlanRequest, 'strategy'> & { readonly strategy: string }

export function* readInput(request: AnyRequest): Work<Input> {
  const group = numberGroup(request)
  yield
  const claims = yield* readClaims(group, request.topics, request.strategy === 'cooperative-sticky')
  const racks = yield* readRacks(group, request.topics)
  return { group, claims, racks, weights: yield* readWeights(group, request.weights) }
}
