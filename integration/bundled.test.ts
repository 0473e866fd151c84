import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { build } from 'esbuild'
import { startProgram } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedKafka, startGroup } from '../test/support/shared-kafka'
import { until } from '../test/support/wait'
import { temporaryDirectory } from '../test/support/watchdog'

const topic = 'bundled'

/** The source of the service to bundle. It runs two consumers, prints each handled record, and disconnects when stdin closes. */
const program = `
  const { Kafka, logLevel } = require('kafkajs')
  const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')
  const [brokers, groupId] = ${JSON.stringify([sharedKafka.brokers, topic])}
  const kafka = new Kafka({ clientId: 'bundle', brokers, logLevel: logLevel.NOTHING })
  const logger = { info() {}, error() {}, warn: ({ event }) => event === 'eager-instead' && process.exit(1) }
  async function member(name) {
    const consumer = kafka.consumer({ groupId, partitionAssigners: [cooperativeStickyAssignor({ logger })] })
    await consumer.connect()
    await consumer.subscribe({ topic: '${topic}', fromBeginning: true })
    await consumer.run({ eachMessage: async ({ partition, message }) => console.log(name, partition + '@' + message.offset) })
    return consumer
  }
  async function main() {
    const members = [await member('a'), await member('b')]
    process.stdin.resume().once('end', async () => {
      for (const consumer of members) await consumer.disconnect()
    })
  }
  main()
`

test('a service that is bundled with kafkajs handles each record once, and exits', async () => {
  const group = await startGroup({ topics: { [topic]: 4 } })
  const outfile = join(temporaryDirectory('bundle'), 'bundle.cjs')
  const stdin = { contents: program, resolveDir: root }
  await build({ stdin, bundle: true, minify: true, platform: 'node', logLevel: 'error', outfile })
  const { child, exited, output } = startProgram(outfile, {})
  const lines = () => output.filter(line => /^[ab] /.test(line))
  await until('that both handle records', () => ['a', 'b'].every(name => lines().some(line => line.startsWith(name))))
  await group.producer.stop()
  await until('that all records are handled', () => lines().length >= group.ledger.produced)
  child.stdin!.end()
  // The service never calls process.exit() on this path, so it exits only if the package has left no timer or socket open.
  expect(await exited).toBe(0)
  const handled = lines().map(line => `${topic}-${line.slice(2)}`)
  expect(handled.sort()).toEqual([...group.ledger.acked.keys()].sort())
})
