'use strict'
// Writes orders at a steady rate, to each partition in turn.
const { setTimeout: sleep } = require('node:timers/promises')
const { kafka, logger, topic, runUntilSignal } = require('./settings')

// The producer is idempotent, so a record that is sent again after a lost response is not stored twice.
const newProducer = () => kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
const pauseMs = 1000 / Number(process.env.PER_SECOND ?? 20)
const partitions = Number(process.env.PARTITIONS ?? 12)

let producer = newProducer()
let ending = false
let loop

async function produce() {
  for (let order = 0; !ending; ) {
    try {
      await send(order)
      order++
    } catch (error) {
      // kafkajs has run out of retries, and the order may or may not be stored. An idempotent producer cannot continue after
      // such a failure, so a new producer sends the order again.
      logger.warn({ err: error, order }, 'not acknowledged, sending it again')
      await producer.disconnect().catch(() => {})
      producer = newProducer()
      await producer.connect().catch(() => {})
    }
    await sleep(pauseMs)
  }
}

async function send(order) {
  const messages = [{ partition: order % partitions, key: `customer-${order % 100}`, value: JSON.stringify({ order }) }]
  const [{ partition, baseOffset }] = await producer.send({ topic, messages })
  logger.debug({ event: 'produced', topic, partition, offset: Number(baseOffset) }, 'produced')
}

runUntilSignal(
  async () => {
    await producer.connect()
    loop = produce()
    await loop
  },
  async () => {
    ending = true
    await loop?.catch(() => {})
    await producer.disconnect()
  },
)
