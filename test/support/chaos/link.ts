/** A `Link` is a TCP proxy between one client and one broker, with which tests simulate network faults. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { freePort } from '../kafka/ports'
import { now, sleep } from '../wait'

const host = '127.0.0.1'

/** A network fault that the proxy applies to the bytes of a connection, in both directions. `{}` means no fault. */
export interface Impairment {
  delayMs?: number
  bytesPerSecond?: number
  /** If true, the proxy holds all bytes back without an error. It delivers them when the stall ends, as TCP's retransmits would. */
  stalled?: boolean
}

class Connection {
  /** A network fault of this connection only. It is merged with `link.impairment`, the fault of all connections of the proxy. */
  impairment: Impairment = {}

  constructor(
    private readonly link: Link,
    private readonly client: Socket,
    private readonly broker: Socket,
  ) {
    this.forward(client, broker)
    this.forward(broker, client)
  }

  reset(): void {
    if (!this.client.destroyed) this.client.resetAndDestroy()
    this.broker.destroy()
  }

  private forward(from: Socket, to: Socket): void {
    const impairment = () => ({ ...this.link.impairment, ...this.impairment })
    let queue = Promise.resolve()
    const enqueue = (bytes: number, deliver: () => void) => {
      const sentAt = now()
      queue = queue.then(async () => {
        const { delayMs, bytesPerSecond } = impairment()
        if (delayMs) await sleep(Math.max(0, sentAt + delayMs - now()))
        if (bytesPerSecond) await sleep((1000 * bytes) / bytesPerSecond)
        while (impairment().stalled) {
          // The client has closed its socket during the stall. A real network would never deliver the held bytes, so drop them.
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

export class Link {
  /** The network fault that applies to every connection through this proxy, including connections that are opened later. */
  impairment: Impairment = {}
  readonly connections = new Set<Connection>()
  private readonly server = createServer({ noDelay: true }, client => {
    const connection = new Connection(this, client, connect({ host, port: this.brokerPort, noDelay: true }))
    this.connections.add(connection)
    client.on('close', () => this.connections.delete(connection))
  })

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
  cut(): void {
    this.server.close()
    this.reset()
  }
}

export function openLinks(brokers: string[]): Promise<Link[]> {
  return Promise.all(
    brokers.map(async address => {
      const link = new Link(await freePort(), Number(address.split(':')[1]))
      await link.open()
      return link
    }),
  )
}

/** Maps each broker's port to the port of its proxy. ../routed-sockets.cjs uses the map to send a client through the proxies. */
export const routesOf = (links: Link[]): Record<number, number> =>
  Object.fromEntries(links.map(({ brokerPort, port }) => [brokerPort, port]))
