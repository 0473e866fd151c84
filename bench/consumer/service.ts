/** The child process that `npm run bench:consumer` measures. It runs one consumer, configured by a row of rows.ts. */
import { createRequire } from 'node:module'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import type { Readable } from 'node:stream'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { gunzipSync } from 'node:zlib'
import type { Consumer, ConsumerRunConfig } from 'kafkajs'
import { percentile } from '../../test/support/figures'
import { now, sleep } from '../../test/support/wait'
import type { Backlog } from '../live/broker'
import { consumerOf, cpuSeconds, peakMegabytes, serve, type Target } from '../live/measured'
import { countFetches, habits } from './asking-again'
import { fetchBare } from './bare-socket'
import { handleFromMemory } from './from-memory'
import { type Figures, idle, type Row, steady } from './rows'
import type { Client, OtherClient } from './sides'

let consumer: Consumer
let finish: (figures: Figures) => void
let figures: Promise<Figures>
const loopDelay = monitorEventLoopDelay({ resolution: 1 })

/** Measures as many further records as the first time. */
let repeat: () => void

let received = 0
let onReceived = () => {}

let start: { ms: number; cpu: number }
function startClock() {
  start = { ms: now(), cpu: cpuSeconds() }
}

/** A record, whose value is a string with kafka-ts, and a Buffer with the other clients. */
type Received = { value: Buffer | string | null }

function liveBufferMegabytes(): number {
  setFlagsFromString('--expose-gc')
  // The memory of buffers is freed in the background, and the second collection waits for that.
  runInNewContext('gc(), gc()')
  return process.memoryUsage().arrayBuffers / 2 ** 20
}

const ballast: object[] = []

function handlerFor({ delay, load, traffic, shows }: Row) {
  const { warmUpRecords, perSecond, settleSeconds, seconds } = { ...steady, ...traffic }
  // The consumer is measured for `records` records after the first `warmUp`.
  const records = typeof load === 'string' ? perSecond * seconds : load.records
  const warmUp = load === 'steady' ? warmUpRecords + perSecond * settleSeconds : 0
  const waits: number[] = []
  startClock()
  let handled = -warmUp
  let calls = 0
  let liveBuffers = 0
  const measuresBuffers = shows.includes('liveBuffers')
  repeat = () => {
    handled = -1
    waits.length = 0
  }
  return async (partition: number, messages: Received[]) => {
    if (handled >= records) return
    received += messages.length
    onReceived()
    const isSlow = delay && (delay.partition ?? partition) === partition
    if (handled < 0) startClock()
    else if (load === 'steady' && !isSlow) for (const { value } of messages) waits.push(now() - Number(value))
    if (isSlow && ++calls % delay.everyCalls === 0) {
      await sleep(delay.ms)
      if (measuresBuffers) liveBuffers = Math.max(liveBuffers, liveBufferMegabytes())
    }
    handled += messages.length
    if (handled < records) return
    finish({
      ms: now() - start.ms,
      cpuMs: 1000 * (cpuSeconds() - start.cpu),
      liveBuffers,
      recordsPerSecond: (handled * 1000) / (now() - start.ms),
      cpuPerRecord: ((cpuSeconds() - start.cpu) * 1e6) / handled,
      coreShare: (100 * (cpuSeconds() - start.cpu)) / ((now() - start.ms) / 1000),
      p99Wait: percentile(waits, 0.99),
      peakMemory: peakMegabytes(),
    })
  }
}

function runConfigFor(row: Row): ConsumerRunConfig {
  const handle = handlerFor(row)
  return row.eachBatch
    ? { ...row.run, eachBatch: ({ batch }) => handle(batch.partition, batch.messages) }
    : { ...row.run, eachMessage: ({ partition, message }) => handle(partition, [message]) }
}

type Job = Omit<Target, 'contender'> & { topic: string; row: Row }

async function startKafkajs(contender: Target['contender'], { topic, row, ...target }: Job) {
  if (row.hasOwnCodec) {
    const { CompressionCodecs, CompressionTypes }: typeof import('kafkajs') = require('kafkajs')
    CompressionCodecs[CompressionTypes.GZIP] = () => ({ decompress: async (bytes: Buffer) => gunzipSync(bytes) })
  }
  consumer = consumerOf({ ...target, contender }, row.consumer)
  consumer.on(consumer.events.CRASH, ({ payload }) => console.error(`${contender} crashed: ${payload.error}`))
  if (row.hasListener) consumer.on(consumer.events.GROUP_JOIN, () => {})
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run(row.habit ? habits[row.habit].run(consumer) : runConfigFor(row))
  // `run()` resolves when the consumer has joined.
  if (row.warmUp) startClock()
}

