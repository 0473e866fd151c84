/**
 * Preloaded into a recipe for transactions. After a SIGUSR2, the fault that FAULT names hits the next transaction.
 * A SIGHUP prints the number of open sockets.
 * Sessions are short. Transactions time out later than a test's waits, so a test fails if nobody ends an open one.
 * With OWN_TIMEOUTS, the recipe keeps its own instead.
 */
import { writeSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { Kafka, KafkaJSError } from 'kafkajs'

type Request = Record<string, unknown>
type Send = (request?: Request) => Promise<unknown>

const Broker = require('kafkajs/src/broker')
const { createErrorFromCode } = require('kafkajs/src/protocol/error')

const CONCURRENT_TRANSACTIONS = 51

/** Lets `action` handle the next request of kafkajs' method `Broker#name` that `matches`. `send` really sends it. */
function atNext(name: string, action: (send: Send, request: Request) => unknown, matches = (_: Request) => true) {
  const original = Broker.prototype[name]
  Broker.prototype[name] = async function (request: Request) {
    if (!matches(request)) return original.call(this, request)
    Broker.prototype[name] = original
    return action((sent = request) => original.call(this, sent), request)
  }
}

const report = (line: string) => writeSync(1, `${line}\n`)

/** Calls `strike` when a broker has carried out the next request of the method `name`. */
function afterNext(name: string, strike: () => unknown) {
  atNext(name, async send => {
    // The broker may still be finishing the previous transaction. kafkajs then retries.
    const response = await send().catch(error => {
      afterNext(name, strike)
      throw error
    })
    report('The fault strikes')
    strike()
    return response
  })
}

/** Fails as kafkajs does if a connection breaks before a response has come. */
function breakConnection(): never {
  throw Object.assign(new KafkaJSError('The connection has broken'), { name: 'KafkaJSConnectionError' })
}

/** The next metadata come from a broker that has not heard yet of any partition but the first. */
function outdateMetadata() {
  atNext('metadata', async send => {
    const metadata = (await send()) as { topicMetadata: { partitionMetadata: { partitionId: number }[] }[] }
    for (const topic of metadata.topicMetadata)
      topic.partitionMetadata = topic.partitionMetadata.filter(({ partitionId }) => partitionId === 0)
    return metadata
  })
}

/** The producer gives up on a request, which then reaches the broker right after the request with the next offset. */
function delayOffsets() {
  atNext('txnOffsetCommit', (_, late) => {
    async function overtake(send: Send) {
      await send()
      await send(late).catch(() => {})
      report('The late request has arrived')
    }
    atNext('txnOffsetCommit', overtake, ({ topics }) => !isDeepStrictEqual(topics, late.topics))
    report('The fault strikes')
    breakConnection()
  })
}

/** The coordinator refuses the first of these requests, as it does while it finishes the previous transaction. */
function refuseFirstOf(...names: string[]) {
  let hasRefused = false
  for (const name of names)
    atNext(name, send => {
      if (hasRefused) return send()
      hasRefused = true
      report('The fault strikes')
      throw createErrorFromCode(CONCURRENT_TRANSACTIONS)
    })
}

/** A send() loses its response. The response to its retry comes only when another producer sends. */
function overlapRetry() {
  afterNext('produce', () => {
    atNext('produce', async send => {
      const response = await send()
      report('The retry is waiting')
      await new Promise(resolve => atNext('produce', other => other().finally(() => resolve(undefined))))
      return response
    })
    breakConnection()
  })
}

let freezesBeforeTransaction = false

const faults = {
  'busy coordinator': () => refuseFirstOf('addPartitionsToTxn', 'addOffsetsToTxn'),
  'busy coordinator at sendOffsets()': () => refuseFirstOf('addOffsetsToTxn'),
  'freeze before transaction()': () => (freezesBeforeTransaction = true),
  'freeze after send()': () => afterNext('produce', () => process.kill(process.pid, 'SIGSTOP')),
  'kill before commit()': () => afterNext('txnOffsetCommit', () => process.kill(process.pid, 'SIGKILL')),
  'lost response to send()': () => afterNext('produce', breakConnection),
  'slow retry of send()': overlapRetry,
  'lost response to commit()': () => afterNext('endTxn', breakConnection),
  'late sendOffsets()': delayOffsets,
  'old metadata in a retry': () =>
    afterNext('addPartitionsToTxn', () => {
      outdateMetadata()
      breakConnection()
    }),
}
export type Fault = keyof typeof faults

process.once('SIGUSR2', () => {
  faults[process.env.FAULT as Fault]()
  report('The fault is armed')
})

process.on('SIGHUP', () => {
  const sockets = process.getActiveResourcesInfo().filter(type => type === 'TCPSocketWrap')
  report(`${sockets.length} sockets`)
})

const { consumer, producer } = Kafka.prototype
const unlessOwn = (timeouts: object) => (process.env.OWN_TIMEOUTS ? {} : timeouts)
Kafka.prototype.consumer = function (config) {
  return consumer.call(this, { ...config, ...unlessOwn({ sessionTimeout: 6000, heartbeatInterval: 500 }) })
}
Kafka.prototype.producer = function (config) {
  const created = producer.call(this, { ...config, ...unlessOwn({ transactionTimeout: 900_000 }) })
  const { transaction } = created
  created.transaction = () => {
    if (freezesBeforeTransaction) {
      freezesBeforeTransaction = false
      report('The fault strikes')
      process.kill(process.pid, 'SIGSTOP')
    }
    return transaction()
  }
  return created
}
