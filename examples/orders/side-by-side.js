'use strict'
// Runs consumer.js, and beside it a consumer with kafkajs' default assigner in a group of its own. Every start, stop
// and crash of the process thus hits both groups alike, and moves.js can compare them.
const { companions } = require('./consumer')
const { logger, silentKafka, stockGroupId, timeouts, topic } = require('./settings')

const stock = silentKafka.consumer({ groupId: stockGroupId, ...timeouts })
companions.push(stock)
stock.on(stock.events.CRASH, ({ payload: { error, restart } }) => {
  logger.error(`The consumer with kafkajs' default assigner has crashed: ${error.message}`)
  if (!restart) process.exit(1)
})

async function main() {
  await stock.connect()
  await stock.subscribe({ topics: [topic], fromBeginning: true })
  await stock.run({ eachMessage: async () => {} })
}

main()
