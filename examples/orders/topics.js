'use strict'
// Creates the example's topic if it does not exist, waits until the broker knows it, and exits.
const { setTimeout: sleep } = require('node:timers/promises')
const { kafka, logger, partitions, topic } = require('./settings')

async function main() {
  const admin = kafka.admin()
  await admin.connect()
  // `waitForLeaders` is off, as it fails if the broker's metadata lack the new topic. The loop below waits instead.
  const created = await admin.createTopics({ waitForLeaders: false, topics: [{ topic, numPartitions: partitions }] })
  while (!(await admin.listTopics()).includes(topic)) await sleep(100)
  logger.info({ topic, partitions }, created ? 'topic created' : 'topic was there')
  await admin.disconnect()
}

main()
