/** A TCP proxy between one client and one broker, which can fail in the ways that a network does. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { freePort } from '../kafka/ports'
import { now, sleep } from '../wait'

const host = '127.0.0.1'

/** What happens to the bytes of a connection, in both directions. Empty for a healthy one. */
export interface Impairment {
  delayMs?: number
  bytesPerSecond?: number
  /** Bytes are held back without an error. They arrive when the impairment ends, as TCP would retransmit them. */
  stalled?: boolean
}

class Connection {
  /** Applies in addition to the impairment of the link. */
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
          // The client has given up, so its pending requests are not retransmitted.
          if (this.client.destroyed) return this.reset()
          await sleep(50)
        }
        deliver()
      })
    }
    from.on('data', chunk => enqueue(chunk.length, () => to.write(chunk)))
    from.on('close', () => enqueue(0, () => to.destroySoon()))
    // 'close' follows every error.
    from.on('error', () => {})
  }
}

export class Link {
  /** Applies to all connections, also to new ones. */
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

  /** Resets all connections and refuses new ones until `open`. */
  cut(): void {
    this.server.close()
    this.reset()
  }
}

/** One link to each broker, in the order of `brokers` (host:port). */
export function openLinks(brokers: string[]): Promise<Link[]> {
  return Promise.all(
    brokers.map(async address => {
      const link = new Link(await freePort(), Number(address.split(':')[1]))
      await link.open()
      return link
    }),
  )
}

/** The port of each link, by the port of its broker. */
export const routesOf = (links: Link[]): Record<number, number> =>
  Object.fromEntries(links.map(({ brokerPort, port }) => [brokerPort, port]))
