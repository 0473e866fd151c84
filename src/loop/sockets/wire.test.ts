import { EventEmitter } from 'node:events'
import { expect, jest, test } from '@jest/globals'
import { Kafka, type KafkaConfig, logLevel, PartitionAssigners } from 'kafkajs'
import type { KafkaJSCluster, ProtocolRequest } from '../../kafkajs/internals'
import { Writer } from '../../protocol/writer'
import { Reporter } from '../../report/reporter'
import { unguarded } from '../../support/background'
import { now } from '../../support/timing'
import { block, pass, useFakeTimers } from '../group/testing/fake-timers'
import { callOf } from '../requests/call'
import { Client } from './client'
import { progressBytes, requestSteps } from './response-watch'
import { Unanswered } from './unanswered'
import { closed, Wire } from './wire'
import { WrongBrokerSeries } from './wrong-broker'

const StockBroker = require('kafkajs/src/broker')
const [saslHandshake, apiVersions, saslAuthenticate] = [17, 18, 36]

const soon = (action: () => unknown) => void Promise.resolve().then(action)

function bytesOf(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  write(writer)
  return Buffer.from(writer.written)
}

const headerOf = (id: number, size: number) => bytesOf(writer => [4 + size, id].map(field => writer.int32(field)))

/** A broker that signs a client in by itself, and answers other requests when it is told to. */
class FakeBroker extends EventEmitter {
  readonly written: string[] = []
  /** By the number in a request, its correlation id. */
  private readonly ids = new Map<number, number>()
  private readonly startedAt = now()
  private expectsBare = false

  /** @param sessionMs null for a broker without SaslAuthenticate */
  constructor(private readonly sessionMs: number | null) {
    super()
  }

  write(frame: Buffer): void {
    if (this.expectsBare) {
      this.expectsBare = false
      this.written.push(JSON.stringify(String(frame.subarray(4))))
      soon(() => this.emit('data', Buffer.alloc(4)))
      return
    }
    const [apiKey, id] = [frame.readInt16BE(4), frame.readInt32BE(8)]
    const signIn = this.signIns[apiKey]
    if (signIn) soon(() => this.respond(id, bytesOf(signIn)))
    else this.ids.set(frame.at(-1)!, id)
    const name = apiKey === saslAuthenticate ? 'sign-in' : !signIn && String(frame.at(-1))
    if (name) this.written.push(`${name} at ${now() - this.startedAt}`)
  }

  answer(number: number, throttleMs = 0): void {
    const body = bytesOf(writer => writer.int32(throttleMs))
    this.respond(this.ids.get(number)!, body)
  }

  /** Sends only the header of a response with a body of `size` bytes. */
  begin(number: number, size: number): void {
    this.emit('data', headerOf(this.ids.get(number)!, size))
  }

  private respond(id: number, body: Buffer): void {
    this.emit('data', Buffer.concat([headerOf(id, body.length), body]))
  }

  private readonly signIns: Record<number, (writer: Writer) => void> = {
    [apiVersions]: writer => {
      const keys = this.sessionMs === null ? [saslHandshake] : [saslHandshake, saslAuthenticate]
      writer.int16(0)
      writer.int32(keys.length)
      for (const key of keys) for (const field of [key, 0, keys.length - 1]) writer.int16(field)
      writer.int32(0)
    },
    [saslHandshake]: writer => {
      this.expectsBare = this.sessionMs === null
      writer.int16(0)
      writer.strings(['PLAIN'])
    },
    [saslAuthenticate]: writer => {
      writer.int16(0)
      writer.nullableString(null)
      writer.int32(0)
      writer.int64(BigInt(this.sessionMs!))
    },
  }

  destroy() {}
  end() {}
  unref() {}
}

type Options = Partial<KafkaConfig> & { maxInFlightRequests?: number; sessionMs?: number | null; isRepeated?: boolean }

