/** Builds the project's Dockerfile, runs consumers as containers of that image, and kills, adds and replaces them. */
import { createInterface } from 'node:readline'
import { expect, test } from '@jest/globals'
import { GenericContainer } from 'testcontainers'
import { movedBetween, type Owners, stableOwners } from '../test/support/broker-view'
import { countMoves } from '../test/support/figures'
import { docker } from '../test/support/kafka/engine'
import { type Ledger, partitionKey, type RecordAt } from '../test/support/ledger'
import { type LogRecord, parseRecord } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedKafka, startGroup } from '../test/support/shared-kafka'
import { removeOnExit } from '../test/support/watchdog'

const { network } = sharedKafka
const { NODE_IMAGE = '' } = process.env
const image = `localhost/kafkajs-sticky-assignor-orders:test-${process.pid}`
const topic = 'containers'

async function startConsumer(name: string, VERSION: string, ledger: Ledger) {
  function readLine(line: string): void {
    const record = parseRecord(line)
    if (record?.event === 'handled')
      ledger.ended(ledger.started(name, record as LogRecord & RecordAt, record.time!), record.time!)
  }
  const BROKERS = network!.brokers.join(',')
  const container = await new GenericContainer(image)
    .withNetworkMode(network!.name)
    .withLabels(network!.labels)
    .withEnvironment({ NAME: name, BROKERS, TOPIC: topic, GROUP: topic, LOG_LEVEL: 'debug' })
    // The timeout is so long that a slow machine cannot run into it.
    .withEnvironment({ VERSION, HAND_OVER_TIMEOUT_MS: '120000' })
    .withLogConsumer(input => createInterface({ input }).on('line', readLine))
    .start()
  return (await docker()).getContainer(container.getId())
}

test('a kill and an added container move 4 of 12 partitions, and a deploy moves each once (needs Docker)', async () => {
  removeOnExit('image', image)
  await GenericContainer.fromDockerfile(root).withBuildArgs({ NODE_IMAGE }).build(image, { deleteOnExit: false })
  const group = await startGroup({ topics: { [topic]: 12 } })
  const { ledger } = group
  let owners: Owners = new Map()
  async function movedAtSize(size: number): Promise<number> {
    const before = owners
    owners = await stableOwners(group.admin, topic, size, [topic])
    return movedBetween(before, owners).length
  }

  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map(name => startConsumer(name, '1', ledger)))
  await movedAtSize(3)
  await a!.kill({ signal: 'SIGKILL' })
  expect(await movedAtSize(2)).toBe(4)
  const d = await startConsumer('d', '1', ledger)
  expect(await movedAtSize(3)).toBe(4)

  await group.caughtUp(500)
  // The times in the ledger are those of the containers, whose clock can differ from ours, as under Docker Desktop.
  const deployedAt = Math.max(...ledger.handlings.map(({ start }) => start)) + 1
  // `e` has joined before any old container gets SIGTERM. `f` and `g` start while their predecessors wait for them.
  const e = await startConsumer('e', '2', ledger)
  expect(await movedAtSize(4)).toBe(0)
  await b!.stop({ t: 180 })
  const stopped = Promise.all([c!, d].map(old => old.stop({ t: 180 })))
  const [f, g] = [await startConsumer('f', '2', ledger), await startConsumer('g', '2', ledger)]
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
  expect([...owners.values()].sort().join('')).toBe('eeeeffffgggg')
  expect(ledger.duplicates().filter(calls => calls.some(({ start }) => start > deployedAt))).toEqual([])
  for (const old of [b!, c!, d]) expect((await old.inspect()).State.ExitCode).toBe(0)
  await Promise.all([a!, b!, c!, d, e, f, g].map(consumer => consumer.remove({ force: true, v: true })))
})
