/** The features that `check` tries, each with what a service would miss without it. */
export const features = {
  'sticky assignment': 'a rebalance moves more partitions than it has to',
  'cooperative rebalance': 'all partitions pause in a rebalance, as in plain kafkajs',
  'hand-over': 'a deploy moves each partition about twice, and onWarmUp cannot prepare it',
  'static membership': 'groupInstanceId does not spare a deploy its rebalances',
  'removal of a crashed member': 'partitions wait for sessionTimeout after a crash, as in plain kafkajs',
  'detection of truncated logs': 'an unclean leader election can hide new records, as in plain kafkajs',
} as const

export type Feature = keyof typeof features

export interface Finding {
  readonly verdict: 'works' | 'fails' | 'untested'
  /** What was observed. */
  readonly seen: string
  /** What a service would miss, if that is more than the feature. */
  readonly missed?: string
  /** The warnings that the consumers have logged meanwhile. */
  readonly warnings?: readonly string[]
}

export const works = (seen: string): Finding => ({ verdict: 'works', seen })
export const fails = (seen: string): Finding => ({ verdict: 'fails', seen })
export const untested = (seen: string): Finding => ({ verdict: 'untested', seen })

/** The size to which the group grows. A smaller one can hide that a broker ends rounds without all members. */
export const fullSize = 4

export const tooFewPartitions = untested(`too few partitions: name a topic with at least ${fullSize}`)
export const twoOwners: Finding = {
  ...fails('two members had the same partition at once'),
  missed: 'records would be handled twice and out of order: do not use this package on this cluster',
}

const featureWidth = Math.max(...Object.keys(features).map(name => name.length))

export function lineOf(
  feature: Feature,
  { verdict, seen, missed = features[feature], warnings = [] }: Finding,
): string {
  const logged = warnings.length > 0 ? `; logged: ${warnings.join(', ')}` : ''
  const result = verdict === 'fails' ? `. As a result, ${missed}` : ''
  return `${feature.padEnd(featureWidth)}  ${verdict.padEnd('untested'.length)}  ${seen}${logged}${result}`
}
