import { customAssignerAdvice, factories } from '../assignment/subscription'
import type { Assigner } from '../kafkajs/assigner-types'
import type { Runner } from '../kafkajs/internals'
import type { Unfit } from '../loop/own-loop'
import { type AssignorOptions, ownLoopOptions, partitionCallbacks } from '../options'
import type { Strategy } from '../planner/types'
import { stockName } from '../protocol'
import type { Reporter } from '../report/reporter'
import { invalidOption, parseSwitch } from '../support/option-checks'
import { environment } from '../support/permissions'

/** If this environment variable is 1, every assignor is a plain assigner. */
export const keepKafkaJSLoopVariable = 'KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP'

/** Why kafkajs runs its own consume loop. The last two may show only in `consumer.run()`. */
export type Fallback =
  | { readonly reason: 'option' }
  | { readonly reason: 'environment' }
  | { readonly reason: 'custom-assigner'; readonly assigner: string }
  | Unfit

/** The default of the option `keepKafkaJSLoop`. Only cooperative rebalances need this package's consume loop. */
export const isPlainByDefault = (strategy: Strategy): boolean => strategy !== 'cooperative-sticky'

/**
 * Throws a `StickyAssignorError` if the service has a partition callback. kafkajs' loop would not wait for it, and could
 * skip records.
 *
 * @param plainByDefault the first assignor's strategy, if that keeps kafkajs' loop only by default
 */
export function refuseCallbacks(fallback: Fallback, plainByDefault: Strategy | null, options: AssignorOptions): void {
  const callback = partitionCallbacks.find(name => options[name] !== undefined)
  if (!callback) return
  throw invalidOption(
    callback,
    `partitionAssigners: ${callback} needs this package's consume loop, but ${causeAndRemedy(fallback, plainByDefault)}. Do not delete a callback that flushes or seeks; for one that only logs, use onRebalance`,
  )
}

function causeAndRemedy(fallback: Fallback, plainByDefault: Strategy | null): string {
  switch (fallback.reason) {
    case 'option':
      return plainByDefault
        ? `${factories[plainByDefault]} keeps kafkajs' loop. List only cooperativeStickyAssignor(), or give the first assignor keepKafkaJSLoop: false`
        : "keepKafkaJSLoop: true keeps kafkajs' loop. Set it to false"
    case 'environment':
      return `${keepKafkaJSLoopVariable} keeps kafkajs' loop. Unset the variable, or roll back by docs/migrating.md#rolling-back in this package's repository`
    case 'custom-assigner':
      return `the custom assigner ${fallback.assigner} needs kafkajs' loop. Stop all pods, and start them without that assigner`
    case 'internals':
      return `kafkajs internals are missing (${fallback.missing}). ${internalsAdvice}`
  }
}

const internalsAdvice =
  'Use kafkajs 2.2, bundle it together with this package or bundle neither, and do not mangle property names'

/**
 * Throws a `StickyAssignorError` if an assignor with this `strategy` and these `options` needs the package's consume
 * loop. `first` is the consumer's first assignor, which has chosen kafkajs' loop only by default.
 */
export function refuseOwnLoop(first: Strategy, strategy: Strategy, options: AssignorOptions): void {
  const refusal = (field: string, cause: string, advice: string) =>
    invalidOption(
      field,
      `partitionAssigners: ${cause} needs this package's consume loop, but ${factories[first]}, the first assignor, keeps kafkajs' loop by default. ${advice}`,
    )
  const checklist = "docs/migrating.md#adding-cooperativestickyassignor in this package's repository"
  const chooseLoop = (effect: string) =>
    `the first assignor keepKafkaJSLoop: false to replace kafkajs' loop (see ${checklist}), or keepKafkaJSLoop: true to keep that loop. With true, ${effect}`
  const isSet = (name: keyof AssignorOptions) => options[name] !== undefined

  const option = ownLoopOptions.find(isSet)
  if (option)
    throw refusal(
      option,
      `option "${option}"`,
      `Remove the option, or give ${chooseLoop('the option has no effect')}. For hand-overs and warm-ups, list only cooperativeStickyAssignor() instead`,
    )
  if (!isPlainByDefault(strategy))
    throw refusal(
      'keepKafkaJSLoop',
      factories[strategy]!,
      `Give ${chooseLoop('both assignors only compute assignments')}`,
    )
  if (options.keepKafkaJSLoop === false)
    throw refusal(
      'keepKafkaJSLoop',
      `keepKafkaJSLoop: false on ${factories[strategy]}`,
      `Remove the option, or give ${chooseLoop('the later value has no effect')}`,
    )
}

