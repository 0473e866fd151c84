// Waits for an API's rate limit to end, however long that takes.
const { hostname } = require('node:os')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
const { send } = require('./mailer')

async function eachBatch({ batch, resolveOffset, heartbeat, pause, isRunning, isStale }) {
  for (const message of batch.messages) {
    if (!isRunning() || isStale()) return
    const { retryAfterMs } = await send(message.value)
    if (retryAfterMs !== undefined) {
      // The record is not resolved, so it comes again after the pause. A throw would use up the consumer's retries.
      const resume = pause()
      setTimeout(resume, retryAfterMs)
      return
    }
    resolveOffset(message.offset)
    await heartbeat()
  }
}

const assignor = cooperativeStickyAssignor()
const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
const consumer = kafka.consumer({ groupId: 'rate-limit', partitionAssigners: [assignor] })
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: [process.env.TOPIC ?? 'orders'], fromBeginning: true })
  await consumer.run({ eachBatchAutoResolve: false, eachBatch })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
