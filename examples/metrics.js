'use strict'
// Serves the package's metrics for Prometheus. Run it with: BROKERS=host:port node examples/metrics.js
const { createServer } = require('node:http')
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { prometheusMetrics } = require('kafkajs-sticky-assignor/metrics')
const client = require('prom-client')

const assignor = cooperativeStickyAssignor({ metrics: prometheusMetrics({ client }) })
const server = createServer(async (_, response) => {
  response.setHeader('content-type', client.register.contentType).end(await client.register.metrics())
})
server.listen(Number(process.env.METRICS_PORT ?? 9400)).unref()

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-metrics', partitionAssigners: [assignor] })

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
