import { customAssignerAdvice, factories } from '../assignment/subscription'
import type { GroupProtocol } from '../cluster/requests'
import { type AssignorOptions, ownLoopOptions, partitionCallbacks } from '../options'
import type { Strategy } from '../planner/types'
import { stockName } from '../protocol'
import type { Reporter } from '../report/reporter'
import { invalidOption, parseSwitch } from '../support/option-checks'
import { environment } from '../support/permissions'

/**
 * If this environment variable is 1, kafkajs runs its own consume loop. This package still computes the assignments,
 * and keeps kafkajs from joining again when a partition changes its broker.
 */
const keepKafkaJSLoopVariable = 'KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP'

/**
 * Why kafkajs runs its own consume loop. `custom-assigner` and `internals` may be detected only in `consumer.run()`.
 */
export type Fallback =
  | { readonly reason: 'option' }
  | { readonly reason: 'environment' }
  | { readonly reason: 'custom-assigner'; readonly assigner: string }
  | { readonly reason: 'internals'; readonly missing: string }

/** The default of the option `keepKafkaJSLoop`. Only cooperative rebalances need this package's consume loop. */
export const isPlainByDefault = (strategy: Strategy): boolean => strategy !== 'cooperative-sticky'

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
  const checklist = "docs/migrating.md#checklist in this package's repository"
  const chooseLoop = (effect: string) =>
    `the first assignor keepKafkaJSLoop: false to replace kafkajs' loop (see ${checklist}), or keepKafkaJSLoop: true to keep that loop. With true, ${effect}, and partition callbacks can lose records`
  const isSet = (name: keyof AssignorOptions) => options[name] !== undefined

  // The callbacks come first, because the advice for the other options would make a service with callbacks lose records.
  const callback = partitionCallbacks.find(isSet)
  if (callback)
    throw refusal(
      callback,
      `option "${callback}"`,
      `List only cooperativeStickyAssignor(), or give the first assignor keepKafkaJSLoop: false, and follow ${checklist}. If the callback only observes, as for a log, use onRebalance instead. Do not delete a callback that seeks or flushes. With keepKafkaJSLoop: true, or beside a custom assigner, kafkajs' loop calls the callback, but can lose records`,
    )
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
    `kafkajs runs its own consume loop: all partitions pause in a rebalance, there are no hand-overs, and groupInstanceId has no effect. ${explain(fallback)}`,
  )
}

/** Warns once of options that kafkajs' loop ignores. They are no error, because a rollback leaves them set. */
export function warnOfIgnoredOptions(options: AssignorOptions, reporter: Pick<Reporter, 'warnOnce'>): void {
  const ignored = ownLoopOptions.filter(name => options[name] !== undefined).join(', ')
  if (!ignored) return
  reporter.warnOnce(
    'options-ignored',
    { options: ignored },
    `kafkajs runs its own consume loop, so these options have no effect: ${ignored}`,
  )
}

/**
 * Warns once if the consumer prefers another assigner to this package's `strategies`. The list is not reordered,
 * because in Kafka its order is the user's preference.
 */
export function warnUnlessFirst(
  [first]: readonly GroupProtocol[],
  strategies: readonly string[],
  reporter: Pick<Reporter, 'warnOnce'>,
): void {
  if (!first || strategies.includes(first.name)) return
  const isCustom = first.name !== stockName
  const effect = isCustom ? 'assigns no partitions' : 'counts no moves'
  const advice = isCustom ? `. ${customAssignerAdvice}` : ''
  reporter.warnOnce(
    'assignor-not-first',
    { assigner: first.name },
    `partitionAssigners prefers ${first.name}, and this package ${effect} while the group uses that assigner. List this package's assignor first${advice}`,
  )
}

/** Says what to do after INCONSISTENT_GROUP_PROTOCOL, with which kafkajs' loop crashes for good. */
export function logRefusedProtocols(protocols: readonly GroupProtocol[], reporter: Pick<Reporter, 'error'>): void {
  const memberProtocols = protocols.map(({ name }) => name).join(', ')
  reporter.error(
    'protocol-refused',
    { memberProtocols },
    `This member offers ${memberProtocols}, and the group uses another protocol: add the other members' assigner to partitionAssigners, after this package's assignor. If you add cooperativeStickyAssignor() after a plain assigner, also give the plain assigner keepKafkaJSLoop: true. ${customAssignerAdvice}. In a NestJS ClientKafka, remove partitionAssigners instead`,
  )
}

function explain(fallback: Exclude<Fallback, { reason: 'option' }>): string {
  switch (fallback.reason) {
    case 'environment':
      return `${keepKafkaJSLoopVariable} is set`
    case 'custom-assigner':
      return `partitionAssigners lists the custom assigner ${fallback.assigner}. ${customAssignerAdvice}`
    case 'internals':
      return `Missing kafkajs internals: ${fallback.missing}. Use kafkajs 2.2, bundle it together with this package or bundle neither, and do not mangle property names`
  }
}
