// The consumer that containers.test.ts runs. Its session outlasts every wait of the test. At SIGUSR2 it leaks memory.
import { Kafka, logLevel } from 'kafkajs'
import { cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'

const { NAME = '', BROKERS = '', TOPIC = '' } = process.env
const log = (fields: object) => console.log(JSON.stringify(fields))
const kafka = new Kafka({ clientId: NAME, brokers: BROKERS.split(','), logLevel: logLevel.NOTHING })
const consumer = kafka.consumer({
  groupId: TOPIC,
  partitionAssigners: [cooperativeStickyAssignor({ logger: { info: log, warn: log, error: log } })],
  sessionTimeout: 600_000,
  rebalanceTimeout: 600_000,
})

process.on('SIGUSR2', () => {
  for (const leak = []; ; ) leak.push(Buffer.alloc(2 ** 24, 1))
})

async function main() {
  await consumer.connect()
  await consumer.subscribe({ topics: [TOPIC], fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
}

void main()
