import { now } from '../timing'

/**
 * The one rule for failed requests (docs/operations.md, "When requests fail"):
 *
 * | kind          | retried         | on               |
 * |---------------|-----------------|------------------|
 * | `retriable`   | without a limit | the same socket  |
 * | `unreachable` | without a limit | a new socket     |
 * | `denied`      | for `deniedMs`  | a new socket     |
 * | `fatal`       | never           |                  |
 *
 * The error of one partition in a response follows the same rule, and concerns that partition only.
 */
export type FailureKind = 'retriable' | 'unreachable' | 'denied' | 'fatal'

/** Credentials, certificates and permissions are refused for moments while brokers restart or secrets rotate. */
const deniedMs = 10_000
const minDenials = 4
const minBackoffMs = 50
const maxBackoffMs = 1000

/**
 * Matched against an error's name, type and code; the first row that matches wins. Errors are not matched by class,
 * because `instanceof` fails with a second copy of kafkajs.
 */
const rules: readonly (readonly [RegExp, FailureKind])[] = [
  [
    /_AUTHORIZATION_FAILED|SASL_AUTHENTICATION_FAILED|UNSUPPORTED_SASL_MECHANISM|KafkaJSSASLAuthenticationError/,
    'denied',
  ],
  // Node's codes for certificates that either side refuses.
  [/CERT|UNABLE_TO_VERIFY|ERR_SSL_\w*ALERT_(UNKNOWN_CA|HANDSHAKE_FAILURE|ACCESS_DENIED)/, 'denied'],
  [/KafkaJS(Connection|RequestTimeout|LockTimeout)|ILLEGAL_SASL_STATE/, 'unreachable'],
  // UNKNOWN: the coordinator could not write the group to its log.
  [/\b(UNKNOWN|REPLICA_NOT_AVAILABLE|BROKER_NOT_AVAILABLE|OFFSET_OUT_OF_RANGE)\b/, 'retriable'],
  // These errors pass after a rebalance, which `Member` starts.
  [/REBALANCE_IN_PROGRESS|ILLEGAL_GENERATION|UNKNOWN_MEMBER_ID|INCONSISTENT_GROUP_PROTOCOL/, 'retriable'],
]

/** kafkajs reports any failure during SASL as a refusal. Only the message shows that the connection has failed. */
const interruptedAuthentication =
  /authentication failed: (Closed connection|Connection (error|timeout|closed)|Not connected|Request .* timed out|No token)/

type KafkaError = Partial<Record<'name' | 'type' | 'code' | 'message' | 'retriable', unknown>>

export function kindOf(error: unknown): FailureKind {
  const { name, type, code, message, retriable } = (error ?? {}) as KafkaError
  if (interruptedAuthentication.test(String(message))) return 'unreachable'
  const rule = rules.find(([pattern]) => pattern.test(`${name} ${type} ${code}`))
  return rule?.[1] ?? (retriable === true ? 'retriable' : 'fatal')
}

/** Consecutive failures of one request, and the delay before its next attempt. */
export class Backoff {
  failures = 0
  /** The last failure; null after a success. */
  error: unknown = null
  private denials = 0
  private firstDeniedAt = 0

  /**
   * Counts a failure.
   *
   * @returns the delay in ms: exponential, with jitter
   * @throws the same error if it is not to be retried
   */
  failed(error: unknown): number {
    const kind = kindOf(error)
    this.error = error
    if (kind === 'fatal') throw error
    if (kind === 'denied') {
      if (this.denials++ === 0) this.firstDeniedAt = now()
      if (this.denials >= minDenials && now() - this.firstDeniedAt > deniedMs) throw error
    }
    return backoffMs(++this.failures)
  }

  succeeded(): void {
    this.failures = this.denials = 0
    this.error = null
  }
}

/** The delay after so many consecutive failures. */
export const backoffMs = (failures: number): number =>
  Math.min(maxBackoffMs, minBackoffMs * 2 ** (failures - 1)) * (0.8 + 0.4 * Math.random())

/** kafkajs' name of the error code in a response; undefined for other errors. */
export const typeOf = (error: unknown): unknown => (error as KafkaError | null)?.type

export const isRebalancing = (error: unknown): boolean => typeOf(error) === 'REBALANCE_IN_PROGRESS'

/** Whether the member id is invalid. After ILLEGAL_GENERATION, in contrast, the id is valid, and has to be kept (KAFKA-13419). */
export const isUnknownMember = (error: unknown): boolean => typeOf(error) === 'UNKNOWN_MEMBER_ID'

/** The group has gone on without this member. */
export const isMembershipLost = (error: unknown): boolean =>
  isUnknownMember(error) || typeOf(error) === 'ILLEGAL_GENERATION'

/** The group has chosen a protocol that the request does not offer. */
export const isInconsistentProtocol = (error: unknown): boolean => typeOf(error) === 'INCONSISTENT_GROUP_PROTOCOL'

/** The instance id belongs to another member id now (KIP-345). */
export const isFenced = (error: unknown): boolean => typeOf(error) === 'FENCED_INSTANCE_ID'

/** Whether the same request may succeed later, without a rebalance and without an operator's help. */
export const isTransient = (error: unknown): boolean =>
  (kindOf(error) === 'retriable' || kindOf(error) === 'unreachable') &&
  !(isRebalancing(error) || isMembershipLost(error) || isInconsistentProtocol(error))

/** An error of the kind `unreachable`. */
export const connectionClosed = (message: string): Error =>
  Object.assign(new Error(message), { name: 'KafkaJSConnectionClosedError', retriable: true })

/** An error of the kind `retriable`. */
export const retriableError = (message: string): Error => Object.assign(new Error(message), { retriable: true })
