import { now } from '../support/timing'

/**
 * The kind of a failure decides whether and how a failed request is retried:
 * - `retriable`, a temporary error in a response or in this process: retried without a limit, on the same socket;
 * - `unreachable`, a connection error or timeout: retried without a limit, on a new socket;
 * - `denied`, an authentication or authorization error: retried for `deniedMs`, on a new socket;
 * - `fatal`, any other error: never retried.
 *
 * If a response has an error for a single partition, these rules apply to that partition alone.
 */
export type FailureKind = 'retriable' | 'unreachable' | 'denied' | 'fatal'

/**
 * How long a request is retried after authentication or authorization errors. These can occur briefly while brokers
 * restart or secrets are rotated. A request is given up only after this time and at least `minDenials` such errors.
 */
export const deniedMs = 10_000
const minDenials = 4
export const minBackoffMs = 50
export const maxBackoffMs = 1000

/**
 * The patterns by which `kindOf` classifies an error. Each is matched against the error's name, type and code, and the
 * first match wins. Errors are not matched by class, because `instanceof` fails with a second copy of kafkajs.
 */
const rules: readonly (readonly [RegExp, FailureKind])[] = [
  [
    /_AUTHORIZATION_FAILED|SASL_AUTHENTICATION_FAILED|ILLEGAL_SASL_STATE|UNSUPPORTED_SASL_MECHANISM|KafkaJSSASLAuthenticationError/,
    'denied',
  ],
  // Node's TLS error codes for a certificate that the client or the broker rejects. What stands before `ALERT` depends
  // on the version of OpenSSL: since 3.2, `SSLV3` is `SSL/TLS`.
  [/CERT|UNABLE_TO_VERIFY|ERR_SSL_\S*ALERT_(UNKNOWN_CA|HANDSHAKE_FAILURE|ACCESS_DENIED)/, 'denied'],
  [/KafkaJS(Connection|RequestTimeout|LockTimeout)/, 'unreachable'],
  // kafkajs marks this error as retriable, but a damaged log does not heal. kafkajs' retrier still gives it some retries.
  [/\bCORRUPT_MESSAGE\b/, 'fatal'],
  // The process is out of file descriptors or memory. kafkajs then fails to load the code of a request on first use.
  [/\b(EMFILE|ENFILE|ENOMEM)\b/, 'retriable'],
  // UNKNOWN can be temporary: the coordinator responds with it when a write to `__consumer_offsets` has failed.
  [/\b(UNKNOWN|REPLICA_NOT_AVAILABLE|BROKER_NOT_AVAILABLE|OFFSET_OUT_OF_RANGE)\b/, 'retriable'],
  // These errors make `Member` (src/loop/group/member.ts) rejoin the group, after which a retry can succeed.
  [/REBALANCE_IN_PROGRESS|ILLEGAL_GENERATION|UNKNOWN_MEMBER_ID|INCONSISTENT_GROUP_PROTOCOL/, 'retriable'],
]

/**
 * Matches the message of a SASL error whose cause is a broken connection. Such an error counts as
 * `unreachable`. Only the message tells it from wrong credentials, because kafkajs uses one error class for both.
 */
const interruptedAuthentication =
  /authentication failed: (Closed connection|Connection (error|timeout|closed)|Not connected|Request .* timed out)/

/**
 * Matches the message of a SASL error with which the broker throttles authentication, as Amazon MSK does with "Too many
 * connects". Such an error has the same code as wrong credentials, but counts as `unreachable`, because waiting helps.
 * "Too many failed attempts" does not match, because it is about the credentials.
 */
const throttledAuthentication =
  /too many(?!.*(fail|invalid|incorrect|wrong|unsuccessful))|\brate\b|rate.?limit|limit (exceeded|reached)|throttl|quota/i

type KafkaError = Partial<Record<'name' | 'type' | 'code' | 'message' | 'retriable', unknown>>

export function kindOf(error: unknown): FailureKind {
  const { name, type, code, message, retriable } = (error ?? {}) as KafkaError
  if (interruptedAuthentication.test(String(message))) return 'unreachable'
  if (/SASL/.test(`${name} ${type}`) && throttledAuthentication.test(String(message))) return 'unreachable'
  const rule = rules.find(([pattern]) => pattern.test(`${name} ${type} ${code}`))
  return rule?.[1] ?? (retriable === true ? 'retriable' : 'fatal')
}

