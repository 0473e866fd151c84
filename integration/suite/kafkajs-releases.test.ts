import { expect, test } from '@jest/globals'
import { cooperativeStickyAssignor, stickyAssignor } from '../../src'
import { installed, run } from '../../test/support/cache'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'

/**
 * The source of a program that uses this package with the kafkajs release installed at `path`. It handles two
 * partitions concurrently, pauses, seeks and commits, and prints what it has observed as JSON.
 */
const program = `
  const [path, brokers, topic, missingMethod] = JSON.parse(process.argv[1])
  const { Kafka, CompressionTypes, logLevel } = require(path)
  const seen = { warnings: [], handled: [[], []] }
  const logger = { info() {}, error: (_, line) => seen.warnings.push(line), warn: ({ event, missing }) => seen.warnings.push(event + ' ' + missing) }
  if (missingMethod === 'commitOffsets') delete require(path + '/src/consumer/runner').prototype.commitOffsets
  else if (missingMethod) delete require(path + '/src/errors')[missingMethod]
  async function main() {
    const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30000, retry: { retries: 10 } })
    const [admin, producer] = [kafka.admin(), kafka.producer({ allowAutoTopicCreation: false })]
    await admin.connect()
    await producer.connect()
    // One request per partition: if a request wrote both, a retry for one would duplicate the other's records.
    for (const partitions of [[0, 0, 0], [1]])
      await producer.send({ topic, messages: partitions.map(partition => ({ partition, value: 'x' })), compression: CompressionTypes.GZIP })

    const assignor = require('./dist').cooperativeStickyAssignor({ logger })
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100, partitionAssigners: [assignor] })
    await consumer.subscribe({ topic, fromBeginning: true })
    let meet
    const met = new Promise(resolve => (meet = resolve))
    await new Promise(done =>
      consumer.run({
        partitionsConsumedConcurrently: 2,
        async eachMessage({ partition, message, pause }) {
          seen.handled[partition].push(message.offset)
          if (seen.handled.every(offsets => offsets.length > 0)) meet()
          await met
          if (partition === 1) return
          if (message.offset === '2') return done()
          setImmediate(pause())
          seen.paused = consumer.paused()[0].partitions
          consumer.seek({ topic, partition, offset: '2' })
        },
      }),
    )
    await consumer.disconnect()
    const [{ partitions }] = await admin.fetchOffsets({ groupId: topic, topics: [topic] })
    seen.committed = partitions.map(({ partition, offset }) => partition + '@' + offset).sort()
    await Promise.all([admin.disconnect(), producer.disconnect()])
    console.log(JSON.stringify(seen))
  }
  main()
`

async function consumeWith(version: string, missingMethod = '') {
  const topic = `kafkajs-${version}${missingMethod}`
  await createTopics(sharedAdmin, { [topic]: 2 })
  const path = version === '2.2.4' ? `${root}/node_modules/kafkajs` : await installed('kafkajs', version)
  const settings = [path, sharedKafka.brokers, topic, missingMethod]
  const { stdout } = await run(process.execPath, ['-e', program, JSON.stringify(settings)], { cwd: root })
  return JSON.parse(stdout)
}

const expected = { warnings: [], handled: [['0', '2'], ['0']], paused: [0], committed: ['0@3', '1@1'] }

const versions = ['2.2.0', ...(process.env.FULL ? ['2.2.1', '2.2.2', '2.2.3'] : []), '2.2.4']

test.each(versions)('kafkajs %s has the internals that the package relies on', async version => {
  expect(await consumeWith(version)).toEqual(expected)
})

test.each([
  ['commitOffsets', 'runner'],
  ['KafkaJSRequestTimeoutError', 'modules.errors'],
])('if kafkajs lacks %s, its own consume loop runs, and one warning names that', async (missing, place) => {
  const warnings = [`fallback-to-kafkajs ${place}.${missing}`]
  expect(await consumeWith('2.2.4', missing)).toEqual({ ...expected, warnings })
})

test.each([
  ['stickyAssignor()', stickyAssignor()],
  ['cooperativeStickyAssignor()', cooperativeStickyAssignor()],
])('%s refuses a consumer of kafkajs 1.16, which would read nothing once it leads its group', async (_, assignor) => {
  const { Kafka }: typeof import('kafkajs') = require(await installed('kafkajs', '1.16.0'))
  const kafka = new Kafka({ brokers: sharedKafka.brokers })
  expect(() => kafka.consumer({ groupId: 'kafkajs-1', partitionAssigners: [assignor] })).toThrow(
    expect.objectContaining({
      code: 'STICKY_ERR_UNSUPPORTED_KAFKAJS',
      message: expect.stringMatching(/too old.*npm ls kafkajs/),
    }),
  )
  expect(assignor.status().reason).toBe('no consumer uses this assigner yet')
})
