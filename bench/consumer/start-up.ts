/** A child process that loads kafkajs and perhaps the package, reads one record, and prints how long that took. */
import type { Target } from '../live/measured'
import type { Figures } from './rows'

const [contender, broker, topic] = process.argv.slice(2) as [Target['contender'], string, string]

const startedAt = performance.now()
const { Kafka, logLevel }: typeof import('kafkajs') = require('kafkajs')
const kafkajsAt = performance.now()
const sticky: typeof import('../../src') | false = contender !== 'stock' && require('kafkajs-sticky-assignor')
const assignor = sticky && (contender === 'plain' ? sticky.stickyAssignor() : sticky.cooperativeStickyAssignor())
const consumer = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING }).consumer({
  groupId: `start-up-${process.pid}-${Date.now()}`,
  ...(assignor && { partitionAssigners: [assignor] }),
})
const loadMs = performance.now() - kafkajsAt

async function eachMessage() {
  const figures: Figures = { loadMs, firstRecordMs: performance.now() - startedAt }
  console.log(JSON.stringify(figures))
  process.exit()
}

void consumer
  .connect()
  .then(() => consumer.subscribe({ topic, fromBeginning: true }))
  .then(() => consumer.run({ eachMessage }))
