/** Builds the project's Dockerfile, runs consumers as containers of that image, and kills, adds and replaces them. */
import { createInterface } from 'node:readline'
import { expect, test } from '@jest/globals'
import { GenericContainer } from 'testcontainers'
import { movedBetween, type Owners, stableOwners } from '../test/support/broker-view'
import { countMoves } from '../test/support/figures'
import { docker } from '../test/support/kafka/engine'
import { partitionKey, type RecordAt } from '../test/support/ledger'
import { readmeDiff } from '../test/support/pages'
import { type LogRecord, parseRecord } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedKafka, startGroup } from '../test/support/shared-kafka'
import { until } from '../test/support/wait'
import { removeOnExit } from '../test/support/watchdog'

const { network } = sharedKafka
const { NODE_IMAGE = '' } = process.env
const image = `localhost/kafkajs-sticky-assignor-orders:test-${process.pid}`

/** A service with the two lines of the README's first diff, which logs its records as the image's own program does. */
const readmeService = `
import { Kafka } from 'kafkajs'
import settings from './examples/orders/settings.js'
${readmeDiff.importLine}

const { groupId, logger, timeouts, topic } = settings
const kafka = new Kafka({ clientId: process.env.NAME, brokers: process.env.BROKERS.split(',') })
const consumer = kafka.consumer({ groupId, ${readmeDiff.optionLine} ...timeouts })
await consumer.connect()
await consumer.subscribe({ topics: [topic], fromBeginning: true })
await consumer.run({
  eachMessage: async ({ partition, message }) =>
    logger.debug({ event: 'handled', topic, partition, offset: Number(message.offset) }),
})`

let built: Promise<unknown> | undefined

/** Builds the image, and creates a topic of 12 partitions with traffic. The containers' group has the topic's name. */
async function startService(topic: string, command: string[]) {
  if (!built) removeOnExit('image', image)
  built ??= GenericContainer.fromDockerfile(root).withBuildArgs({ NODE_IMAGE }).build(image, { deleteOnExit: false })
  await built
  const group = await startGroup({ topics: { [topic]: 12 } })
  const { ledger } = group
  const output: string[] = []
  let owners: Owners = new Map()

  async function movedAtSize(size: number): Promise<number> {
    const before = owners
    owners = await stableOwners(group.admin, topic, size, [topic])
    return movedBetween(before, owners).length
  }

  async function startConsumer(name: string, VERSION = '1') {
    function readLine(line: string): void {
      const record = parseRecord(line)
      if (record?.event === 'handled')
        ledger.ended(ledger.started(name, record as LogRecord & RecordAt, record.time!), record.time!)
      else output.push(line)
    }
    const BROKERS = network!.brokers.join(',')
    const container = await new GenericContainer(image)
      .withCommand(command)
      .withNetworkMode(network!.name)
      .withLabels(network!.labels)
      .withEnvironment({ NAME: name, BROKERS, TOPIC: topic, GROUP: topic, LOG_LEVEL: 'debug' })
      // The timeout is so long that a slow machine cannot run into it.
      .withEnvironment({ VERSION, HAND_OVER_TIMEOUT_MS: '120000' })
      .withLogConsumer(input => createInterface({ input }).on('line', readLine))
      .start()
    return (await docker()).getContainer(container.getId())
  }

  /** Starts three containers, kills one, and adds another. Returns the four containers. */
  async function killAndAdd() {
    const [a, b, c] = await Promise.all([startConsumer('a'), startConsumer('b'), startConsumer('c')])
    await movedAtSize(3)
    await a.kill({ signal: 'SIGKILL' })
    expect(await movedAtSize(2)).toBe(4)
    const d = await startConsumer('d')
    expect(await movedAtSize(3)).toBe(4)
    return [a, b, c, d] as const
  }

  return { group, output, owners: () => owners, movedAtSize, startConsumer, killAndAdd }
}

const remove = (containers: readonly { remove(options: object): Promise<unknown> }[]) =>
  Promise.all(containers.map(container => container.remove({ force: true, v: true })))

test("with the README's first diff, a kill and an added container move 4 of 12 partitions (needs Docker)", async () => {
  const { group, output, killAndAdd } = await startService('containers-plain', [
    '--input-type=module',
    '-e',
    readmeService,
  ])
  const containers = await killAndAdd()
  const isCount = (line: string) => line.includes('"[StickyAssignor] d joined: moved 4 of 12 partitions"')
  await until('that the leader logs the moves', () => output.some(isCount), { explain: () => output.join('\n') })
  await group.caughtUp(500)
  await group.producer.stop()
  await group.ledger.nothingLost()
  await remove(containers)
})

test('a kill and an added container move 4 of 12 partitions, and a deploy moves each once (needs Docker)', async () => {
  const { group, owners, movedAtSize, startConsumer, killAndAdd } = await startService('containers', [
    'examples/orders/consumer.js',
  ])
  const { ledger } = group
  const [a, b, c, d] = await killAndAdd()

  await group.caughtUp(500)
  // The times in the ledger are those of the containers, whose clock can differ from ours, as under Docker Desktop.
  const deployedAt = Math.max(...ledger.handlings.map(({ start }) => start)) + 1
  // `e` has joined before any old container gets SIGTERM. `f` and `g` start while their predecessors wait for them.
  const e = await startConsumer('e', '2')
  expect(await movedAtSize(4)).toBe(0)
  await b.stop({ t: 180 })
  const stopped = Promise.all([c, d].map(old => old.stop({ t: 180 })))
  const [f, g] = [await startConsumer('f', '2'), await startConsumer('g', '2')]
  await stopped
  await movedAtSize(3)
  await group.caughtUp(500)
  await group.producer.stop()
  await ledger.nothingLost()

  const reads = ledger.handlings.map(call => ({
    at: call.start,
    member: call.member,
    partitions: [partitionKey(call)],
  }))
  expect(countMoves(reads, deployedAt)).toBe(12)
  expect([...owners().values()].sort().join('')).toBe('eeeeffffgggg')
  expect(ledger.duplicates().filter(calls => calls.some(({ start }) => start > deployedAt))).toEqual([])
  for (const old of [b, c, d]) expect((await old.inspect()).State.ExitCode).toBe(0)
  await remove([a, b, c, d, e, f, g])
})
