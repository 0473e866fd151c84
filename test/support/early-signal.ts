/**
 * Preloaded into an example, sends the process a SIGTERM at the moment of its start that MOMENT names. The consumers
 * read the topic OWN_TOPIC in groups of their own, so that they disturb no other test of that example.
 */
import { randomUUID } from 'node:crypto'
import { createRequire } from 'node:module'
import net, { type NetConnectOpts, Socket } from 'node:net'

// An example with packages of its own has another copy of kafkajs.
// The thread of a loader such as tsx also runs this file, and has no arguments.
const load = createRequire(process.argv[1] ?? __filename)
const apiKeys = { Metadata: 3, JoinGroup: 11, ApiVersions: 18 }
let signalled: Promise<unknown> | undefined

/** Sends the signal, only once. Resolves when the example's listener has been called. */
const signal = () =>
  (signalled ??= new Promise(resolve => {
    process.once('SIGTERM', () => setImmediate(resolve))
    console.error('Sending SIGTERM')
    process.kill(process.pid, 'SIGTERM')
  }))

/** Sends the signal at the response to a request of `api` that contains `text`. The client gets it late, or never. */
function holdResponses(api: keyof typeof apiKeys, { text = /(?:)/, forever = false } = {}) {
  const { write, emit } = Socket.prototype
  const held = new WeakSet<Socket>()
  Socket.prototype.write = function (...args: unknown[]) {
    if (this.remotePort === Number(process.env.PGPORT)) return Reflect.apply(write, this, args)
    // A request begins with four bytes for its size, and two for its API key.
    const [bytes] = args
    if (Buffer.isBuffer(bytes) && bytes.readInt16BE(4) === apiKeys[api] && text.test(String(bytes))) held.add(this)
    return Reflect.apply(write, this, args)
  }
  Socket.prototype.emit = function (...args: unknown[]) {
    if (args[0] !== 'data' || !held.has(this)) return Reflect.apply(emit, this, args)
    void signal().then(() => forever || Reflect.apply(emit, this, args))
    return true
  }
  // A socket with `onread` would emit no data, so it is made without, and its callback gets them from the event.
  const { connect } = net
  net.connect = ((...args: [NetConnectOpts, () => void]) => {
    if (!args[0]?.onread) return connect(...args)
    const { onread, ...options } = args[0]
    return connect(options, args[1]).on('data', data => {
      const buffer = onread.buffer as Buffer
      onread.callback(data.copy(buffer), buffer)
    })
  }) as typeof connect
}

const moments = {
  'during a slow connect()': () => holdResponses('ApiVersions'),
  'during subscribe()': () => holdResponses('Metadata'),
  // Only a JoinGroup with a member id, which is the client id and a UUID, makes the consumer a member.
  'during the first join': () => holdResponses('JoinGroup', { text: /-\w{8}-\w{4}-.*sticky/s, forever: true }),
}
export type Moment = keyof typeof moments
moments[process.env.MOMENT as Moment]()

const { Kafka }: typeof import('kafkajs') = load('kafkajs')
const create = Kafka.prototype.consumer
Kafka.prototype.consumer = function (config) {
  const groupId = randomUUID()
  if (config.partitionAssigners) console.error(`Own group: ${groupId}`)
  const consumer = create.call(this, { ...config, groupId })
  const { subscribe } = consumer
  consumer.subscribe = () => subscribe({ topics: [process.env.OWN_TOPIC!] })
  return consumer
}
