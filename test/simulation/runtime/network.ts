// An in-memory TCP network. Each write is delivered by a clock event, after a random latency and in order.
import { AsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import type { Clock, Process } from './clock'
import type { Random } from './random'
import type { Transcript } from './transcript'

let ids = 0

/**
 * A process that opens connections. Brokers call `onRequest` with the name of each API that it requests, and ask
 * `lossOf` whether the request or its response gets lost.
 */
export type Client = Process & { onRequest?(api: string, link: Link): void; lossOf?(api: string): Loss | undefined }

/** TCP loses data only with its connection, which is either reset or `silently` drops all further packets. */
export type Loss = { what: 'request' | 'response'; silently?: boolean; onLoss?(): void }

/** Why a broker gives a client no new connection: it refuses the `password`, or is at its `limit` of connections. */
export type Lockout = 'password' | 'limit'

/** What the network needs to know of a broker. */
export abstract class Server {
  abstract readonly id: number
  up = true
  /** If true, packets to this broker are dropped without an error, as when its host is down. */
  isSilent = false
  /** If true, the broker responds to no request, but its host still accepts TCP connections. */
  isFrozen = false
  readonly lockouts = new Map<Client, Lockout>()
  accept?: (link: Link) => Peer
}

/** What a client has written to its socket, and when. */
export type Written = { bytes: Buffer; sentAt: number }

/** The server's end of a connection. It receives null when the client has closed its end. */
export interface Peer {
  closed: boolean
  receive(request: Written | null): void
}

export class Network {
  readonly servers = new Map<string, Server>()
  readonly links = new Set<Link>()
  /**
   * Simulated network outages. Each value is the virtual time until which packets are delayed. The key is a process
   * name such as `m0` to cut that process off from all brokers, or `m0-b1` to cut it off from broker 1 only.
   */
  readonly cuts = new Map<string, number>()
  /** By process name: the virtual time until which its new connections are refused. The open ones go on working. */
  readonly refusals = new Map<string, number>()
  /** The probability that a packet has a latency spike, and takes 20 times as long as usual. */
  spikeProbability = 0.01
  constructor(
    readonly clock: Clock,
    readonly random: Random,
    public latency: readonly [min: number, max: number],
    readonly transcript: Transcript | undefined,
  ) {
    ids = 1_000_000
  }

  /** Returns the `socketFactory` option for `new Kafka()`, with which `process` connects to the simulated brokers. */
  factory(process: Client) {
    return ({ host, port, onConnect }: { host: string; port: number; onConnect?: () => void }) =>
      new Link(this, process, this.servers.get(`${host}:${port}`), onConnect).socket
  }

  delay(link: Link) {
    const { clock, random } = this
    const [low, high] = this.latency
    // Latency is capped at 400 ms each way, so that a spike alone stays within kafkajs' connection timeout of 1000 ms.
    const travel = Math.min(400, random.logUniform(low, high) * (random.chance(this.spikeProbability) ? 20 : 1))
    const { name } = link.process
    const cut = Math.max(this.cuts.get(name) ?? 0, this.cuts.get(`${name}-b${link.server?.id}`) ?? 0)
    return Math.max(clock.now, cut) + travel
  }

  /** Tells the brokers that the connections of a killed process are closed, as the kernel of its host would. */
  processDied(process: Process) {
    for (const link of this.links) if (link.process === process) link.toServer(() => link.peer?.receive(null))
  }

  /** Closes the connections of a dead broker. One that `isSilent` sends no FIN or RST, so client sockets stay open. */
  brokerDied(server: Server) {
    for (const link of this.links) {
      if (link.server !== server) continue
      if (!server.isSilent) link.reset(this.random.chance(0.5))
      else if (link.peer) link.peer.closed = true
    }
  }
  /** Called when an unreachable broker is back. Resets the connections that clients kept from before its failure. */
  hostReturned(server: Server) {
    for (const link of this.links) if (link.server === server && link.peer?.closed !== false) link.reset(true)
  }
}

/** One TCP connection. `socket` is the client's end. `peer` is the broker's, or null until the broker accepts it. */
export class Link {
  readonly id = ids++
  readonly socket: Socket
  peer: Peer | null = null
  /** The name of the API of the latest request. */
  lastRequest?: string
  /** The names of the APIs of all its requests. */
  readonly apis = new Set<string>()
  private readonly lastArrival: [number, number] = [0, 0]
  /** If true, all packets of this connection are dropped in both directions without an error, as by a firewall. */
  isBlackholed = false
  private readonly context = new AsyncResource('Socket')
  constructor(
    readonly network: Network,
    readonly process: Client,
    readonly server: Server | undefined,
    onConnect?: () => void,
  ) {
    this.socket = new Socket(this)
    network.links.add(this)
    this.note('opens')
    if (onConnect) this.socket.once('connect', onConnect)
    this.toServer(() => {
      // A broker whose host is down never completes the TCP handshake. For a frozen broker the kernel still completes
      // it, so the client connects, but gets no responses.
      if (server?.isSilent) return server.isFrozen ? this.toClient(() => this.socket.connected()) : undefined
      const isRefused =
        network.clock.now < (network.refusals.get(process.name) ?? 0) || server?.lockouts.get(process) === 'limit'
      if (!server?.up || !server.accept || isRefused) return this.toClient(() => this.socket.fail('ECONNREFUSED'))
      this.peer = server.accept(this)
      this.toClient(() => this.socket.connected())
    })
  }

  get name() {
    return `${this.process.name} socket ${this.id} to b${this.server?.id}`
  }
  /** Notes what happens at the client's end. */
  note(what: string, ...values: unknown[]) {
    this.network.transcript?.note(`${this.name} ${what}`, ...values)
  }

  private send(direction: 0 | 1, process: Process | null, run: () => void) {
    const { network } = this
    if (this.isBlackholed) return
    this.lastArrival[direction] = Math.max(this.lastArrival[direction], network.delay(this))
    network.clock.at(this.lastArrival[direction], process, this.id * 2 + direction, run)
  }
  toServer(run: () => void) {
    this.send(0, null, run)
  }
  toClient(run: () => void) {
    this.send(1, this.process, () => this.context.runInAsyncScope(run))
  }

  /** Sends a response to the client. One in 20 is sent as two packets, to test that the client reassembles it. */
  respond(bytes: Buffer) {
    const { random } = this.network
    const cut = bytes.length > 8 && random.chance(0.05) ? random.int(1, bytes.length - 1) : 0
    if (cut) this.toClient(() => this.socket.receive(bytes.subarray(0, cut)))
    this.toClient(() => this.socket.receive(cut ? bytes.subarray(cut) : bytes))
  }

  lose({ silently, onLoss }: Loss) {
    onLoss?.()
    if (silently) this.isBlackholed = true
    else this.reset(true)
  }

  /** The broker closes the connection: with RST if `hard`, else with FIN. */
  reset(hard: boolean) {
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
  private readonly waiting: (() => void)[] = []
  bytesRead = 0
  constructor(private readonly link: Link) {
    super()
  }

  connected() {
    if (this.destroyed) return
    this.link.note('is connected')
    this.connecting = false
    this.emit('connect')
    for (const send of this.waiting.splice(0)) send()
  }
  private whenOpen(send: () => void) {
    if (this.connecting) this.waiting.push(send)
    else send()
  }
  receive(bytes: Buffer) {
    this.link.note('receives', bytes)
    this.bytesRead += bytes.length
    if (!this.destroyed) this.emit('data', bytes)
  }
  finished() {
    if (this.destroyed) return
    this.emit('end')
    this.ended = true
    this.close()
  }
  fail(code: string | undefined) {
    if (this.destroyed) return
    this.close()
    this.emit('error', Object.assign(new Error(code), { code }))
  }
  close() {
    if (this.destroyed) return
    this.link.note('is closed')
    this.destroyed = true
    this.link.network.links.delete(this.link)
    setImmediate(() => this.emit('close', false))
  }

  write(bytes: Buffer) {
    if (this.destroyed) return false
    if (this.ended) {
      queueMicrotask(() => this.fail('ERR_STREAM_WRITE_AFTER_END'))
      return false
    }
    this.link.network.transcript?.noteRequest(`${this.link.name} sends`, bytes)
    const sentAt = this.link.network.clock.now
    this.whenOpen(() => this.link.toServer(() => this.link.peer?.receive({ bytes, sentAt })))
    return true
  }
  end() {
    if (!this.destroyed && !this.ended) {
      this.link.note('ends')
      this.whenOpen(() => this.link.toServer(() => this.link.peer?.receive(null)))
    }
    this.ended = true
    return this
  }
  destroy(error?: NodeJS.ErrnoException) {
    if (this.destroyed) return this
    this.link.toServer(() => this.link.peer?.receive(null))
    if (error) this.fail(error.code)
    else this.close()
    return this
  }
  unref() {
    return this
  }
}
