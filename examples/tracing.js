'use strict'
// A consumer that OpenTelemetry traces. The tracing SDK has no signal listener of its own: the application's one
// listener shuts the SDK down last. Run it with: BROKERS=host:port node examples/tracing.js
const { KafkaJsInstrumentation } = require('@opentelemetry/instrumentation-kafkajs')
const { BatchSpanProcessor, ConsoleSpanExporter, NodeTracerProvider } = require('@opentelemetry/sdk-trace-node')

// The instrumentation has to exist before kafkajs is loaded.
const sdk = new NodeTracerProvider({ spanProcessors: [new BatchSpanProcessor(new ConsoleSpanExporter())] })
sdk.register()
new KafkaJsInstrumentation()

const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { pool } = require('./pool')

// The id of this deploy. Leave it unset in a Kubernetes Deployment, and in development.
const assignor = cooperativeStickyAssignor({ version: process.env.DEPLOY_ID })
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'with-tracing', partitionAssigners: [assignor] })

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then exit with status 0.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (payload.restart) return
  process.exitCode = 1
  stop()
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

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  await pool.end()
  await sdk.shutdown()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

consume()
