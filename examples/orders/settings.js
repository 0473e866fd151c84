'use strict'
// Shared settings of the programs in this folder, read from environment variables.
const { hostname } = require('node:os')
const { Kafka, logLevel } = require('kafkajs')
const pino = require('pino')

const env = process.env
const name = env.NAME ?? hostname()
// The logger writes synchronously, so that the log of a killed consumer still shows every record that it has handled.
const logger = pino({ level: env.LOG_LEVEL ?? 'info', base: { instance: name } }, pino.destination({ sync: true }))

exports.logger = logger
exports.topic = env.TOPIC ?? 'orders'
exports.partitions = Number(env.PARTITIONS ?? 12)

exports.groupId = env.GROUP ?? 'orders-service'
exports.stockGroupId = `${exports.groupId}-stock`
// All are below kafkajs' defaults, so that the demo reacts sooner. An idle stock consumer notices a rebalance or stop()
// only when a fetch returns.
exports.timeouts = {
  sessionTimeout: Number(env.SESSION_TIMEOUT_MS ?? 6000),
  heartbeatInterval: 500,
  maxWaitTimeInMs: 500,
}

const config = {
  clientId: name,
  brokers: (env.BROKERS ?? '127.0.0.1:9092').split(','),
  // kafkajs logs through pino too, but only warnings and errors: this package's lines already describe each rebalance.
  logLevel: logLevel.WARN,
  logCreator:
    () =>
    ({ namespace, label, log: { message, timestamp, ...fields } }) =>
      logger[label.toLowerCase()]({ namespace, ...fields }, message),
  // Retries are few and short, so that the client soon gives up on a dead broker, restarts and finds the live brokers.
  retry: { retries: 5, initialRetryTime: 100, maxRetryTime: 1000 },
}

exports.kafka = new Kafka(config)
/** A client for the parts around the example. It outlasts a slow broker, and does not log each failed attempt. */
exports.silentKafka = new Kafka({ ...config, logLevel: logLevel.NOTHING, retry: { ...config.retry, retries: 100 } })
