/** A TCP proxy between clients and one broker. Tests inject network faults with it, and benchmarks add latency. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import type { ISocketFactory } from 'kafkajs'
import { freePort } from './kafka/ports'
import { now, sleep } from './wait'

const host = '127.0.0.1'

/** A network fault that the proxy applies to the bytes of a connection, in both directions. `{}` means no fault. */
export interface Impairment {
  delayMs?: number
  bytesPerSecond?: number
  /** Holds all bytes back without an error. They are delivered when the stall ends, as TCP's retransmits would. */
  stalled?: boolean
}

class Connection {
  /** A fault of this connection only. It is merged with the fault of all connections of the proxy. */
  impairment: Impairment = {}

  constructor(
    private readonly proxy: { readonly impairment: Impairment },
    private readonly client: Socket,
    private readonly broker: Socket,
  ) {}

  /** Both ends get a TCP reset. After an orderly close, the broker would go on with the requests in its socket buffer. */
  reset(): void {
    if (!this.client.destroyed) this.client.resetAndDestroy()
    if (this.broker.readyState === 'open') this.broker.resetAndDestroy()
    else this.broker.destroy()
  }

  /** With `onFrame`, the bytes are forwarded as whole Kafka requests or responses, which `onFrame` may modify first. */
  forward(from: Socket, to: Socket, onFrame?: (frame: Buffer) => void): void {
    const impairment = () => ({ ...this.proxy.impairment, ...this.impairment })
    let queue = Promise.resolve()
    const enqueue = (bytes: number, deliver: () => void) => {
      const sentAt = now()
      queue = queue.then(async () => {
        const { delayMs = 0, bytesPerSecond } = impairment()
        if (sentAt + delayMs > now()) await sleep(sentAt + delayMs - now())
        if (bytesPerSecond) await sleep((1000 * bytes) / bytesPerSecond)
        while (impairment().stalled) {
          // The client has closed its socket during the stall. A real network would never deliver the held bytes.
          if (this.client.destroyed) return this.reset()
          await sleep(50)
        }
        deliver()
      })
    }
    const send = (bytes: Buffer) => enqueue(bytes.length, () => to.write(bytes))
    let pending = Buffer.alloc(0)
    from.on('data', chunk => {
      if (!onFrame) return send(chunk)
      pending = Buffer.concat([pending, chunk])
      while (pending.length >= 4 && pending.length >= 4 + pending.readInt32BE()) {
        const frame = pending.subarray(0, 4 + pending.readInt32BE())
        pending = pending.subarray(frame.length)
        onFrame(frame)
        send(frame)
      }
    })
    from.on('close', () => enqueue(0, () => to.destroySoon()))
    // Node emits 'close' after each error, so the listener above handles errors too.
    from.on('error', () => {})
  }
}

export class BrokerProxy {
  /** The fault of every connection through this proxy, including connections that are opened later. */
  impairment: Impairment = {}
  /** How many requests have passed. Only a proxy that poses as the broker counts them. */
  requests = 0
  readonly connections = new Set<Connection>()
  private readonly server = createServer({ noDelay: true }, client => this.accept(client))

  /**
   * @param posesAsBroker replaces the broker's address in responses with the proxy's, so that any client stays with
   * the proxy. That needs plaintext and a single broker. Otherwise a kafkajs client has to use `routedSockets()`.
   */
  static async start(brokerAddress: string, { posesAsBroker = false } = {}): Promise<BrokerProxy> {
    const proxy = new BrokerProxy(await freePort(), Number(brokerAddress.split(':')[1]), posesAsBroker)
    await proxy.open()
    return proxy
  }

  private constructor(
    readonly port: number,
    readonly brokerPort: number,
    private readonly posesAsBroker: boolean,
  ) {}

  get address(): string {
    return `${host}:${this.port}`
  }

  async open(): Promise<void> {
    await once(this.server.listen(this.port, host), 'listening')
  }

  reset(): void {
    for (const connection of this.connections) connection.reset()
  }

  /** Resets all connections through this proxy, and refuses new connections until `open()` is called again. */
  close(): void {
    this.server.close()
    this.reset()
  }

  private accept(client: Socket): void {
    const broker = connect({ host, port: this.brokerPort, noDelay: true })
    const connection = new Connection(this, client, broker)
    connection.forward(client, broker, this.posesAsBroker ? () => this.requests++ : undefined)
    connection.forward(broker, client, this.posesAsBroker ? response => this.replaceAddress(response) : undefined)
    this.connections.add(connection)
    client.on('close', () => this.connections.delete(connection))
  }

  private replaceAddress(response: Buffer): void {
    const address = Buffer.alloc(host.length + 4, host)
    address.writeInt32BE(this.brokerPort, host.length)
    const at = response.indexOf(address)
    if (at >= 0) response.writeInt32BE(this.port, at + host.length)
  }
}

export const startProxies = (brokers: string[]) => Promise.all(brokers.map(address => BrokerProxy.start(address)))

/** Maps each broker's port to the port of its proxy. */
export const routesOf = (proxies: BrokerProxy[]): Record<number, number> =>
  Object.fromEntries(proxies.map(({ brokerPort, port }) => [brokerPort, port]))

/** Returns a kafkajs `socketFactory` that sends connections through the proxies of `routes`. */
export function routedSockets(routes: Record<number, number>): ISocketFactory {
  const createSocket: ISocketFactory = require('kafkajs/src/network/socketFactory')()
  return options => createSocket({ ...options, port: routes[options.port]! })
}
