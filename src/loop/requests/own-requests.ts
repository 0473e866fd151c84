// What the requests have in common that kafkajs lacks, or has only in older versions.

import type { KafkaJSBroker } from '../../kafkajs/internals'
import type { Writer } from '../../protocol/writer'

export interface Api {
  readonly apiKey: number
  readonly apiVersion: number
  readonly apiName: string
}

export function offers({ versions }: KafkaJSBroker, { apiKey, apiVersion }: Omit<Api, 'apiName'>): boolean {
  const range = versions?.[apiKey]
  return range !== undefined && range.minVersion <= apiVersion && apiVersion <= range.maxVersion
}

/** Returns a request that kafkajs' connection can send, with the body that `writer` has written. */
export function requestOf(api: Api, writer: Writer) {
  const buffer = Buffer.from(writer.written)
  // These two properties are all that kafkajs reads of an instance of its `Encoder`.
  return { ...api, encode: async () => ({ buf: buffer, buffer }) }
}