/** Counts the consecutive failures of one request, and computes the delay before its next attempt. */
export class Backoff {
  failures = 0
  /** The last failure; null after a success. */
  error: unknown = null
  /** The earliest time of the next attempt, by `now()`; 0 for at once. A caller that does not sleep notes it here. */
  retryAt = 0
  private denials = 0
  private firstDeniedAt = 0

  /** Counts a failure and returns the delay in ms before the next attempt. Throws `error` if no retry is allowed. */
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

/** The back-off in ms after `failures` consecutive failures. It doubles from 50 ms to 1 s, with 20% random jitter. */
export const backoffMs = (failures: number): number =>
  Math.min(maxBackoffMs, minBackoffMs * 2 ** (failures - 1)) * (0.8 + 0.4 * Math.random())

/** The name of the Kafka error code, such as `UNKNOWN_MEMBER_ID`; undefined if the error is not from a broker. */
export const typeOf = (error: unknown): unknown => (error as KafkaError | null)?.type

/** Whether the client lacks a permission. Unlike failed authentication, that leaves the connection open. */
export const isUnauthorized = (error: unknown): boolean => String(typeOf(error)).endsWith('_AUTHORIZATION_FAILED')

export const isRebalancing = (error: unknown): boolean => typeOf(error) === 'REBALANCE_IN_PROGRESS'

/** Whether a transaction has sent an offset for the partition, and is open or has no markers yet (KIP-447). */
export const isUnstable = (error: unknown): boolean => typeOf(error) === 'UNSTABLE_OFFSET_COMMIT'

/** Whether the member needs a new member id. ILLEGAL_GENERATION does not count: the id stays valid (KAFKA-13419). */
export const isUnknownMember = (error: unknown): boolean => typeOf(error) === 'UNKNOWN_MEMBER_ID'

/** Whether the error shows that the coordinator has removed this member, or has begun a new generation without it. */
export const isMembershipLost = (error: unknown): boolean =>
  isUnknownMember(error) || typeOf(error) === 'ILLEGAL_GENERATION'

/** Why a member has lost its membership, in words for the log. */
export const refusedWith = (type: unknown): string => `the coordinator responded with ${type}`

/** Whether a JoinGroup was rejected because none of its protocols (assignor names) is offered by all group members. */
export const isInconsistentProtocol = (error: unknown): boolean => typeOf(error) === 'INCONSISTENT_GROUP_PROTOCOL'

/** Whether the coordinator has given this static member's `group.instance.id` to another member id (KIP-345). */
export const isFenced = (error: unknown): boolean => typeOf(error) === 'FENCED_INSTANCE_ID'

/** Whether the broker says that it is not the group's coordinator, that there is none, or that it is still loading. */
export const isCoordinatorUnavailable = (error: unknown): boolean =>
  /COORDINATOR|LOAD_IN_PROGRESS/.test(String(typeOf(error)))

/** Whether the broker says that the request has to go to another broker: the coordinator or a partition's leader. */
export const isWrongBroker = (error: unknown): boolean =>
  /^(NOT_COORDINATOR|NOT_LEADER|REPLICA_NOT_AVAILABLE)/.test(String(typeOf(error)))

/** Whether the broker has closed or refused the connection. A timeout does not count: its cause may be elsewhere. */
export function isHangUp(error: unknown): boolean {
  const { name, code } = (error ?? {}) as KafkaError
  return /KafkaJSConnectionClosedError|ECONNRESET|ECONNREFUSED|EPIPE/.test(`${name} ${code}`)
}

/** Whether the same request may succeed later, without a rebalance and without an operator's help. */
export const isTransient = (error: unknown): boolean =>
  (kindOf(error) === 'retriable' || kindOf(error) === 'unreachable') &&
  !(isRebalancing(error) || isMembershipLost(error) || isInconsistentProtocol(error))

/** Creates an error that `kindOf` classifies as `unreachable`, so that the request is retried on a new socket. */
export const connectionClosed = (message: string): Error =>
  Object.assign(new Error(message), { name: 'KafkaJSConnectionClosedError', retriable: true })

/** Creates an error that `kindOf` classifies as `retriable`, so that the request is retried after a back-off. */
export const retriableError = (message: string): Error => Object.assign(new Error(message), { retriable: true })

/** Stands for a Fetch response without records, with which a broker enforces a quota. It is no failure of the request. */
export const quotaExceeded = Object.freeze(retriableError('The client exceeds its quota'))
