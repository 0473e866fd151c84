// A Fastify application with a consumer. fastify-cli starts it, and closes it at SIGTERM or SIGINT.
// Run it with: npm ci && BROKERS=host:port npm start
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { pool } = require('../pool')

// The id of this deploy. Leave it unset in a Kubernetes Deployment, and in development.
const assignor = cooperativeStickyAssignor({ version: process.env.DEPLOY_ID })
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-fastify', partitionAssigners: [assignor] })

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

module.exports = async (app, _options) => {
  app.get('/orders/:order', async request => {
    await pool.query()
    return { order: Number(request.params.order), status: 'accepted' }
  })

  app.addHook('preClose', async () => {
    await assignor.handOver()
    await consumer.disconnect()
  })
  app.addHook('onClose', () => pool.end())

  // The start is not awaited, because joining the group can take longer than Fastify allows a plugin to load.
  consume().catch(error => {
    console.error(error)
    process.exit(1)
  })
}
