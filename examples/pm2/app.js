// A worker of PM2's cluster mode that hands its partitions over at a reload. See ecosystem.config.js.
const { createServer } = require('node:http')
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { prometheusMetrics } = require('kafkajs-sticky-assignor/metrics')
const client = require('prom-client')

const topic = process.env.TOPIC ?? 'orders'
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')

const assignor = cooperativeStickyAssignor({ version: process.env.DEPLOY_ID, metrics: prometheusMetrics({ client }) })
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-pm2', partitionAssigners: [assignor] })

// Workers that listen on one port answer in turn, so each worker gets its own: 9400, 9401, 9402.
const metricsPort = Number(process.env.FIRST_METRICS_PORT ?? 9400) + Number(process.env.NODE_APP_INSTANCE ?? 0)
createServer(async (_, response) => {
  response.setHeader('content-type', client.register.contentType).end(await client.register.metrics())
}).listen(metricsPort)

async function eachMessage({ partition, message }) {
  console.log(`worker ${process.pid} has handled offset ${message.offset} of partition ${partition}`)
}

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then keep running, and not consume.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({ eachMessage })
  process.send?.('ready') // this worker has joined the group, so PM2 may stop the old one
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGINT', stop).once('SIGTERM', stop)

// PM2 only logs an unhandled rejection. Without the exit, a worker whose start has failed would stay, and not consume.
main().catch(error => {
  console.error(error)
  process.exit(1)
})