/** Opens the package's wire, or kafkajs' connection, and notes what it writes, settles and emits. */
async function start(
  { maxInFlightRequests, sessionMs = 0, isRepeated = false, ...options }: Options = {},
  isStock = false,
) {
  useFakeTimers()
  jest.setSystemTime(1_000_000)
  const broker = new FakeBroker(sessionMs)
  const socketFactory = ({ onConnect }: { onConnect(): void }) => {
    soon(onConnect)
    return broker as never
  }
  const config = { brokers: ['kafka:1'], logLevel: logLevel.NOTHING, requestTimeout: 1000, socketFactory, ...options }
  let cluster!: KafkaJSCluster
  const consumer = new Kafka(config).consumer({
    groupId: 'group',
    ...(maxInFlightRequests && { maxInFlightRequests }),
    partitionAssigners: [
      given => PartitionAssigners.roundRobin({ ...given, cluster: (cluster = given.cluster as never) }),
    ],
  })
  const sender = { options: {}, wrongBroker: new WrongBrokerSeries() }
  const reporter = new Reporter('group', cluster.rootLogger)
  const client = new Client(cluster, () => 0, unguarded, undefined, reporter)
  const unanswered = new Unanswered(() => isRepeated, unguarded)
  const wire = new Wire(client, await client.configOf(null), sender, unanswered, {
    answered() {},
    refused() {},
    broken() {},
  })
  const connectionPool = await cluster.connectionPoolBuilder.build()
  await (isStock ? new StockBroker({ connectionPool, logger: cluster.rootLogger }).connect() : wire.open())

  const outcomes: string[] = []
  const events: object[] = []
  for (const name of ['REQUEST', 'REQUEST_TIMEOUT', 'REQUEST_QUEUE_SIZE'] as const)
    consumer.on(consumer.events[name], ({ payload }) => events.push({ name, ...payload }))
  const send = (number: number, requestTimeout = 0) => {
    const buffer = Buffer.of(number)
    const request: ProtocolRequest = {
      request: { apiName: 'Heartbeat', apiKey: 12, apiVersion: 3, encode: async () => ({ buf: buffer, buffer }) },
      response: {
        decode: async bytes => ({ clientSideThrottleTime: bytes.readInt32BE() }),
        parse: async () => 'answered',
      },
      requestTimeout,
    }
    const response = isStock ? connectionPool.send(request) : wire.send(callOf(request), sender, false)
    void response.catch(String).then(outcome => outcomes.push(`${number} ${outcome}`))
    return pass()
  }
  return { wire, sender, broker, send, outcomes, events }
}

type Setting = Awaited<ReturnType<typeof start>>
const sasl = { mechanism: 'plain', username: 'orders', password: 'secret' } as const
const namesOf = (events: object[]) => events.map(event => (event as { name: string }).name)

test.each<[string, Options, (setting: Setting) => Promise<unknown>]>([
  [
    'requests beyond maxInFlightRequests',
    { maxInFlightRequests: 2 },
    async ({ send, broker }) => {
      for (const id of [0, 1, 2, 3]) await send(id)
      for (const id of [0, 1, 2, 3]) await pass(100).then(() => broker.answer(id))
    },
  ],
  [
    'requests while the client is throttled for longer than requestTimeout',
    {},
    async ({ send, broker }) => {
      for (const id of [0, 1]) await send(id)
      for (const [id, ms] of [2000, 500].entries()) broker.answer(id, ms)
      for (const id of [2, 3]) await pass().then(() => send(id))
      await pass(2500)
      for (const id of [2, 3]) broker.answer(id)
    },
  ],
  ['a timeout', {}, ({ send }) => send(0).then(() => pass(2000))],
  [
    'a request that may wait for longer than requestTimeout',
    {},
    ({ send, broker }) => send(0, 3000).then(() => pass(2900).then(() => broker.answer(0))),
  ],
  [
    'a slow response without enforceRequestTimeout',
    { enforceRequestTimeout: false },
    ({ send, broker }) => send(0).then(() => pass(3000).then(() => broker.answer(0))),
  ],
  [
    'the end of the connection',
    { maxInFlightRequests: 1 },
    async ({ send, broker }) => {
      for (const id of [0, 1]) await send(id)
      broker.emit('end')
    },
  ],
  [
    'a SASL session that is renewed before its end, behind a request in flight',
    { sasl, sessionMs: 5000, reauthenticationThreshold: 3000 },
    async ({ send, broker }) => {
      await pass(1900).then(() => send(0))
      for (const id of [1, 2]) await pass(100).then(() => send(id))
      for (const id of [0, 1, 2]) broker.answer(id)
    },
  ],
  [
    'a SASL session without an end, and a reauthenticationThreshold from an unset variable',
    { sasl, reauthenticationThreshold: Number.NaN },
    ({ send, broker }) => send(0).then(() => broker.answer(0)),
  ],
  [
    'SASL with a broker before Kafka 1.0',
    { sasl, sessionMs: null },
    ({ send, broker }) => send(0).then(() => broker.answer(0)),
  ],
])('writes, settles and emits the same as kafkajs for %s', async (_, options, act) => {
  const resultOf = async (isStock: boolean) => {
    const setting = await start(options, isStock)
    await act(setting)
    await pass()
    jest.clearAllTimers()
    // Only kafkajs numbers a request after the renewal for which it waits.
    const events = setting.events.map(event => ({ ...event, ...(options.sasl && { correlationId: 0 }) }))
    return { written: setting.broker.written, outcomes: setting.outcomes, events }
  }
  const ours = await resultOf(false)
  expect(ours).toEqual(await resultOf(true))
  expect(ours.outcomes).not.toEqual([])
})

test('a session that is shorter than reauthenticationThreshold is not renewed twice in a second', async () => {
  const { send, broker } = await start({ sasl, sessionMs: 5000, enforceRequestTimeout: false })
  for (const id of [0, 1, 2]) await pass(600).then(() => send(id))
  expect(broker.written).toEqual(['sign-in at 0', '0 at 600', 'sign-in at 1200', '1 at 1200', '2 at 1800'])
})