/**
 * The fallback that the option `keepKafkaJSLoop` or the environment variable asks for, if any. An unknown value of the
 * variable only causes a warning, because a typing error in an emergency must not end the consumer.
 */
export function requestedFallback(
  { keepKafkaJSLoop }: AssignorOptions,
  reporter: Pick<Reporter, 'warn'>,
): Fallback | undefined {
  if (keepKafkaJSLoop) return { reason: 'option' }
  const isOn = parseSwitch(environment(keepKafkaJSLoopVariable))
  if (isOn === null)
    reporter.warn(
      'variable-ignored',
      { variable: keepKafkaJSLoopVariable },
      `${keepKafkaJSLoopVariable} has an unknown value, and is ignored. Set it to 1 to let kafkajs run its own consume loop, or to 0`,
    )
  return isOn ? { reason: 'environment' } : undefined
}

/**
 * The fallback for a listed assigner that is neither kafkajs' nor one of `ours`. The coordinator might choose it, and only
 * kafkajs can call it. A copy of one of `ours` is custom too, if it has a method of the service's own.
 */
export function fallbackForCustom({ consumerGroup }: Runner, ours: readonly Assigner[]): Fallback | undefined {
  const custom = consumerGroup?.assigners?.find(
    ({ name, assign, protocol }) =>
      name !== stockName &&
      !ours.some(each => each.name === name && each.assign === assign && each.protocol === protocol),
  )
  if (!custom) return undefined
  const isChanged = ours.some(({ name }) => name === custom.name)
  return {
    reason: 'custom-assigner',
    assigner: `${custom.name}${isChanged ? ' with another assign() or protocol()' : ''}`,
  }
}

/** Calls `useInternals`. If that throws, returns the fallback for missing kafkajs internals. */
export function fallbackUnless(useInternals: () => void): Fallback | undefined {
  try {
    return void useInternals()
  } catch (error) {
    return { reason: 'internals', missing: (error as Error).message }
  }
}

/** Warns once of a fallback, unless its reason is the option `keepKafkaJSLoop`, or the default of that option. */
export function warnOfFallback(fallback: Fallback, reporter: Pick<Reporter, 'warnOnce'>): void {
  if (fallback.reason === 'option') return
  reporter.warnOnce(
    'fallback-to-kafkajs',
    fallback,
    `kafkajs runs its own consume loop: all partitions pause in a rebalance, there are no hand-overs, transactions are not fenced, and groupInstanceId has no effect. ${explain(fallback)}`,
  )
}

/** Warns once of options that kafkajs' loop ignores. They are no error, because a rollback leaves them set. */
export function warnOfIgnoredOptions(options: AssignorOptions, reporter: Pick<Reporter, 'warnOnce'>): void {
  const measured = options.weights === 'measured' ? ['weights'] : []
  const ignored = [...ownLoopOptions.filter(name => options[name] !== undefined), ...measured].join(', ')
  if (!ignored) return
  reporter.warnOnce(
    'options-ignored',
    { options: ignored },
    `kafkajs runs its own consume loop, so these options have no effect: ${ignored}`,
  )
}

function explain(fallback: Exclude<Fallback, { reason: 'option' }>): string {
  switch (fallback.reason) {
    case 'environment':
      return `${keepKafkaJSLoopVariable} is set`
    case 'custom-assigner':
      return `partitionAssigners lists the custom assigner ${fallback.assigner}. ${customAssignerAdvice}`
    case 'internals':
      return `Missing kafkajs internals: ${fallback.missing}. ${internalsAdvice}`
  }
}
