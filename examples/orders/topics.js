'use strict'
// Creates the example's topic if it does not exist, waits until each partition has a leader, and exits.
const { setTimeout: sleep } = require('node:timers/promises')
const { kafka, logger, topic, runUntilSignal } = require('./settings')

const admin = kafka.admin()
const numPartitions = Number(process.env.PARTITIONS ?? 12)

async function hasLeaders() {
  try {
    const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
    return topics.every(({ partitions }) => partitions.length > 0 && partitions.every(({ leader }) => leader >= 0))
  } catch (error) {
    logger.debug({ err: error }, 'no metadata of the topic yet')
    return false
  }
}

runUntilSignal(
  async () => {
    await admin.connect()
    // `waitForLeaders` is off, because it fails if the broker's metadata lack the new topic. The loop below waits instead.
    const created = await admin.createTopics({ waitForLeaders: false, topics: [{ topic, numPartitions }] })
    const giveUpAt = Date.now() + 60_000
    while (!(await hasLeaders())) {
      if (Date.now() > giveUpAt) throw new Error(`the partitions of ${topic} have no leaders`)
      await sleep(100)
    }
    logger.info({ topic, partitions: numPartitions }, created ? 'topic created' : 'topic was there')
    await admin.disconnect()
  },
  () => admin.disconnect(),
)
