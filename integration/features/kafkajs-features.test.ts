/** Features of kafkajs that the package's own loop has to honour, although no option of the consumer names them. */
import { afterEach, expect, jest, test } from '@jest/globals'
import { CompressionCodecs, CompressionTypes, type Consumer } from 'kafkajs'
import { clientOf } from '../../test/support/broker-view'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const { cooperativeStickyAssignor }: typeof import('../../src') = require(root)
const kafka = clientOf(sharedKafka)
const values = ['a', 'b', 'c']

const consumers: Consumer[] = []
afterEach(() => Promise.all(consumers.splice(0).map(consumer => consumer.disconnect())))

async function createTopic(topic: string, compression = CompressionTypes.None) {
  await createTopics(sharedAdmin, { [topic]: 1 })
  const producer = kafka.producer()
  await producer.connect()
  await producer
    .send({ topic, compression, messages: values.map(value => ({ value })) })
    .finally(() => producer.disconnect())
}

/** Reads until each assigned partition has delivered its records, and returns their values by topic. */
async function consume(groupId: string, subscription: string | RegExp) {
  const assignor = cooperativeStickyAssignor()
  const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })
  consumers.push(consumer)
  const read: Record<string, string[]> = {}
  await consumer.connect()
  await consumer.subscribe({ topics: [subscription], fromBeginning: true })
  await consumer.run({ eachMessage: async ({ topic, message }) => void (read[topic] ??= []).push(`${message.value}`) })
  const count = assignor.status().partitions * values.length
  await until(`that ${count} records are read`, () => Object.values(read).flat().length >= count)
  // After a fallback to kafkajs' loop, this would be null.
  expect(assignor.status().lastHandledAt).not.toBeNull()
  return read
}

test('a RegExp subscribes to the topics that match it', async () => {
  for (const topic of ['pattern-1', 'pattern-2', 'pattern-other']) await createTopic(topic)
  expect(await consume('pattern', /^pattern-\d$/)).toEqual({ 'pattern-1': values, 'pattern-2': values })
})

test('records in gzip are read', async () => {
  await createTopic('codec-gzip', CompressionTypes.GZIP)
  expect(await consume('codec-gzip', 'codec-gzip')).toEqual({ 'codec-gzip': values })
})

/**
 * The broker checks compressed batches, so this has to be valid Snappy. Up to 60 bytes can be stored as one literal,
 * behind their length and the literal's tag.
 */
const snappy = {
  compress: async ({ buffer }: { buffer: Buffer }) => Buffer.from([buffer.length, (buffer.length - 1) << 2, ...buffer]),
  decompress: async (bytes: Buffer) => bytes.subarray(2),
}

test.each([
  ['Snappy', snappy],
  ['GZIP', CompressionCodecs[CompressionTypes.GZIP]()],
] as const)('records are read with the codec that the service has registered for %s', async (name, codec) => {
  const [topic, type] = [`codec-registered-${name}`, CompressionTypes[name]] as const
  const decompress = jest.fn(codec.decompress)
  const original = CompressionCodecs[type]
  CompressionCodecs[type] = () => ({ ...codec, decompress })
  try {
    await createTopic(topic, type)
    expect(await consume(topic, topic)).toEqual({ [topic]: values })
    expect(decompress).toHaveBeenCalled()
  } finally {
    CompressionCodecs[type] = original
  }
})
