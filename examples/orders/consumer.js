'use strict'
// One instance of a service that handles orders. The environment variable ASSIGNOR chooses the partition assignor. The
// log lines with "event":"rebalance" and "event":"assignment" say what each rebalance did.
const { createServer } = require('node:http')
const client = require('prom-client')
const assignors = require('kafkajs-sticky-assignor')
const { prometheusMetrics } = require('kafkajs-sticky-assignor/metrics')
const { kafka, logger, topic } = require('./settings')

const { ASSIGNOR = 'cooperative-sticky', GROUP, VERSION, HAND_OVER_TIMEOUT_MS, METRICS_PORT } = process.env
const timeoutMs = HAND_OVER_TIMEOUT_MS ? Number(HAND_OVER_TIMEOUT_MS) : undefined
const choices = {
  sticky: assignors.stickyAssignor,
  'cooperative-sticky': assignors.cooperativeStickyAssignor,
  range: assignors.rangeAssignor,
  roundrobin: assignors.roundRobinAssignor,
  kafkajs: () => undefined,
}
if (!choices[ASSIGNOR]) throw new Error(`ASSIGNOR must be one of ${Object.keys(choices).join(', ')}`)

const assignor = choices[ASSIGNOR]({
  logger,
  version: VERSION,
  handOverTimeoutMs: timeoutMs,
  metrics: prometheusMetrics({ client }),
})
const consumer = kafka.consumer({
  groupId: GROUP ?? 'orders-service',
  partitionAssigners: assignor && [assignor],
  sessionTimeout: 6000,
  heartbeatInterval: 500,
  // Below the default of 5 s: an idle stock kafkajs consumer notices a rebalance or stop() only when a fetch returns.
  maxWaitTimeInMs: 500,
})

const metricsServer = createServer(async (_, response) => {
  response.setHeader('content-type', client.register.contentType)
  response.end(await client.register.metrics())
})

async function main() {
  if (METRICS_PORT) metricsServer.listen(Number(METRICS_PORT))
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => {
      logger.debug({ event: 'handled', topic, partition, offset: Number(message.offset) }, 'handled')
    },
  })
}

async function stop() {
  await assignor?.handOver({ timeoutMs })
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
