import type { Link, Peer } from '../runtime/network'
import type { Broker } from './broker'
import type { Cluster } from './cluster'
import { decode, encode, int32 } from './codec'
import { apis, errorName, requestHeader } from './protocol'
import { handlers } from './requests'

/** The broker's end of a connection. As in Kafka, a request is read only after the previous one has got its response. */
export class Connection implements Peer {
  closed = false
  /** kafkajs writes each request at once, and the network does not split it. */
  private readonly requests: Buffer[] = []
  private busy = false
  private ended = false
  constructor(
    private readonly cluster: Cluster,
    private readonly broker: Broker,
    private readonly link: Link,
  ) {}
  receive(bytes: Buffer) {
    this.requests.push(bytes)
    this.next()
  }
  finish() {
    this.ended = true
    this.next()
  }
  private next() {
    if (this.busy || this.closed) return
    const request = this.requests.shift()
    if (request) this.handle(request.subarray(4))
    else if (this.ended) this.link.reset(false)
  }

  private handle(bytes: Buffer) {
    const { cluster, broker, link } = this
    this.busy = true
    const { key, version, correlationId, clientId, body } = decode(requestHeader, bytes)
    const api = apis.find(api => api.key === key && api.version === version)
    if (!api) throw new Error(`the simulated broker has no API ${key} in version ${version}`)
    const log = (text: string, error?: number) => {
      const result = error === undefined ? '' : ` = ${errorName(error)}`
      cluster.log(`b${broker.id} < ${link.process.name} ${api.name} ${text}${result}`)
    }
    const respond = (response: object) => {
      this.busy = false
      if (this.closed) return
      const frame = encode({ size: int32, correlationId: int32, response: api.response }, { correlationId, response })
      frame.writeInt32BE(frame.length - 4)
      link.respond(frame)
      this.next()
    }
    link.lastRequest = api.name
    link.process.onRequest?.(api.name, link)
    // The compiler cannot see that the handler and the schema belong to the same API.
    handlers[api.name](decode(api.request, body) as never, { broker, cluster, clientId, link, log, respond })
  }
}