test('a reauthenticationThreshold that is no number counts as the default', async () => {
  const options = { sasl, sessionMs: 12_000, reauthenticationThreshold: Number.NaN, enforceRequestTimeout: false }
  const { send, broker } = await start(options)
  for (const id of [0, 1]) await pass(1500).then(() => send(id))
  expect(broker.written).toEqual(['sign-in at 0', '0 at 1500', 'sign-in at 3000', '1 at 3000'])
})

test('the time limit of a request begins when it is sent', async () => {
  const { send, broker, outcomes } = await start({ maxInFlightRequests: 1 })
  for (const id of [0, 1]) await send(id)
  await pass(900).then(() => broker.answer(0))
  await pass(1000)
  expect(outcomes).toEqual(['0 answered'])
  await pass(10)
  expect(outcomes[1]).toMatch(/timed out/)
})

test.each([
  ['is still being repeated', true, ['REQUEST_TIMEOUT']],
  ['is no longer needed', false, []],
])('a request that is given up for its silence, and %s at requestTimeout', async (_, isRepeated, expected) => {
  const { send, outcomes, events } = await start({ requestTimeout: 30_000, isRepeated })
  await send(0).then(() => pass(29_900))
  expect({ outcomes, events }).toEqual({ outcomes: [expect.stringMatching('no response')], events: [] })
  await pass(200)
  expect(namesOf(events)).toEqual(expected)
})

test.each([
  [0, 30_000],
  [50_000, 50_000],
])('an abandoned request that the broker may hold for %i ms times out after %i ms', async (waitMs, timeoutMs) => {
  const { wire, sender, send, events } = await start({ requestTimeout: 30_000, isRepeated: true })
  await send(0, waitMs).then(() => pass(4000))
  wire.abandon(sender)
  await pass(timeoutMs - 4100)
  expect(events).toEqual([])
  await pass(200)
  expect(namesOf(events)).toEqual(['REQUEST_TIMEOUT'])
})

test('a stream without bytesRead is not cut off in the middle of a slow response', async () => {
  const { send, broker, outcomes } = await start({ requestTimeout: 60_000 })
  await send(0)
  for (const byte of [0, 0, 0, 8, 0, 0, 0, 1, 0, 0, 0, 0])
    await pass(3000).then(() => broker.emit('data', Buffer.of(byte)))
  await pass()
  expect(outcomes).toEqual(['0 answered'])
})

/** Sends two requests. The first response has ten pieces, of which `count` come, each just within `requestTimeout`. */
async function arrives(pieceBytes: number, count: number) {
  const setting = await start()
  const { send, broker } = setting
  for (const id of [0, 1]) await send(id)
  broker.begin(0, 10 * pieceBytes)
  for (let i = 0; i < count; i++) await pass(990).then(() => broker.emit('data', Buffer.alloc(pieceBytes)))
  return setting
}

test('a response that is still arriving does not time out, nor does the request behind it', async () => {
  const { broker, outcomes, events } = await arrives(progressBytes, 10)
  await pass(900).then(() => broker.answer(1))
  await pass()
  expect(outcomes).toEqual(['0 answered', '1 answered'])
  expect(namesOf(events)).toEqual(['REQUEST', 'REQUEST'])
})

test('a response that trickles times out', async () => {
  const { outcomes, events } = await arrives(progressBytes - 100, 1)
  await pass(20)
  expect(outcomes[0]).toMatch(/timed out/)
  expect(namesOf(events)).toContain('REQUEST_TIMEOUT')
})

test('a response that stops arriving times out requestTimeout later', async () => {
  const { outcomes } = await arrives(progressBytes, 5)
  await pass(990)
  expect(outcomes).toEqual([])
  await pass(20)
  expect(outcomes[0]).toMatch(/timed out/)
})

test("the bytes of an earlier response do not count for the next request's", async () => {
  const { send, broker, outcomes } = await start()
  for (const id of [0, 1]) {
    await send(id).then(() => broker.begin(id, (progressBytes * 3) / 4 + id))
    await pass(900).then(() => broker.emit('data', Buffer.alloc((progressBytes * 3) / 4)))
  }
  await pass(110)
  expect(outcomes).toEqual(['0 answered', expect.stringMatching('timed out')])
})

test('a request outlasts a block of the process, and a dead socket outlasts only a few', async () => {
  const { send, broker, outcomes } = await start()
  await send(0).then(() => block(60_000))
  await pass(700).then(() => broker.answer(0))
  await send(1)
  expect(outcomes).toEqual(['0 answered'])
  for (let i = 0; i <= requestSteps; i++) {
    block(8000)
    await jest.advanceTimersToNextTimerAsync()
  }
  await pass(1)
  expect(outcomes[1]).toMatch(/timed out/)
})

test('a socket that is closed with requests in flight leaves no timer behind', async () => {
  const { send, wire } = await start()
  for (const id of [0, 1]) await send(id)
  wire.close(closed())
  await pass()
  expect(jest.getTimerCount()).toBe(0)
})
