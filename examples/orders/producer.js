'use strict'
// Writes orders at a steady rate, to each partition in turn.
const { setTimeout: sleep } = require('node:timers/promises')
const { kafka, topic, runUntilSignal } = require('./settings')

const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry: { retries: 100 } })
const pauseMs = 1000 / Number(process.env.PER_SECOND ?? 20)
const partitions = Number(process.env.PARTITIONS ?? 12)

runUntilSignal(
  async () => {
    await producer.connect()
    for (let order = 0; ; order++) {
      const message = {
        partition: order % partitions,
        key: `customer-${order % (10 * partitions)}`,
        value: JSON.stringify({ order }),
      }
      await producer.send({ topic, messages: [message] })
      await sleep(pauseMs)
    }
  },
  () => producer.disconnect(),
)
