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
// After some errors, such as a SyntaxError, kafkajs does not restart the consumer. Probe assignor.status().healthy.
const consumer = kafka.consumer({ groupId: 'with-fastify', partitionAssigners: [assignor] })

// Until run() is called, the shutdown skips disconnect(), which would wait for a connect() that hangs.
let isStarting = false
let isStopping = false

async function consume() {
  isStarting = true
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'] })
  if (isStopping) return consumer.disconnect() // do not join during a shutdown
  isStarting = false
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

  // Fastify runs the onClose hooks in reverse order, so this hook comes last.
  app.addHook('onClose', async () => {
    // An exit would cut off the log lines that are not written yet.
    for (const log of [process.stdout, process.stderr])
      if (log.writableLength > 0) await new Promise(done => log.write('', 'utf8', done))
  })
  app.addHook('preClose', async () => {
    isStopping = true
    await assignor.handOver()
    if (!isStarting) await consumer.disconnect()
  })
  app.addHook('onClose', () => pool.end())

  // The start is not awaited, because joining the group can take longer than Fastify allows a plugin to load.
  consume().catch(error => {
    console.error(error)
    process.exit(1)
  })
}
