// node --expose-gc dropped-consumer.cjs BROKERS TOPIC: commits a transaction, drops its consumer, and ends when that is collected.
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka, logLevel } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const [brokers = '', topic = ''] = process.argv.slice(2)
const retry = { retries: 30, maxRetryTime: 1000 }
const kafka = new Kafka({ brokers: brokers.split(','), logLevel: logLevel.NOTHING, retry })
const producer = kafka.producer({ transactionalId: topic, maxInFlightRequests: 1 })

async function consumeAndDrop() {
  const consumer = kafka.consumer({ groupId: topic, partitionAssigners: [cooperativeStickyAssignor()] })
  let hasCommitted = false
  /** @param {import('kafkajs').EachMessagePayload} payload */
  async function eachMessage({ partition }) {
    const transaction = await producer.transaction()
    const partitions = [{ partition, offset: '1' }]
    await transaction.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions }] })
    await transaction.commit()
    hasCommitted = true
  }
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ autoCommit: false, eachMessage })
  while (!hasCommitted) await sleep(50)
  await consumer.disconnect()
  return new WeakRef(eachMessage)
}

async function main() {
  await producer.connect()
  const input = await producer.transaction()
  await input.send({ topic, messages: [{ value: 'order' }] })
  await input.commit()
  const handler = await consumeAndDrop()
  console.log('dropped')
  while (handler.deref()) await sleep(250).then(() => global.gc?.())
  console.log('collected')
  await producer.disconnect()
}
main()
