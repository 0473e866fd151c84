import type { ConnectionOptions } from '../../cluster/connection'
import type { Call } from '../requests/call'
import type { Deadline } from './deadline'
import type { WrongBrokerSeries } from './wrong-broker'

/** The connection for which a request is sent. */
export interface Sender {
  readonly options: ConnectionOptions
  readonly wrongBroker: WrongBrokerSeries
}

/** SaslHandshake, ApiVersions and SaslAuthenticate. They serve the socket, whichever connections use it. */
const signInKeys: readonly number[] = [17, 18, 36]
export const isSignIn = ({ call }: Exchange): boolean => signInKeys.includes(call.api.apiKey)

/** A request, from its call until its response. Times are by `now()`. */
export interface Exchange {
  readonly call: Call<object, unknown>
  /** If false, the sender has abandoned the request. */
  isAwaited: boolean
  readonly sender: Sender
  /** Whether the broker may delay the response, which also delays the responses to all later requests. */
  readonly blocks: boolean
  readonly correlationId: number
  /** Null while kafkajs encodes the request. */
  frame: Buffer | null
  readonly createdAt: number
  sentAt: number
  /** When it times out. Null until it is sent. */
  deadline: Deadline | null
  resolve(response: unknown): void
  reject(error: unknown): void
}
