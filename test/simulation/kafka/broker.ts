// @ts-nocheck
import { decode, encode, int32 } from './codec'
import { apis, errorName, errors, requestHeader } from './protocol'
import { handlers } from './requests'

export class Broker {
  up = true
  /** The virtual time at which a restart of this broker ends. Before that time `Cluster.start` leaves the broker down. */
  backAt = 0
  /** If true, packets to this broker are dropped without an error, as when its host is down. */
  isSilent = false
  /** If true, the broker responds to no request, but its host still accepts TCP connections. */
  isFrozen = false
  /** If true, the controller has declared this broker dead, so Metadata responses no longer list it. */
  fenced = false
  /** Until this virtual time the broker's Metadata responses list no topics, like those of a broker that has just started. */
  emptyMetadataUntil = 0
  port = 9092
  constructor(cluster, id, rack) {
    Object.assign(this, { cluster, id, rack, host: `broker${id}` })
  }

  /** This broker's copy of the cluster metadata, which can be out of date. `Cluster.publish` updates it. */
  get image() {
    return this.cluster.images.get(this.id)
  }

  accept(link) {
    return new Connection(this, link)
  }

  /** The error code with which this broker rejects a request that needs the partition's leader, or 0 if it is that leader. */
  leaderError(topic, id) {
    const leader = this.image.topics.get(topic)?.[id]
    const partition = this.cluster.partition(topic, id)
    if (leader === undefined || !partition) return errors.unknownTopicOrPartition
    return leader === this.id && partition.leader === this.id ? 0 : errors.notLeader
  }

  /** The error code with which this broker rejects a request that needs the group coordinator, or 0 if it serves the request. */
  get groupError() {
    return this.cluster.coordinator === this.id ? this.cluster.refusals.group : errors.notCoordinator
  }
}

/** The broker's end of a connection. As in Kafka, a request is read only after the previous one has got its response. */
class Connection {
  data = Buffer.alloc(0)
  busy = false
  closed = false
  ended = false
  constructor(broker, link) {
    Object.assign(this, { broker, link })
  }
  receive(bytes) {
    if (this.closed) return
    this.data = this.data.length ? Buffer.concat([this.data, bytes]) : bytes
    this.next()
  }
  finish() {
    this.ended = true
    this.next()
  }
  next() {
    if (this.busy || this.closed) return
    const end = this.data.length >= 4 ? 4 + this.data.readInt32BE(0) : Number.POSITIVE_INFINITY
    if (this.data.length < end) {
      if (this.ended) this.link.reset(false)
      return
    }
    const bytes = this.data.subarray(4, end)
    this.data = this.data.subarray(end)
    this.busy = true
    this.handle(bytes)
  }

  handle(bytes) {
    const { broker, link } = this
    const { key, version, correlationId, clientId, body } = decode(requestHeader, bytes)
    const api = apis.find(api => api.key === key && api.version === version)
    if (!api) throw new Error(`the simulated broker has no API ${key} in version ${version}`)
    const log = (text, error) => {
      const result = error === undefined ? '' : ` = ${errorName(error)}`
      broker.cluster.log(`b${broker.id} < ${link.process.name} ${api.name} ${text}${result}`)
    }
    const respond = response => {
      this.busy = false
      if (this.closed) return
      const frame = encode({ size: int32, correlationId: int32, response: api.response }, { correlationId, response })
      frame.writeInt32BE(frame.length - 4)
      link.respond(frame)
      this.next()
    }
    link.lastRequest = api.name
    link.process.onRequest?.(api.name, link)
    const context = { broker, cluster: broker.cluster, clientId, link, log, respond }
    handlers[api.name](decode(api.request, body), context)
  }
}
