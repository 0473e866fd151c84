import { legalName } from '../cluster/codes'
import { weightsProblem } from '../planner/input/weights'
import type { StormLimits } from '../report/storm-watch'
import { firstDuplicate } from '../support/lists'
import {
  type Check,
  describeValue,
  hasMethods,
  invalidOption,
  milliseconds,
  validateAgainst,
} from '../support/option-checks'
import type { AssignorOptions } from '.'

const isLegalName = (value: unknown) => typeof value === 'string' && legalName.test(value)
const isLogger = (value: unknown) => hasMethods(value, 'info', 'warn', 'error')

const topicLists: Check = value => {
  const isList = (list: unknown) => Array.isArray(list) && list.length > 1 && list.every(isLegalName)
  if (!Array.isArray(value) || !value.every(isList))
    return "lists of two or more topic names, such as [['orders', 'payments']]"
  const twice = firstDuplicate(value.flat())
  return !twice || `lists that name each topic once, but ${twice} is named twice`
}

const aFunction: Check = value => typeof value === 'function' || 'a function'
const aBoolean: Check = value => typeof value === 'boolean' || 'true or false'

const instanceId: Check = value =>
  isLegalName(value) || 'a name of up to 249 letters, digits, dots, underscores and hyphens'

const checks: { readonly [Name in keyof AssignorOptions]-?: Check } = {
  logger: value =>
    isLogger(value) ||
    'pino, winston, kafka.logger(), or an object with info, warn and error, each (fields, message) => void',
  onRebalance: aFunction,
  onPartitionsRevoked: aFunction,
  onPartitionsAssigned: aFunction,
  onPartitionsLost: aFunction,
  rackId: value => (typeof value === 'string' && value !== '') || 'a non-empty string',
  metrics: value =>
    hasMethods(value, 'rebalanced', 'ended', 'callbackFailed', 'stormed') ||
    'the result of prometheusMetrics(), or an object with the methods rebalanced, ended, callbackFailed and stormed',
  stormWatch: value =>
    value === false || isStormLimits(value) || 'false, or an object of positive numbers: rebalances, moves, windowMs',
  heartbeatIntervalMs: milliseconds(20),
  maxPollIntervalMs: milliseconds(1),
  drainTimeoutMs: milliseconds(0),
  serviceKeepsUncommittedRecords: aBoolean,
  groupInstanceId: value => typeof value === 'function' || instanceId(value),
  onStop: value => value === 'default' || value === 'leave' || value === 'remain' || "'default', 'leave' or 'remain'",
  stateDirectory: value =>
    value === false || (typeof value === 'string' && value !== '') || 'the path of a directory, or false',
  onWarmUp: aFunction,
  takeOverTimeoutMs: milliseconds(0),
  version: value =>
    (typeof value === 'string' && value !== '' && value.length <= 255) || 'a string of 1 to 255 characters',
  coPartitioned: topicLists,
  evenTopics: aBoolean,
  // `validateOptions` checks them, so that its message can name the wrong one among thousands.
  weights: () => true,
  keepKafkaJSLoop: aBoolean,
}

/** Returns a copy of an assignor's options. Throws a `StickyAssignorError` if an option is unknown or invalid. */
export function validateOptions(factory: string, options: unknown): AssignorOptions {
  if (isLogger(options))
    throw invalidOption('logger', `${factory}: got a logger in place of options; write ${factory}({ logger })`)
  const valid: AssignorOptions = options === undefined ? {} : validateAgainst(factory, options, checks)
  if (valid.weights === undefined || valid.weights === 'measured') return valid
  const problem = weightsProblem(valid.weights)
  if (problem)
    throw invalidOption(
      'weights',
      `${factory}: ${problem}${typeof valid.weights === 'string' ? "; the only word is 'measured', for cooperativeStickyAssignor" : ''}`,
    )
  return { ...valid, weights: JSON.parse(JSON.stringify(valid.weights)) }
}

/** Resolves `groupInstanceId` when a consumer starts. Throws if the user's function returns an invalid id. */
export function instanceIdOf({ groupInstanceId }: AssignorOptions): string | null {
  if (typeof groupInstanceId !== 'function') return groupInstanceId ?? null
  const id = groupInstanceId()
  const expected = instanceId(id)
  if (expected === true) return id!
  const message = `groupInstanceId: the function must return ${expected}, got ${describeValue(id)}`
  throw invalidOption('groupInstanceId', message)
}

/** Merges the options of two assigners of one consumer. `first` wins where both set an option. */
export function mergeOptions(first: AssignorOptions, second: AssignorOptions): AssignorOptions {
  if (second.keepKafkaJSLoop && !first.keepKafkaJSLoop)
    throw invalidOption(
      'keepKafkaJSLoop',
      'partitionAssigners: option "keepKafkaJSLoop" must be set on the first of the assignors',
    )
  const set = Object.entries(first).filter(([, value]) => value !== undefined)
  return { ...second, ...Object.fromEntries(set) }
}

function isStormLimits(value: unknown): value is StormLimits {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  const positive = (limit: unknown) => limit === undefined || (typeof limit === 'number' && limit > 0)
  return Object.entries(value).every(
    ([name, limit]) => ['rebalances', 'moves', 'windowMs'].includes(name) && positive(limit),
  )
}
