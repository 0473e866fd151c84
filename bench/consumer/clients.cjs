// The Kafka clients that the benchmark compares. Each exported function connects a consumer of one client, and resolves to a
// function that starts consuming with a given handler.
const { kafkajsConsumer } = require('../live/measured.cjs')

function runOptions({ eachBatch, workers = 1 }, handle) {
  const handler = eachBatch
    ? { eachBatch: ({ batch }) => handle(batch.partition, batch.messages) }
    : { eachMessage: ({ partition, message }) => handle(partition, [message]) }
  return { partitionsConsumedConcurrently: workers, ...handler }
}

async function kafkajs({ contender, brokers, groupId, topic, service }) {
  const consumer = kafkajsConsumer(contender, { brokers }, { groupId, ...service.fetch })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  return handle => consumer.run(runOptions(service, handle))
}

async function confluent({ packagePath, brokers, groupId, topic, service }) {
  const { Kafka, logLevel } = require(packagePath).KafkaJS
  const consumer = new Kafka({ kafkaJS: { brokers, logLevel: logLevel.ERROR } }).consumer({
    kafkaJS: { groupId, fromBeginning: true, ...service.fetch },
    // Lift this client's default limit of 32 records a batch, and shorten its 1 s pause when its fetch queue is full.
    // Otherwise the benchmark would measure mostly those two defaults.
    'js.consumer.max.batch.size': -1,
    'fetch.queue.backoff.ms': 10,
  })
  await consumer.connect()
  await consumer.subscribe({ topic })
  return handle => consumer.run(runOptions(service, handle))
}

async function platformatic({ packagePath, brokers, groupId, topic, service }) {
  const { Consumer } = require(require.resolve('@platformatic/kafka', { paths: [packagePath] }))
  const consumer = new Consumer({ clientId: 'bench', groupId, bootstrapBrokers: brokers, ...service.fetch })
  await consumer.metadata({ topics: [topic] })
  async function read(stream, handle) {
    for await (const message of stream) await handle(message.partition, [message])
  }
  return async handle => void read(await consumer.consume({ topics: [topic], mode: 'earliest' }), handle)
}

module.exports = { stock: kafkajs, ours: kafkajs, confluent, platformatic }
