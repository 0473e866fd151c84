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

  /** Both ends get a TCP reset. After an orderly close, the broker would process the requests in its socket buffer. */
  reset(): void {
    if (!this.client.destroyed) this.client.resetAndDestroy()
    if (this.broker.readyState === 'open') this.broker.resetAndDestroy()
    else this.broker.destroy()
  }

  forward(from: Socket, to: Socket): void {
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
    from.on('data', chunk => enqueue(chunk.length, () => to.write(chunk)))
    from.on('close', () => enqueue(0, () => to.destroySoon()))
    // Node emits 'close' after each error, so the listener above handles errors too.
    from.on('error', () => {})
  }
}

export class BrokerProxy {
  /** The fault of every connection through this proxy, including connections that are opened later. */
  impairment: Impairment = {}
  readonly connections = new Set<Connection>()
  private readonly server = createServer({ noDelay: true }, client => this.accept(client))

  constructor(
    readonly port: number,
    readonly brokerPort: number,
  ) {}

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
    connection.forward(client, broker)
    connection.forward(broker, client)
    this.connections.add(connection)
    client.on('close', () => this.connections.delete(connection))
  }
}

/** Starts one proxy for each broker. A kafkajs client connects to them through `routedSockets()`. */
export async function startProxies(brokers: string[]): Promise<BrokerProxy[]> {
  const proxies: BrokerProxy[] = []
  for (const address of brokers) proxies.push(new BrokerProxy(await freePort(), Number(address.split(':')[1])))
  await Promise.all(proxies.map(proxy => proxy.open()))
  return proxies
}

/** Maps each broker's port to the port of its proxy. */
export const routesOf = (proxies: BrokerProxy[]): Record<number, number> =>
  Object.fromEntries(proxies.map(({ brokerPort, port }) => [brokerPort, port]))

/** Returns a kafkajs `socketFactory` that sends connections through the proxies of `routes`. */
export function routedSockets(routes: Record<number, number>): ISocketFactory {
  const createSocket: ISocketFactory = require('kafkajs/src/network/socketFactory')()
  return options => createSocket({ ...options, port: routes[options.port]! })
}
