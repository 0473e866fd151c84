import { expect, jest, test } from '@jest/globals'
import type { KafkaJSConnection } from '../../kafkajs/internals'
import { unguarded } from '../../support/background'
import { now } from '../../support/timing'
import { pass, useFakeTimers } from '../group/testing/fake-timers'
import { RequestQueue } from './request-queue'
import { silenceWatches } from './silent-connections'

const StockQueue = require('kafkajs/src/network/requestQueue')
const Emitter = require('kafkajs/src/instrumentation/emitter')

const eventNames = ['network.request', 'network.request_timeout', 'network.request_queue_size']
const apiOf = (apiName: string) => ({ apiName, apiKey: 1, apiVersion: 11 })

/** Makes the package's queue, or kafkajs', and notes what it writes, settles and emits. */
function start(options: object = {}, isStock = false) {
  useFakeTimers()
  jest.setSystemTime(1_000_000)
  const startedAt = now()
  const written: string[] = []
  const outcomes: string[] = []
  const events: object[] = []
  const instrumentationEmitter = new Emitter()
  for (const name of eventNames)
    instrumentationEmitter.addListener(name, ({ payload }: { payload: object }) => events.push({ name, ...payload }))
  const place = { broker: 'kafka:1', clientId: 'client' }
  const logger = { debug() {}, warn: jest.fn() }
  const settings = { requestTimeout: 1000, enforceRequestTimeout: true, maxInFlightRequests: null, ...options }
  const stock = new StockQueue({ ...settings, ...place, logger, instrumentationEmitter })
  const write = ([id]: Iterable<number>) => written.push(`${id} at ${now() - startedAt}`)
  const connection = { ...place, requestQueue: stock, socket: { write, destroy() {} } } as unknown as KafkaJSConnection
  const silence = silenceWatches(() => 0, unguarded)(connection)
  const read = ({ correlationId }: { correlationId: number }) => outcomes.push(`${correlationId} answered`)
  const queue = isStock ? undefined : new RequestQueue(connection, silence, read)
  stock.scheduleRequestTimeoutCheck()

  const send = (correlationId: number, waitMs = 0, api = apiOf('Fetch')) => {
    const frame = Buffer.of(correlationId)
    const reject = (error: unknown) => outcomes.push(`${correlationId} ${error}`)
    const entry = { ...api, correlationId, resolve: read, reject }
    if (queue) queue.add({ api, correlationId, frame, waitMs, createdAt: now(), sentAt: 0, reject })
    else stock.push({ entry, expectResponse: true, requestTimeout: waitMs, sendRequest: () => write(frame) })
  }
  const answer = (correlationId: number) =>
    queue ? queue.received(correlationId, 9, []) : stock.fulfillRequest({ correlationId, size: 9 })
  const throttle = (ms: number) => (queue ? queue.throttle(ms) : stock.maybeThrottle(ms))
  return { stock, silence, send, answer, throttle, written, outcomes, events, logger }
}

type Setting = ReturnType<typeof start>

test.each<[string, object, (setting: Setting) => Promise<unknown>]>([
  [
    'requests beyond maxInFlightRequests',
    { maxInFlightRequests: 2 },
    async ({ send, answer }) => {
      for (const id of [0, 1, 2, 3]) send(id)
      for (const id of [0, 1, 2, 3]) await pass(100).then(() => answer(id))
    },
  ],
  [
    'requests while the client is throttled for longer than requestTimeout',
    {},
    async ({ send, answer, throttle }) => {
      for (const ms of [2000, 500]) throttle(ms)
      for (const id of [0, 1]) send(id)
      await pass(2500)
      for (const id of [0, 1]) answer(id)
    },
  ],
  [
    'a timeout, a request that may wait for longer, and a late response',
    {},
    async ({ send, answer }) => {
      send(0, 3000)
      send(1)
      await pass(2900)
      for (const id of [0, 1]) answer(id)
    },
  ],
  [
    'a slow response without enforceRequestTimeout',
    { enforceRequestTimeout: false },
    async ({ send, answer }) => {
      send(0)
      await pass(3000).then(() => answer(0))
    },
  ],
  [
    'the end of the connection',
    { maxInFlightRequests: 1 },
    async ({ send, stock }) => {
      for (const id of [0, 1]) send(id)
      const emptied = stock.waitForPendingRequests()
      stock.rejectAll(new Error('closed'))
      await emptied
    },
  ],
])('writes, settles and emits the same as kafkajs for %s', async (_, options, act) => {
  const resultOf = async (isStock: boolean) => {
    const setting = start(options, isStock)
    await act(setting)
    jest.clearAllTimers()
    const { written, outcomes, events, logger } = setting
    return { written, outcomes, events, warnings: logger.warn.mock.calls }
  }
  expect(await resultOf(false)).toEqual(await resultOf(true))
})

test('each request times out by its own time, which begins when it is sent', async () => {
  const { send, written, outcomes } = start({ maxInFlightRequests: 1 })
  for (const id of [0, 1]) send(id)
  await pass(2001)
  expect([written, outcomes.length]).toEqual([['0 at 0', '1 at 1001'], 1])
  await pass(1)
  expect(outcomes).toHaveLength(2)
})

test('a socket that is closed with requests in flight leaves no timer behind', () => {
  const { send, silence, stock } = start()
  send(0, 0, apiOf('Heartbeat'))
  send(1, 0, apiOf('JoinGroup'))
  silence.close()
  stock.rejectAll(new Error('closed'))
  stock.destroy()
  expect(jest.getTimerCount()).toBe(0)
})
