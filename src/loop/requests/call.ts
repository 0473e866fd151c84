import type { ProtocolRequest } from '../../kafkajs/internals'
import type { Writer } from '../../protocol/writer'

export interface Api {
  readonly apiKey: number
  readonly apiVersion: number
  readonly apiName: string
}

/** By API key, the versions that a broker supports. */
export type Versions = Record<number, { minVersion: number; maxVersion: number }>

/** Reads a response's body as it arrives. Only `end()` may throw. */
export interface BodyReader<Decoded> {
  /** The piece is overwritten after this call. */
  add(piece: Buffer): void
  end(): Decoded
}

/** Reads a response when all of it has arrived. Its size is not trusted: a port that is not Kafka's announces gigabytes. */
export const whole =
  <Decoded>(decode: (bytes: Buffer, version: number) => Decoded) =>
  (version: number): BodyReader<Decoded> => {
    const pieces: Buffer[] = []
    return {
      add: piece => void pieces.push(Buffer.from(piece)),
      end: () => decode(pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces), version),
    }
  }

/** One request, and how to read its response. */
export interface Call<Decoded extends object = object, Response = Decoded> {
  readonly api: Api
  /** Writes the request's body. kafkajs' encoders give its bytes instead, a microtask later. */
  readonly body: ((writer: Writer) => void) | Promise<Buffer>
  /** Begins to read the response. `size` includes its correlation id. */
  read(version: number, size: number): BodyReader<Decoded | Promise<Decoded>>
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
  read: whole(bytes => response.decode(bytes) as Promise<Response>),
  parse: decoded => response.parse(decoded) as Promise<Response>,
  waitMs: requestTimeout,
})
