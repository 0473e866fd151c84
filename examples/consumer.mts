// The README's example. Run it with: BROKERS=host:port node --import=tsx examples/consumer.mts
import { hostname } from 'node:os'
import { Kafka } from 'kafkajs'
import { cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'
import pino from 'pino'

const logger = pino(pino.destination({ sync: true }))
const assignor = cooperativeStickyAssignor({ logger })
const brokers = (process.env.BROKERS ?? 'localhost:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'orders', partitionAssigners: [assignor] })

async function stop() {
  await assignor.handOver() // waits for a new pod, in a Kubernetes Deployment or with the option `version`
  await consumer.disconnect()
  process.exit() // close your database just before this line
}
process.once('SIGTERM', stop).once('SIGINT', stop)

consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1) // kafkajs has given up
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ partition, message }) => logger.info({ partition }, String(message.value)),
  })
}
main()
