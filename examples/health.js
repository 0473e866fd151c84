'use strict'
// Serves a consumer's liveness and readiness probes over HTTP, at /live and /ready.
// Run it with: BROKERS=host:port HEALTH_PORT=8080 node examples/health.js
const { createServer } = require('node:http')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const assignor = cooperativeStickyAssignor()
const kafka = new Kafka({ brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') })
const consumer = kafka.consumer({ groupId: 'with-health', partitionAssigners: [assignor] })

const probes = { '/live': 'healthy', '/ready': 'ready' }
const server = createServer(({ url }, response) => {
  const status = assignor.status()
  response.writeHead(probes[url] ? (status[probes[url]] ? 200 : 503) : 404, { 'content-type': 'application/json' })
  response.end(JSON.stringify(status))
})

async function main() {
  server.listen(Number(process.env.HEALTH_PORT ?? 8080))
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => console.log(topic, partition, String(message.value)),
  })
}

for (const signal of ['SIGTERM', 'SIGINT'])
  process.once(signal, async () => {
    await consumer.disconnect()
    server.close()
  })

main().catch(error => {
  console.error(error)
  process.exit(1)
})
