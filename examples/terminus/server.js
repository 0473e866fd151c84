// An Express server with a consumer, whose shutdown @godaddy/terminus runs.
// Run it with: npm ci && BROKERS=host:port node server.js
const { createServer } = require('node:http')
const { hostname } = require('node:os')
const { createTerminus } = require('@godaddy/terminus')
const express = require('express')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { pool } = require('../pool')

// The id of this deploy. Leave it unset in a Kubernetes Deployment, and in development.
const assignor = cooperativeStickyAssignor({ version: process.env.DEPLOY_ID })
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-terminus', partitionAssigners: [assignor] })

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1) // kafkajs has given up
})

async function consume() {
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({
    async eachMessage({ message }) {
      await pool.query()
      console.log(`Stored order ${JSON.parse(message.value).order}`)
    },
  })
}

const app = express()
app.get('/orders/:order', async (request, response) => {
  await pool.query()
  response.json({ order: Number(request.params.order), status: 'accepted' })
})
const server = createServer(app)

createTerminus(server, {
  signals: ['SIGTERM', 'SIGINT'],
  async beforeShutdown() {
    await assignor.handOver()
    await consumer.disconnect()
  },
  onSignal: () => pool.end(),
})

// Listen first: if the server does not listen yet, terminus skips onSignal and exits with status 1.
// So an open port does not mean that the consumer has joined. A readiness probe needs assignor.status().ready.
server.listen(Number(process.env.PORT ?? 3000), consume)
