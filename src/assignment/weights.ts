// A group is planned with its leader's weights. The leader states them in its own assignment, where DescribeGroups shows
// them, and in those of a few members that measure. In all subscriptions, they would fill the group's record in
// __consumer_offsets once for each member.

import { unusedWeights, weightsProblem } from '../planner/input/weights'
import type { Weights } from '../planner/types'
import { decodeAssignment, isWritable } from '../protocol'
import { list } from '../report/log-lines'
import type { Reporter } from '../report/reporter'

/** The field `weights` of the assignment's extension: undefined without weights, and empty if they do not fit. */
export function statementOf(weights: Weights = {}): string | undefined {
  const text = JSON.stringify(weights)
  if (text === '{}') return undefined
  return isWritable(text) ? text : ''
}

/** Finds the leader's statement among all members' assignments. */
export function statementIn(assignments: readonly (Uint8Array | null | undefined)[]): string | undefined {
  return assignments.map(bytes => decodeAssignment(bytes).extension?.weights).find(text => text !== undefined)
}

/** The weights that a group was planned with. They are 'unknown' if they did not fit, or are malformed. Never throws. */
export function statedWeights(assignments: Parameters<typeof statementIn>[0]): Weights | 'unknown' | undefined {
  const text = statementIn(assignments)
  return text === undefined ? undefined : parseWeights(text)
}

export function parseWeights(text: string): Weights | 'unknown' {
  try {
    const weights: Weights = JSON.parse(text)
    return weightsProblem(weights) ? 'unknown' : weights
  } catch {
    return 'unknown'
  }
}

/**
 * Only the leader can tell, because other members may subscribe to topics that this one does not.
 *
 * @param subscribed the partitions of each subscribed topic, or null if they are unknown
 */
export function warnOfUnusedWeights(
  reporter: Pick<Reporter, 'warnOnce'>,
  subscribed: ReadonlyMap<string, { readonly length: number } | null>,
  weights: Weights = {},
): void {
  const unused = unusedWeights(new Map([...subscribed].map(([topic, all]) => [topic, all?.length ?? 0])), weights)
  const [topics, partitions] = [list(unused.topics), list(unused.partitions)]
  const problems = [
    topics && `topics that no member subscribes to (${topics}); check their spelling`,
    partitions && `partitions that do not exist (${partitions}); a topic's numbers begin at 0`,
  ].filter(Boolean)
  const fields = { ...(topics && { topics }), ...(partitions && { partitions }) }
  if (problems.length > 0)
    reporter.warnOnce('weights-unused', fields, `The option weights names ${problems.join('. It also names ')}`)
}
