// The fence belongs to the Kafka instance, which outlives its consumers. The simulation keeps every loop, and the consumer
// stays reachable in Jest's process too, so this test has a process of its own.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'

const topic = 'dropped-consumer'

test('a consumer that is dropped can be collected, although its Kafka instance and producer stay in use', async () => {
  await createTopics(sharedAdmin, { [topic]: 1 })
  const args = ['--expose-gc', join(__dirname, 'dropped-consumer.cjs'), sharedKafka.brokers.join(','), topic]
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 180_000 })
  expect(stdout).toBe('dropped\ncollected\n')
})
