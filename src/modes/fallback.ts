import { parseSwitch } from '../option-checks'
import { type AssignorOptions, ownLoopOptions } from '../options'
import { environment } from '../permissions'
import type { Reporter } from '../report/reporter'

/** If this environment variable is 1, kafkajs runs its own consume loop, and this package only computes assignments. */
const plansOnlyVariable = 'KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY'

/**
 * Why kafkajs runs its own consume loop. `custom-assigner` and `internals` may be detected only in `consumer.run()`.
 */
export type Fallback =
  | { readonly reason: 'option' }
  | { readonly reason: 'environment' }
  | { readonly reason: 'custom-assigner'; readonly assigner: string }
  | { readonly reason: 'internals'; readonly missing: string }

/**
 * The fallback that the option `plansOnly` or the environment variable asks for, if any. An unknown value of the
 * variable only causes a warning, because a typing error in an emergency must not end the consumer.
 */
export function requestedFallback(
  { plansOnly }: AssignorOptions,
  reporter: Pick<Reporter, 'warn'>,
): Fallback | undefined {
  if (plansOnly) return { reason: 'option' }
  const isOn = parseSwitch(environment(plansOnlyVariable))
  if (isOn === null)
    reporter.warn(
      'variable-ignored',
      { variable: plansOnlyVariable },
      `${plansOnlyVariable} has an unknown value, and is ignored. Set it to 1 to let kafkajs run its own consume loop, or to 0`,
    )
  return isOn ? { reason: 'environment' } : undefined
}

/** Calls `useInternals`. If that throws, returns the fallback for missing kafkajs internals. */
export function fallbackUnless(useInternals: () => void): Fallback | undefined {
  try {
    return void useInternals()
  } catch (error) {
    return { reason: 'internals', missing: (error as Error).message }
  }
}

/** Warns once of a fallback, unless its reason is the option `plansOnly`. */
export function warnOfFallback(fallback: Fallback, reporter: Pick<Reporter, 'warnOnce'>): void {
  if (fallback.reason === 'option') return
  reporter.warnOnce(
    'fallback-to-kafkajs',
    fallback,
    `kafkajs runs its own consume loop, and this package only computes assignments: all partitions pause in a rebalance, there are no hand-overs, and groupInstanceId has no effect. ${explain(fallback)}`,
  )
}

/** Warns once of options that kafkajs' loop ignores. They are no error, because a rollback leaves them set. */
export function warnOfIgnoredOptions(options: AssignorOptions, reporter: Pick<Reporter, 'warnOnce'>): void {
  const ignored = ownLoopOptions.filter(name => options[name] !== undefined).join(', ')
  if (!ignored) return
  reporter.warnOnce(
    'options-ignored',
    { options: ignored },
    `kafkajs runs its own consume loop (plansOnly), so these options have no effect: ${ignored}`,
  )
}

function explain(fallback: Exclude<Fallback, { reason: 'option' }>): string {
  switch (fallback.reason) {
    case 'environment':
      return `${plansOnlyVariable} is set`
    case 'custom-assigner':
      return `partitionAssigners lists the custom assigner ${fallback.assigner}. Remove it, or set plansOnly to silence this warning`
    case 'internals':
      return `Missing kafkajs internals: ${fallback.missing}. Use kafkajs 2.2, bundle it together with this package or bundle neither, and do not mangle property names`
  }
}
