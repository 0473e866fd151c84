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

let isStarting = false

async function main() {
  isStarting = true
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  isStarting = false
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

async function stop() {
  if (isStarting) process.exit() // Otherwise main() would go on, and join the group during the shutdown.
  await assignor.handOver()
  await consumer.disconnect()
  // An exit would cut off the log lines that are not written yet.
  for (const log of [process.stdout, process.stderr])
    if (log.writableLength > 0) await new Promise(done => log.write('', 'utf8', done))
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
