// @ts-nocheck
// A simulated TCP network in memory. Each write is delivered by a clock event, after a random latency and in the order of writing.
import { AsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'

let ids = 0

export class Network {
  servers = new Map()
  links = new Set()
  /**
   * Simulated network outages. Each value is the virtual time until which packets are delayed. The key is a process name such as
   * `m0` to cut that process off from all brokers, or `m0-b1` to cut it off from broker 1 only.
   */
  cuts = new Map()
  /** The probability that a packet has a latency spike, and takes 20 times as long as usual. */
  spikeProbability = 0.01
  constructor(clock, random, latency) {
    Object.assign(this, { clock, random, latency })
    ids = 1_000_000
  }

  /** Returns the `socketFactory` option for `new Kafka()`, with which the simulated `process` connects to the simulated brokers. */
  factory(process) {
    return ({ host, port, onConnect }) => {
      const server = this.servers.get(`${host}:${port}`)
      return new Link(this, process, server, onConnect).socket
    }
  }

  delay(link) {
    const { clock, random } = this
    const [low, high] = this.latency
    // The latency is capped at 400 ms each way, so that a spike alone does not exceed kafkajs' connection timeout of 1000 ms.
    const travel = Math.min(400, random.logUniform(low, high) * (random.chance(this.spikeProbability) ? 20 : 1))
    const { name } = link.process
    const cut = Math.max(this.cuts.get(name) ?? 0, this.cuts.get(`${name}-b${link.server?.id}`) ?? 0)
    return Math.max(clock.now, cut) + travel
  }

  /** Tells the brokers that the connections of a killed process are closed, as the kernel of its host would. */
  processDied(process) {
    for (const link of this.links) if (link.process === process) link.toServer(() => link.peer?.finish())
  }

  /** Closes the connections of a dead broker. One that `isSilent` sends no FIN or RST, so the clients' sockets stay open. */
  brokerDied(server) {
    for (const link of this.links) {
      if (link.server !== server) continue
      if (!server.isSilent) link.reset(this.random.chance(0.5))
      else if (link.peer) link.peer.closed = true
    }
  }
  /** Called when an unreachable broker is back. Resets the connections that clients still have from before its failure. */
  hostReturned(server) {
    for (const link of this.links) if (link.server === server && link.peer?.closed !== false) link.reset(true)
  }
}

/** One TCP connection. `socket` is the client's end. `peer` is the broker's end, and is null until the broker has accepted it. */
class Link {
  id = ids++
  lastArrival = [0, 0]
  peer = null
  /** If true, all packets of this connection are dropped in both directions without an error, as by a firewall. */
  isBlackholed = false
  context = new AsyncResource('Socket')
  constructor(network, process, server, onConnect) {
    Object.assign(this, { network, process, server })
    this.socket = new Socket(this)
    network.links.add(this)
    if (onConnect) this.socket.once('connect', onConnect)
    this.toServer(() => {
      // A broker whose host is down never completes the TCP handshake. For a frozen broker the kernel still completes it, so the
      // client connects, but gets no responses.
      if (server?.isSilent) return server.isFrozen ? this.toClient(() => this.socket.connected()) : undefined
      if (!server?.up) return this.toClient(() => this.socket.fail('ECONNREFUSED'))
      this.peer = server.accept(this)
      this.toClient(() => this.socket.connected())
    })
  }

  send(direction, process, run) {
    const { network } = this
    if (this.isBlackholed) return
    this.lastArrival[direction] = Math.max(this.lastArrival[direction], network.delay(this))
    network.clock.at(this.lastArrival[direction], process, this.id * 2 + direction, run)
  }
  toServer(run) {
    this.send(0, null, run)
  }
  toClient(run) {
    this.send(1, this.process, () => this.context.runInAsyncScope(run))
  }

  /** Sends a response to the client. One response in 20 is split into two packets, to test that the client reassembles it. */
  respond(bytes) {
    const { random } = this.network
    const cut = bytes.length > 8 && random.chance(0.05) ? random.int(1, bytes.length - 1) : 0
    if (cut) this.toClient(() => this.socket.receive(bytes.subarray(0, cut)))
    this.toClient(() => this.socket.receive(cut ? bytes.subarray(cut) : bytes))
  }

  /** The broker closes the connection: with RST if `hard`, else with FIN. */
  reset(hard) {
    if (this.peer) this.peer.closed = true
    this.network.links.delete(this)
    this.toClient(() => (hard || !this.peer ? this.socket.fail('ECONNRESET') : this.socket.finished()))
  }
}

/** The part of net.Socket that kafkajs and the package use. */
class Socket extends EventEmitter {
  destroyed = false
  connecting = true
  ended = false
  waiting = []
  bytesRead = 0
  constructor(link) {
    super()
    this.link = link
  }

  connected() {
    if (this.destroyed) return
    this.connecting = false
    this.emit('connect')
    for (const send of this.waiting.splice(0)) send()
  }
  whenOpen(send) {
    if (this.connecting) this.waiting.push(send)
    else send()
  }
  receive(bytes) {
    this.bytesRead += bytes.length
    if (!this.destroyed) this.emit('data', bytes)
  }
  finished() {
    if (this.destroyed) return
    this.emit('end')
    this.ended = true
    this.close()
  }
  fail(code) {
    if (this.destroyed) return
    this.close()
    this.emit('error', Object.assign(new Error(code), { code }))
  }
  close() {
    if (this.destroyed) return
    this.destroyed = true
    this.link.network.links.delete(this.link)
    setImmediate(() => this.emit('close', false))
  }

  write(bytes) {
    if (this.destroyed) return false
    if (this.ended) {
      queueMicrotask(() => this.fail('ERR_STREAM_WRITE_AFTER_END'))
      return false
    }
    const copy = Buffer.from(bytes)
    this.whenOpen(() => this.link.toServer(() => this.link.peer?.receive(copy)))
    return true
  }
  end() {
    if (!this.destroyed && !this.ended) this.whenOpen(() => this.link.toServer(() => this.link.peer?.finish()))
    this.ended = true
    return this
  }
  destroy(error) {
    if (this.destroyed) return this
    this.link.toServer(() => this.link.peer?.finish())
    if (error) this.fail(error.code)
    else this.close()
    return this
  }
  unref() {
    return this
  }
}
