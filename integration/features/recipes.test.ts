/** Runs the short recipes of the docs. The pages quote them from this file, and test/docs.test.ts compares the two. */
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals'
import type {
  Consumer,
  ConsumerConfig,
  ConsumerRunConfig,
  EachBatchPayload,
  EachMessagePayload,
  KafkaMessage,
} from 'kafkajs'
import { type Assignor, cooperativeStickyAssignor, type LogFields } from '../../src'
import { clientOf, stableMembers } from '../../test/support/broker-view'
import { sharedAdmin as admin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { sleep, until } from '../../test/support/wait'

const kafka = clientOf(sharedKafka)
const producer = kafka.producer()
const consumers: Consumer[] = []

beforeAll(() => producer.connect())
afterEach(() => Promise.all(consumers.splice(0).map(consumer => consumer.disconnect())))
afterAll(() => producer.disconnect())

/** Creates a topic with one partition, and returns the means to write and read it. The group has the topic's name. */
async function topicFor(name: string) {
  const topic = `recipe-${name}`
  await createTopics(admin, { [topic]: 1 })
  const handled: string[] = []
  const handle = async ({ value }: KafkaMessage) => void handled.push(String(value))
  const send = (...values: string[]) => producer.send({ topic, messages: values.map(value => ({ value })) })
  const consumerWith = (assignor: Assignor, config?: Partial<ConsumerConfig>) => {
    consumers.push(kafka.consumer({ groupId: topic, partitionAssigners: [assignor], maxWaitTimeInMs: 200, ...config }))
    return consumers.at(-1)!
  }
  async function start(consumer: Consumer, { fromBeginning = true, ...config }: ConsumerRunConfig & Start = {}) {
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning })
    await consumer.run(config.eachBatch ? config : { eachMessage: ({ message }) => handle(message), ...config })
  }
  const committed = (offset: string) =>
    until(`a commit of offset ${offset}`, async () => {
      const [offsets] = await admin.fetchOffsets({ groupId: topic, topics: [topic] })
      return offsets!.partitions[0]!.offset === offset
    })
  return { topic, groupId: topic, handled, handle, send, consumerWith, start, committed }
}
type Start = { fromBeginning?: boolean }

test('a new group whose offsets were set gets the records that arrive before its start', async () => {
  const { topic, groupId, handled, send, consumerWith, start, committed } = await topicFor('set-offsets')
  await send('old')
  await admin.setOffsets({ groupId, topic, partitions: await admin.fetchTopicOffsets(topic) })
  await send('before the start')
  await start(consumerWith(cooperativeStickyAssignor()), { fromBeginning: false })
  await send('after the start')
  await committed('3')
  expect(handled).toEqual(['before the start', 'after the start'])
})

test('a seek to the end in onPartitionsAssigned skips the backlog', async () => {
  const { topic, handled, send, consumerWith, start, committed } = await topicFor('skip-backlog')
  await send('backlog')
  const assignor = cooperativeStickyAssignor({
    async onPartitionsAssigned({ partitions }) {
      for (const { partition, high } of await admin.fetchTopicOffsets(topic))
        if (partitions[topic]?.includes(partition)) consumer.seek({ topic, partition, offset: high })
    },
  })
  const consumer: Consumer = consumerWith(assignor)
  await start(consumer)
  await send('new')
  await committed('2')
  expect(handled).toEqual(['new'])
})

test('a batch that is handled in parallel is retried only when all its records have ended, and then committed', async () => {
  const { handled, send, consumerWith, start, committed } = await topicFor('parallel')
  await send('fails once', 'b', 'c')
  let attempts = 0
  async function handle({ value }: KafkaMessage) {
    if (String(value) === 'fails once' && attempts++ === 0) throw new Error('the database is away')
    // The first attempt of this record outlasts the back-off before a retry.
    if (String(value) === 'c' && attempts === 1) await sleep(2000)
    handled.push(String(value))
  }
  async function eachBatch({ batch, resolveOffset }: EachBatchPayload) {
    // Promise.all() would end the call at the first error, while the other records still run.
    const results = await Promise.allSettled(batch.messages.map(handle))
    for (const result of results) if (result.status === 'rejected') throw result.reason
    resolveOffset(batch.lastOffset())
  }
  await start(consumerWith(cooperativeStickyAssignor()), { eachBatch })
  await committed('3')
  expect(handled).toEqual(['b', 'c', 'fails once', 'b', 'c'])
})

