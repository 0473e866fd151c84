import { describeValue } from '../../support/option-checks'
import type { Weights } from '../types'
import { forEach, type Work } from '../work'
import type { NumberedGroup } from './numbered-group'

/** Higher weights count as this one, so that no sum is infinite. */
const maxWeight = 1e300

const isWeight = (value: unknown) => typeof value === 'number' && value > 0 && Number.isFinite(value)
/** Refuses a Map or an array, whose entries would otherwise be ignored or misread. */
const isRecord = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]'
const partitionKey = /^(?:0|[1-9]\d{0,8}|default)$/

/** Says what is wrong with the first malformed part of `weights`, and what would be right. Null if nothing is. */
export function weightsProblem(weights: unknown): string | null {
  const problem = (field: string, expected: string, value: unknown) =>
    `${field} must be ${expected}, got ${value instanceof Map ? 'a Map' : describeValue(value)}`
  if (!isRecord(weights))
    return problem('weights', 'an object of topics, such as { orders: { 0: 10, default: 2 }, audit: 0.2 }', weights)
  for (const [topic, each] of Object.entries(weights)) {
    if (isWeight(each)) continue
    const field = `weights[${JSON.stringify(topic)}]`
    if (!isRecord(each))
      return problem(
        field,
        'a positive, finite number, or an object of partitions, such as { 0: 10, default: 2 }',
        each,
      )
    // An object lists its numeric keys first, so a wrong key is among the last two, beside `default`.
    const keys = Object.keys(each)
    const key = keys.slice(-2).find(key => !partitionKey.test(key))
    if (key !== undefined) return problem(`each key of ${field}`, 'a partition number or "default"', key)
    const wrong = keys[Object.values(each).findIndex(value => !isWeight(value))]
    if (wrong !== undefined) return problem(`${field}[${wrong}]`, 'a positive, finite number', each[wrong])
  }
  return null
}

const statedFor = (weights: Weights | undefined, topic: string) =>
  weights && Object.hasOwn(weights, topic) ? weights[topic]! : 1
const weightIn = (stated: Weights[string], id: number) =>
  Math.min(typeof stated === 'number' ? stated : (stated[id] ?? stated.default ?? 1), maxWeight)

export const weightOf = (weights: Weights | undefined, topic: string, id: number): number =>
  weightIn(statedFor(weights, topic), id)

/** What `weights` names in vain. `sizes` has the subscribed topics, with 0 partitions for one that does not exist. */
export function unusedWeights(sizes: ReadonlyMap<string, number>, weights: Weights = {}) {
  const partitions = Object.entries(weights).flatMap(([topic, stated]) =>
    Object.keys(stated).flatMap(id => (Number(id) >= (sizes.get(topic) || Infinity) ? `${topic}-${id}` : [])),
  )
  return { topics: Object.keys(weights).filter(topic => !sizes.has(topic)), partitions }
}

/** Returns each partition's weight, or undefined if `weights` names no topic. */
export function* readWeights({ topics, start }: NumberedGroup, weights: Weights = {}): Work<Float64Array | undefined> {
  if (Object.keys(weights).length === 0) return undefined
  const all = new Float64Array(start.at(-1)!)
  yield* forEach(topics, (topic, t) => {
    const stated = statedFor(weights, topic)
    for (let p = start[t]!; p < start[t + 1]!; p++) all[p] = weightIn(stated, p - start[t]!)
  })
  return all
}

/** Equal weights say nothing that counting does not, so the exact planner serves them. */
export const areUnequal = (weights: Float64Array | undefined): weights is Float64Array =>
  weights?.some(weight => weight !== weights[0]) === true

/** Adds up each member's weights. `memberOf` has a member index for each partition, or a negative number for none. */
export function loadByMember({ members }: NumberedGroup, weights: Float64Array, memberOf: Int32Array): Float64Array {
  const loads = new Float64Array(members.length)
  for (let p = 0; p < memberOf.length; p++) if (memberOf[p]! >= 0) loads[memberOf[p]!]! += weights[p]!
  return loads
}
