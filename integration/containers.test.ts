/** Builds the project's Dockerfile, runs consumers as containers of that image, and kills, adds and stops some of them. */
import { expect, test } from '@jest/globals'
import { GenericContainer } from 'testcontainers'
import { movedBetween, type Owners, stableOwners } from '../test/support/broker-view'
import { docker } from '../test/support/kafka/container'
import type { Ledger } from '../test/support/ledger'
import { parseRecord, positionOf } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedKafka, startGroup } from '../test/support/shared-kafka'
import { now, until } from '../test/support/wait'
import { removeOnExit } from '../test/support/watchdog'

const { network } = sharedKafka
const { NODE_IMAGE = '' } = process.env
const image = `localhost/kafkajs-sticky-assignor-orders:test-${process.pid}`
const topic = 'containers'

async function startConsumer(name: string, ledger: Ledger) {
  let partialLine = ''
  function readLog(chunk: string): void {
    const lines = (partialLine + chunk).split('\n')
    partialLine = lines.pop()!
    for (const record of lines.map(parseRecord))
      if (record?.event === 'handled') ledger.ended(ledger.started(name, positionOf(record), now()), now())
  }
  const BROKERS = network!.brokers.join(',')
  const container = await new GenericContainer(image)
    .withNetworkMode(network!.name)
    .withLabels(network!.labels)
    .withEnvironment({ NAME: name, BROKERS, TOPIC: topic, GROUP: topic, LOG_LEVEL: 'debug' })
    .withLogConsumer(stream => stream.on('data', readLog))
    .start()
  return (await docker()).getContainer(container.getId())
}

const testWithEngine = network && NODE_IMAGE ? test : test.skip

testWithEngine('each change moves 4 of 12 partitions (needs a container engine with Kafka and Node)', async () => {
  removeOnExit({ image })
  await GenericContainer.fromDockerfile(root).withBuildArgs({ NODE_IMAGE }).build(image, { deleteOnExit: false })
  const group = await startGroup({ topics: { [topic]: 12 } })
  let owners: Owners = new Map()
  async function movedAtSize(size: number): Promise<number> {
    const before = owners
    owners = await until(`a stable group of ${size}`, () => stableOwners(group.admin, topic, size, [topic]))
    return movedBetween(before, owners).length
  }

  const consumers = await Promise.all(['a', 'b', 'c'].map(name => startConsumer(name, group.ledger)))
  await movedAtSize(3)
  await consumers[0]!.kill({ signal: 'SIGKILL' })
  expect(await movedAtSize(2)).toBe(4)
  consumers.push(await startConsumer('d', group.ledger))
  expect(await movedAtSize(3)).toBe(4)
  await consumers[1]!.stop({ t: 20 })
  expect(await movedAtSize(2)).toBe(4)
  await group.nothingLost()
  expect(group.ledger.produced).toBeGreaterThan(0)
  await Promise.all(consumers.map(consumer => consumer.remove({ force: true, v: true })))
})
