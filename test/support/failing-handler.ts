/**
 * Preloaded into an example, replaces its handler with one that throws a SyntaxError, after which kafkajs does not
 * restart a consumer. The consumer also gets a group of its own, so that it disturbs no other test of that example.
 */
import { randomUUID } from 'node:crypto'
import { createRequire } from 'node:module'

// An example with packages of its own has another copy of kafkajs.
const { Kafka }: typeof import('kafkajs') = createRequire(process.argv[1]!)('kafkajs')
const create = Kafka.prototype.consumer
Kafka.prototype.consumer = function (config) {
  const consumer = create.call(this, { ...config, groupId: randomUUID() })
  const { run } = consumer
  consumer.run = options => run({ ...options, eachMessage: async () => JSON.parse('no JSON') })
  return consumer
}
