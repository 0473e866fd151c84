// With stock kafkajs, a service gets away with awaiting none of the calls that start its consumer.
import { beforeAll, expect, test } from '@jest/globals'
import { clientOf } from '../../test/support/broker-view'
import { run } from '../../test/support/cache'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'

const topics = ['careless-a', 'careless-b']

beforeAll(async () => {
  await createTopics(sharedAdmin, Object.fromEntries(topics.map(topic => [topic, 1])))
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  for (const topic of topics) await producer.send({ topic, messages: [{ value: topic }] })
  await producer.disconnect()
})

/** Prints a record of each topic and disconnects. It uses only its arguments, so that a child process can run it. */
function service(
  kafkajs: typeof import('kafkajs'),
  plugin: typeof import('../../src'),
  { brokers, topics, keepKafkaJSLoop }: { brokers: string[]; topics: string[]; keepKafkaJSLoop: boolean },
) {
  const consumer = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING }).consumer({
    groupId: `careless-${keepKafkaJSLoop}`,
    partitionAssigners: [plugin.cooperativeStickyAssignor({ keepKafkaJSLoop })],
  })
  let unread = topics.length
  void consumer.connect()
  for (const topic of topics) void consumer.subscribe({ topic, fromBeginning: true })
  void consumer.run({
    async eachMessage({ message }) {
      console.log(String(message.value))
      if (--unread === 0) void consumer.disconnect()
    },
  })
}

test.each([false, true])(
  'a process that awaits nothing reads, disconnects and exits (keepKafkaJSLoop: %p)',
  async keepKafkaJSLoop => {
    const settings = JSON.stringify({ brokers: sharedKafka.brokers, topics, keepKafkaJSLoop })
    const program = `(${service})(require('kafkajs'), require('./'), ${settings})`
    // This rejects unless the process exits by itself, with the code 0.
    const { stdout } = await run(process.execPath, ['-e', program], { cwd: root, timeout: 30_000 })
    expect(stdout.trim().split('\n').sort()).toEqual(topics)
  },
)