async function startConfluent({ folder, settings }: OtherClient, { broker, groupId, topic, row }: Job) {
  const { Kafka, logLevel } = require(folder).KafkaJS
  const kafka = new Kafka({ kafkaJS: { brokers: [broker], logLevel: logLevel.ERROR } })
  // The clock starts at the assignment, so that the time to join does not count against this client.
  consumer = kafka.consumer({ kafkaJS: { groupId, fromBeginning: true }, rebalance_cb: startClock, ...settings })
  await consumer.connect()
  await consumer.subscribe({ topic })
  await consumer.run(runConfigFor(row))
}

async function startPlatformatic({ folder, settings }: OtherClient, { broker, credentials, groupId, topic, row }: Job) {
  const { Consumer } = createRequire(`${folder}/`)('@platformatic/kafka')
  const security = credentials && { tls: credentials.ssl, sasl: { ...credentials.sasl, mechanism: 'PLAIN' } }
  const client = new Consumer({
    clientId: 'platformatic',
    bootstrapBrokers: [broker],
    groupId,
    ...security,
    ...settings,
  })
  const inBatches = row.isLikeForLike && row.eachBatch
  const stream: Readable = await client.consume({
    topics: [topic],
    mode: 'earliest',
    ...(inBatches && { batch: 1000 }),
  })
  const handle = handlerFor(row)
  async function awaitEach() {
    for await (const each of stream) await handle(each.partition, inBatches ? each.messages : [each])
  }
  // A `data` listener is the fastest way to read this client, and the one in its own benchmark. It awaits nothing.
  if (row.isLikeForLike) void awaitEach()
  else stream.on('data', message => handle(message.partition, [message]))
}

async function startKafkaTs({ folder, settings }: OtherClient, { broker, groupId, topic, row }: Job) {
  const { createKafkaClient, setTracer } = require(folder)
  // The clock starts when the consumer has joined. `startConsumer()` resolves earlier, and no event tells of the join.
  setTracer({
    startActiveSpan: (module: string, method: string, _: unknown, call: () => Promise<void>) =>
      module === 'ConsumerGroup' && method === 'join' ? call().then(startClock) : call(),
  })
  const handle = handlerFor(row)
  // This client passes the records of all partitions of a fetch to one call. It has nothing like `eachMessage`.
  async function onBatch(messages: ({ partition: number } & Received)[]) {
    if (row.eachBatch) await handle(messages[0]!.partition, messages)
    else for (const message of messages) await handle(message.partition, [message])
  }
  const [host, port] = broker.split(':')
  const kafka = createKafkaClient({ clientId: 'kafka-ts', bootstrapServers: [{ host, port: Number(port) }] })
  await kafka.startConsumer({ groupId, topics: [topic], fromBeginning: true, onBatch, ...settings })
}

async function startBare({ broker, topic, row }: Job) {
  const handle = handlerFor(row)
  await fetchBare(broker, topic, (row.load as Backlog).partitions, length => handle(0, { length } as Received[]))
  startClock()
}

const startOther = { confluent: startConfluent, platformatic: startPlatformatic, 'kafka-ts': startKafkaTs }

const commands = {
  start({ client, ...job }: Job & { client: Client }) {
    figures = new Promise(resolve => (finish = resolve))
    // Each takes about 100 bytes.
    while (ballast.length < (job.row.ballastMegabytes ?? 0) * 10_000) ballast.push({ name: `${Math.random()}`, of: [] })
    // The monitor's timer would add to the CPU time of the other rows.
    if (job.row.shows.includes('longestStall')) loopDelay.enable()
    if (client === 'bare') return startBare(job)
    if (client === 'memory')
      return handleFromMemory(job.row.load as Backlog, Boolean(job.row.eachBatch), handlerFor(job.row))
    return typeof client === 'string' ? startKafkajs(client, job) : startOther[client.name](client, job)
  },
  countFetches: (habit: keyof typeof habits) => countFetches(consumer, habit),
  disconnect: () => consumer.disconnect(),
  async untilReceived(records: number) {
    while (received < records) await new Promise<void>(resolve => (onReceived = resolve))
  },
  async figures(): Promise<Figures> {
    const measured = await figures
    // The monitor learns of the last stall only when its timer runs again.
    await sleep(2)
    return { ...measured, longestStall: loopDelay.max / 1e6 }
  },
  measureAgain(): Promise<Figures> {
    repeat()
    return new Promise(resolve => (finish = resolve))
  },
  async countRequests(): Promise<Figures> {
    let requests = 0
    await sleep(idle.warmUpSeconds * 1000)
    consumer.on(consumer.events.REQUEST, () => requests++)
    await sleep(idle.seconds * 1000)
    return { requestsPerMinute: (requests * 60) / idle.seconds }
  },
}
export type ServiceCommands = typeof commands
serve(commands)
