'use strict'
// Writes orders at a steady rate, to each partition in turn.
const { setTimeout: sleep } = require('node:timers/promises')
const { partitions, silentKafka, topic } = require('./settings')

const producer = silentKafka.producer({ idempotent: true, maxInFlightRequests: 1, retry: { retries: 100 } })

async function main() {
  await producer.connect()
  for (let order = 0; ; order++) {
    const key = `customer-${order % (10 * partitions)}`
    await producer.send({ topic, messages: [{ partition: order % partitions, key, value: JSON.stringify({ order }) }] })
    await sleep(1000 / Number(process.env.PER_SECOND ?? 20))
  }
}

main()
