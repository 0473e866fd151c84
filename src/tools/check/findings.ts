import { isHangUp, isMembershipLost, isRebalancing, kindOf } from '../../cluster/failures'
import { maxOf } from '../../support/lists'
import { rootCause } from '../cluster/failure'
import { kafkaErrorsIn } from '../error-names'
import { TimedOut } from './time-limit'

/** The features that `check` tries, each with the consequence for an application if the feature does not work. */
export const features = {
  'sticky assignment': 'a rebalance moves more partitions than it has to',
  'cooperative rebalance': 'all partitions pause in a rebalance, as in stock kafkajs',
  'fencing of transactions': 'a pod that has dropped out of its group can double its output, as in stock kafkajs',
  'hand-over': 'a deploy moves each partition about twice, and onWarmUp cannot prepare it',
  'static membership': 'groupInstanceId does not spare a deploy its rebalances',
  'removal of a crashed member': 'partitions wait for sessionTimeout after a crash, as in stock kafkajs',
  'detection of truncated logs': 'an unclean leader election can hide new records, as in stock kafkajs',
} as const

export type Feature = keyof typeof features

export interface Finding {
  readonly verdict: 'works' | 'fails' | 'untested'
  /** What was observed. */
  readonly seen: string
  /** The consequence of the failure for an application. Replaces the feature's default text in `features`. */
  readonly missed?: string
  /** Whether slow responses alone can cause this failure. */
  readonly mayBeDelay?: boolean
  /** Whether this failure counts even if the broker has stopped answering meanwhile. */
  readonly isConclusive?: boolean
  /** The warnings that the consumers logged while the feature was checked. */
  readonly warnings?: readonly string[]
}

export const works = (seen: string): Finding => ({ verdict: 'works', seen })
export const fails = (seen: string): Finding => ({ verdict: 'fails', seen })
export const untested = (seen: string): Finding => ({ verdict: 'untested', seen })
export const tooLate = (seen: string): Finding => ({ ...fails(seen), mayBeDelay: true })
export const conclusive = (seen: string): Finding => ({ ...fails(seen), isConclusive: true })

/** The failure of a step that has thrown. A timeout is no delay if `seen` says that the broker refuses a member. */
export function failsWith(error: unknown, seen: string): Finding {
  const cause = rootCause(error)
  const isRefusedForGood = cause.type !== undefined && ['fatal', 'denied'].includes(kindOf(cause))
  if (isRefusedForGood || cause.name === 'KafkaJSServerDoesNotSupportApiKey') return conclusive(seen)
  const isTimeout = error instanceof TimedOut || (kindOf(cause) === 'unreachable' && !isHangUp(cause))
  const isRefused = kafkaErrorsIn(seen).some(type => !isRebalancing({ type }) && !isMembershipLost({ type }))
  return isTimeout && !isRefused ? tooLate(seen) : fails(seen)
}

/**
 * The number of members to which the group grows. With fewer, the check can miss a broker that completes a rebalance
 * without waiting for all members.
 */
export const fullSize = 4

export const tooFewPartitions = untested(`too few partitions: name a topic with at least ${fullSize}`)
export const twoOwners: Finding = {
  ...conclusive('two members had the same partition at once'),
  missed: 'records would be handled twice and out of order: do not use this package on this cluster',
}

const featureWidth = maxOf(Object.keys(features).map(name => name.length))

export function lineOf(
  feature: Feature,
  { verdict, seen, missed = features[feature], warnings = [] }: Finding,
): string {
  const logged = warnings.length > 0 ? `; logged: ${warnings.join(', ')}` : ''
  const result = verdict === 'fails' ? `. As a result, ${missed}` : ''
  return `${feature.padEnd(featureWidth)}  ${verdict.padEnd('untested'.length)}  ${seen}${logged}${result}`
}
