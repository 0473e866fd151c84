import net from 'node:net'
import type { Duplex } from 'node:stream'
import { timers } from '../../support/timing'
import type { Client, Config } from './client'
import type { ResponseFrames } from './response-frames'

/** The same as in kafkajs' own `socketFactory`. */
const keepAliveMs = 60_000

/** The TCP or TLS stream of one socket, or whatever the service's `socketFactory` gives. It fails as kafkajs' does. */
export class Stream {
  private socket: Duplex | undefined
  private timer: NodeJS.Timeout | undefined
  private isClosed = false
  private rejectOpening: ((error: unknown) => void) | undefined

  /** @param onEnd called if the stream ends or fails before `close()` */
  constructor(
    private readonly client: Client,
    private readonly config: Config,
    private readonly frames: ResponseFrames,
    private readonly onEnd: (error: Error) => void,
  ) {}

  open(): Promise<void> {
    const { ssl, sasl, connectionTimeout } = this.config
    this.config.log('debug', 'Connecting', { ssl: Boolean(ssl), sasl: Boolean(sasl) })
    return new Promise((resolve, reject) => {
      this.rejectOpening = reject
      this.timer = timers.setTimeout(this.timedOut, connectionTimeout)
      const onConnect = () => resolve(timers.clearTimeout(this.timer))
      this.client.functions.call('socketFactory', async () => this.listenTo(onConnect)).catch(reject)
    })
  }

  write(bytes: Buffer): void {
    this.socket!.write(bytes)
  }

  close(error: unknown): void {
    this.isClosed = true
    timers.clearTimeout(this.timer)
    this.rejectOpening?.(error)
    this.socket?.destroy()
  }

  readonly fail = ({ message, code, stack }: NodeJS.ErrnoException): void =>
    this.failWith(`Connection error: ${message}`, code, { stack })

  private readonly timedOut = () => this.failWith('Connection timeout')

  private failWith(message: string, code?: string, fields?: object): void {
    if (this.isClosed) return
    const { broker } = this.config
    this.config.log('error', message, fields)
    this.onEnd(new this.client.modules.errors.KafkaJSConnectionError(message, { broker, code }))
  }

  private readonly ended = () => {
    if (this.isClosed) return
    const { host, port } = this.config
    this.config.log('debug', 'Kafka server has closed connection')
    this.onEnd(new this.client.modules.errors.KafkaJSConnectionClosedError('Closed connection', { host, port }))
  }

  private listenTo(onConnect: () => void): void {
    try {
      const socket = this.create(onConnect)
      socket.on('data', data => this.frames.add(data))
      socket.on('error', this.fail)
      socket.on('timeout', this.timedOut)
      for (const event of ['end', 'close']) socket.on(event, this.ended)
      this.socket = socket
    } catch (error) {
      const message = `Failed to connect: ${(error as Error)?.message}`
      throw new this.client.modules.errors.KafkaJSConnectionError(message, { broker: this.config.broker })
    }
  }

  /** Only a socket's creator can give it `onread`. kafkajs' default factory is new for each client, so its source tells it. */
  private create(onConnect: () => void): Duplex {
    const { host, port, ssl, socketFactory } = this.config
    const { onread } = this.frames
    const isDefault = String(socketFactory) === String(this.client.modules.defaultSocketFactory())
    if (isDefault && !ssl) return net.connect({ host, port, onread }, onConnect).setKeepAlive(true, keepAliveMs)
    return socketFactory({ host, port, ssl: isDefault ? { ...Object(ssl), onread } : ssl, onConnect })
  }
}