test("an invalid record goes to the dead-letter topic, and a good one waits for a database's outage", async () => {
  const { handled, send, consumerWith, start, committed } = await topicFor('set-aside')
  const deadLetters = await topicFor('dead-letters')
  const deadLetterTopic = deadLetters.topic
  class InvalidRecordError extends Error {}
  let outageEndsAt: number | undefined
  async function handle({ value }: KafkaMessage) {
    if (Date.now() < (outageEndsAt ??= Date.now() + 1500)) throw new Error('the database is away')
    if (String(value) === 'invalid') throw new InvalidRecordError()
    handled.push(String(value))
  }
  const logger = { error: jest.fn() }
  async function eachMessage({ message }: EachMessagePayload) {
    try {
      await handle(message)
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error // or an outage diverts good records
      logger.error(error)
      const { key, value, headers = {} } = message
      await producer.send({ topic: deadLetterTopic, messages: [{ key, value, headers }] })
    }
  }
  await send('first', 'invalid', 'last')
  await start(consumerWith(cooperativeStickyAssignor()), { eachMessage })
  await deadLetters.start(deadLetters.consumerWith(cooperativeStickyAssignor()))
  await committed('3')
  expect(handled).toEqual(['first', 'last'])
  await deadLetters.committed('1')
  expect(deadLetters.handled).toEqual(['invalid'])
  expect(logger.error).toHaveBeenCalledTimes(1)
})

test('a job that outlasts the session after disconnect() runs once, if a timer calls heartbeat()', async () => {
  const { handled, send, consumerWith, start, committed } = await topicFor('long-job')
  const sessionTimeout = 10_000
  async function runJob({ value }: KafkaMessage) {
    handled.push(String(value))
    if (handled.length === 1) await sleep(1.5 * sessionTimeout)
  }
  async function eachMessage({ message, heartbeat }: EachMessagePayload) {
    const timer = setInterval(() => heartbeat().catch(() => {}), 3000)
    try {
      await runJob(message)
    } finally {
      clearInterval(timer)
    }
  }
  const old = consumerWith(cooperativeStickyAssignor(), { sessionTimeout })
  await send('long', 'next')
  await start(old, { eachMessage })
  await until('that the job starts', () => handled.length > 0)
  await Promise.all([old.disconnect(), start(consumerWith(cooperativeStickyAssignor()), { eachMessage })])
  await committed('2')
  expect(handled).toEqual(['long', 'next'])
})

test("a static member has the pod's name as its instance id", async () => {
  const { groupId, consumerWith, start } = await topicFor('static')
  jest.replaceProperty(process, 'env', { ...process.env, HOSTNAME: 'orders-0' })
  const assignor = cooperativeStickyAssignor({ groupInstanceId: () => process.env.HOSTNAME! })
  await start(consumerWith(assignor))
  // The coordinator makes a static member's id from its instance id.
  const [member] = await until('a member', () => stableMembers(admin, groupId, 1))
  expect(member!.memberId).toMatch(/^orders-0-/)
})

test('a wrapped logger gets the message first', async () => {
  const { consumerWith, start } = await topicFor('logger')
  const logger = { log: jest.fn() }
  const to = (level: string) => (fields: LogFields, message: string) => logger.log(level, message, fields)
  const assignor = cooperativeStickyAssignor({ logger: { info: to('info'), warn: to('warn'), error: to('error') } })
  await start(consumerWith(assignor))
  await until('a log line', () => logger.log.mock.calls.length > 0)
  expect(logger.log).toHaveBeenCalledWith('info', expect.any(String), expect.objectContaining({ event: 'rebalance' }))
})
