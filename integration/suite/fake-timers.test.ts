// A service's own tests often freeze the timers. kafkajs consumes all the same, and so must this package.
import { afterEach, beforeAll, expect, jest, test } from '@jest/globals'
import { clientOf } from '../../test/support/broker-view'
import { run } from '../../test/support/cache'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'

const topic = 'fake-timers'
const { brokers } = sharedKafka
const values = ['a', 'b', 'c']

beforeAll(async () => {
  await createTopics(sharedAdmin, { [topic]: 1 })
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  await producer.send({ topic, messages: values.map(value => ({ value })) })
  await producer.disconnect()
})
afterEach(() => void jest.useRealTimers())

/** Reads three records and disconnects. It uses only its arguments, so that a child process can run its source. */
async function consume(
  kafkajs: typeof import('kafkajs'),
  plugin: typeof import('../../src'),
  brokers: string[],
  groupId: string,
) {
  const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId, partitionAssigners: [plugin.cooperativeStickyAssignor()] })
  await consumer.connect()
  await consumer.subscribe({ topic: 'fake-timers', fromBeginning: true })
  const read: string[] = []
  await new Promise((resolve, reject) =>
    consumer
      .run({ eachMessage: async ({ message }) => void (read.push(String(message.value)) === 3 && resolve(read)) })
      .catch(reject),
  )
  await consumer.disconnect()
  return read
}

test.each([
  ['modern', 'before'],
  ['modern', 'after'],
  ['legacy', 'before'],
  ['legacy', 'after'],
])("records are consumed with jest's %s fake timers, installed %s the package is loaded", async (kind, when) => {
  const install = () => jest.useFakeTimers(kind === 'legacy' ? { legacyFakeTimers: true } : {})
  jest.resetModules()
  if (when === 'before') install()
  const [kafkajs, plugin] = [require('kafkajs'), require(root)]
  if (when === 'after') install()
  expect(await consume(kafkajs, plugin, brokers, `${topic}-${kind}-${when}`)).toEqual(values)
})

// Node's own sockets need the real process.nextTick.
const installers = {
  sinon: "require('@sinonjs/fake-timers').install({ toNotFake: ['nextTick'] })",
  'node:test': "require('node:test').mock.timers.enable()",
}

test.each([
  ['sinon', 'before', 'a,b,c'],
  ['sinon', 'after', 'a,b,c'],
  ['node:test', 'after', 'a,b,c'],
  ['node:test', 'before', 'STICKY_ERR_MOCK_TIMERS'],
] as const)('the fake timers of %s, installed %s the package is loaded, give %s', async (library, when, output) => {
  const load = "const modules = [require('kafkajs'), require('./')]"
  const args = `...modules, ...${JSON.stringify([brokers, `${topic}-${library}-${when}`])}`
  const program = [
    ...(when === 'before' ? [installers[library], load] : [load, installers[library]]),
    `(${consume})(${args}).then(String, error => error.code).then(console.log)`,
  ]
  const { stdout } = await run(process.execPath, ['-e', program.join(';')], { cwd: root, timeout: 30_000 })
  expect(stdout.trim()).toBe(output)
})
