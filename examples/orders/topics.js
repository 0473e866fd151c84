'use strict'
// Creates the example's topic if it does not exist, waits until the broker is ready for consumers, and exits.
const { setTimeout: sleep } = require('node:timers/promises')
const { groupId, logger, partitions, silentKafka, topic } = require('./settings')

async function main() {
  const admin = silentKafka.admin()
  await admin.connect()
  // `waitForLeaders` is off, as it fails if the broker's metadata lack the new topic. The loop below waits instead.
  const created = await admin.createTopics({ waitForLeaders: false, topics: [{ topic, numPartitions: partitions }] })
  while (!(await admin.listTopics()).includes(topic)) await sleep(100)
  // A new broker has no group coordinator until some time after the first request for one.
  while (!(await admin.describeGroups([groupId]).catch(() => false))) await sleep(100)
  logger.info({ topic, partitions }, created ? 'topic created' : 'topic was there')
  await admin.disconnect()
}

main()
