import type { Link, Peer, Written } from '../runtime/network'
import type { Broker } from './broker'
import type { Cluster, Exchange } from './cluster'
import { decode, encode, int16, int32, raw, string } from './codec'
import { type ApiName, errorName, requests, responses } from './protocol'
import { handlers } from './requests'

const requestHeader = { key: int16, version: int16, correlationId: int32, clientId: string, body: raw }
const responseHeader = { size: int32, id: int32 }
const apis = Object.entries(requests).map(([name, api]) => ({ ...api, name: name as ApiName }))

export function decodeRequest(frame: Buffer) {
  const { key, version, correlationId, clientId, body } = decode(requestHeader, frame.subarray(4))
  const api = apis.find(api => api.key === key && api.version <= version && version <= api.max)
  if (!api) throw new Error(`the simulated broker has no API ${key} in version ${version}`)
  const format = { version, isFlexible: version >= api.flexibleSince }
  // A flexible header ends with the number of its tagged fields.
  const request = decode(api.schema, body.subarray(Number(format.isFlexible)), format)
  return { api, format, correlationId, clientId, request }
}

/** The broker's end of a connection. As in Kafka, a request is read only after the previous one has its response. */
export function connect(cluster: Cluster, broker: Broker, link: Link): Peer {
  // kafkajs writes each request at once, and the network does not split it. null stands for the end of the stream.
  const queue: (Written | null)[] = []
  let busy = false
  const peer = { closed: false, receive }
  return peer

  function receive(request: Written | null) {
    queue.push(request)
    next()
  }

  function next() {
    if (busy || peer.closed) return
    const request = queue.shift()
    if (request) handle(request)
    else if (request === null) link.reset(false)
  }

  function handle({ bytes, sentAt }: Written) {
    busy = true
    const { api, format, correlationId: id, clientId, request } = decodeRequest(bytes)
    const log = (text: string, error?: number) => {
      const result = error === undefined ? '' : ` = ${errorName(error)}`
      cluster.log(`b${broker.id} < ${link.process.name} ${api.name} ${text}${result}`)
    }
    const loss = link.process.lossOf?.(api.name)
    if (loss?.what === 'request') return link.lose(loss)
    const exchange = { api: api.name, link, sentAt, request } as Exchange
    const respond = (response: object) => {
      busy = false
      cluster.onExchange?.({ ...exchange, response } as Exchange)
      if (peer.closed) return
      if (loss) return link.lose(loss)
      const frame = Buffer.concat([
        encode(responseHeader, { id }, format),
        encode(responses[api.name], response, format),
      ])
      frame.writeInt32BE(frame.length - 4)
      link.respond(frame)
      next()
    }
    link.lastRequest = api.name
    link.apis.add(api.name)
    link.process.onRequest?.(api.name, link)
    cluster.onExchange?.(exchange)
    // The compiler cannot see that the handler and the schema belong to the same API.
    handlers[api.name](exchange.request as never, { broker, cluster, clientId, link, log, respond })
  }
}
