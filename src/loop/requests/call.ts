import type { ProtocolRequest } from '../../kafkajs/internals'
import type { Writer } from '../../protocol/writer'

export interface Api {
  readonly apiKey: number
  readonly apiVersion: number
  readonly apiName: string
}

/** By API key, the versions that a broker supports. */
export type Versions = Record<number, { minVersion: number; maxVersion: number }>

/** One request, and how to read its response. */
export interface Call<Decoded extends object = object, Response = Decoded> {
  readonly api: Api
  /** Writes the request's body. kafkajs' encoders give its bytes instead, a microtask later. */
  readonly body: ((writer: Writer) => void) | Promise<Buffer>
  /** The pieces of the response are overwritten once this has returned. */
  decode(pieces: readonly Buffer[], version: number): Decoded | Promise<Decoded>
  /** Turns error codes into errors. */
  parse?(decoded: Decoded): Response | Promise<Response>
  /** For how long the request lets the broker hold the response back. */
  readonly waitMs?: number | undefined
  /** True for a SASL message to a broker before Kafka 1.0. Neither it nor its response has a header. */
  readonly isBare?: boolean
}

export type Send = <Decoded extends object, Response = Decoded>(call: Call<Decoded, Response>) => Promise<Response>

/** Makes a call of a request that kafkajs encodes and decodes. */
export const callOf = <Response extends object>({
  request,
  response,
  requestTimeout,
}: ProtocolRequest): Call<Response> => ({
  api: request,
  body: request.encode().then(({ buffer }) => buffer),
  decode: pieces => response.decode(Buffer.concat(pieces)) as Promise<Response>,
  parse: decoded => response.parse(decoded) as Promise<Response>,
  waitMs: requestTimeout,
})
