import net from 'node:net'
import type { Duplex } from 'node:stream'
import type { Client, Config } from './client'
import { setOpeningTimeout } from './deadline'
import type { ResponseFrames } from './response-frames'

/** The same as in kafkajs' own `socketFactory`. */
const keepAliveMs = 60_000
/** Bun and Deno accept the option `onread`, but do not read into its buffer as Node does. */
const hasOnread = !process.versions.bun && !process.versions.deno

/** The TCP or TLS stream of one socket, or whatever the service's `socketFactory` gives. It fails as kafkajs' does. */
export class Stream {
  private socket: (Duplex & { unref?(): void }) | undefined
  private cancelTimeout: (() => void) | undefined
  private isConnected = false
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
      this.cancelTimeout = setOpeningTimeout(this.timedOut, connectionTimeout, true)
      const onConnect = () => {
        this.cancelTimeout?.()
        // A `socketFactory` may connect its socket late, which revives a destroyed one.
        if (this.isClosed) this.socket?.destroy()
        this.isConnected = true
        resolve()
      }
      this.client.functions.call('socketFactory', async () => this.listenTo(onConnect)).catch(reject)
    })
  }

  write(bytes: Buffer): void {
    this.socket!.write(bytes)
  }

  close(error: unknown): void {
    this.isClosed = true
    this.cancelTimeout?.()
    this.rejectOpening?.(error)
    this.socket?.destroy()
    this.socket?.unref?.()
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
      // If a TLS handshake is cut off, the error that says so comes after `end`.
      socket.on('end', () => this.isConnected && this.ended())
      socket.on('close', this.ended)
      this.socket = socket
    } catch (error) {
      const message = `Failed to connect: ${(error as Error)?.message}`
      throw new this.client.modules.errors.KafkaJSConnectionError(message, { broker: this.config.broker })
    }
  }

  /**
   * Only a socket's creator can give it `onread`, so kafkajs' default `socketFactory` is treated specially. That
   * function is new for each client, so it is recognized by its source text.
   */
  private create(onConnect: () => void): Duplex {
    const { host, port, ssl, socketFactory } = this.config
    const { onread } = this.frames
    const isDefault = hasOnread && String(socketFactory) === String(this.client.modules.defaultSocketFactory())
    if (isDefault && !ssl) return net.connect({ host, port, onread }, onConnect).setKeepAlive(true, keepAliveMs)
    return socketFactory({ host, port, ssl: isDefault ? { ...Object(ssl), onread } : ssl, onConnect })
  }
}
