/**
 * Preloaded into examples/transactions.js. After a SIGUSR2, the fault that FAULT names hits the next transaction.
 * A SIGHUP prints the number of open sockets.
 * Sessions are short. Transactions time out later than a test's waits, so a test fails if nobody ends an open one.
 */
import { writeSync } from 'node:fs'
import { Kafka, KafkaJSError } from 'kafkajs'

const Broker = require('kafkajs/src/broker')

/** For each fault, the request after whose response the fault happens. */
const faults = {
  'freeze after send()': { request: 'produce', strike: () => process.kill(process.pid, 'SIGSTOP') },
  'kill before commit()': { request: 'txnOffsetCommit', strike: () => process.kill(process.pid, 'SIGKILL') },
  'lost response to send()': { request: 'produce', strike: () => lose('Produce') },
  'lost response to commit()': { request: 'endTxn', strike: () => lose('EndTxn') },
}
export type Fault = keyof typeof faults

/** Fails as kafkajs does if a connection breaks after the broker has carried a request out. */
function lose(api: string): never {
  throw Object.assign(new KafkaJSError(`The response to ${api} is lost`), { name: 'KafkaJSConnectionError' })
}

process.once('SIGUSR2', () => {
  const { request, strike } = faults[process.env.FAULT as Fault]
  const original = Broker.prototype[request]
  Broker.prototype[request] = async function (...args: unknown[]) {
    const response = await original.apply(this, args)
    Broker.prototype[request] = original
    writeSync(1, 'The fault strikes\n')
    strike()
    return response
  }
  console.log('The fault is armed')
})

process.on('SIGHUP', () => {
  const sockets = process.getActiveResourcesInfo().filter(type => type === 'TCPSocketWrap')
  console.log(`${sockets.length} sockets`)
})

const { consumer, producer } = Kafka.prototype
Kafka.prototype.consumer = function (config) {
  return consumer.call(this, { ...config, sessionTimeout: 6000, heartbeatInterval: 500 })
}
Kafka.prototype.producer = function (config) {
  return producer.call(this, { ...config, transactionTimeout: 900_000 })
}
