/** Tests "Leaving kafkajs" of docs/migrating.md: a rolling deploy to another client and back, under traffic. */
import { test } from '@jest/globals'
import type { GroupDriver } from '../../../test/support/driver'
import { confluentMember } from '../../../test/support/other-clients'
import { startGroup } from '../../../test/support/shared-kafka'

/** A rolling deploy to `client` (default: kafkajs). A new pod joins before the old one leaves, as in Kubernetes. */
async function deploy(group: GroupDriver, version: number, client?: string[]): Promise<void> {
  for (const pod of ['a', 'b', 'c']) {
    await group.addWith(`${pod}${version}`, {}, client)
    await group.balanced()
    await group.member(`${pod}${version - 1}`).terminate()
  }
  await group.balanced()
}

async function overAndBack(): Promise<void> {
  const client = await confluentMember()
  // With two topics, a librdkafka leader lists a topic twice in one assignment, which our members must handle.
  const topics = { 'roll-over-orders': 6, 'roll-over-audit': 5 }
  const group = await startGroup({ topics, traffic: 150, trafficEveryMs: 50, handlerDelayMs: 2 })
  await group.add('a1', 'b1', 'c1')
  await group.balanced()
  await deploy(group, 2, client)
  await deploy(group, 3)
  await group.nothingLost()
}

// The timeout is long, because Confluent's client is compiled from source if its binary cannot be downloaded.
test('to @confluentinc/kafka-javascript and back', overAndBack, 30 * 60_000)
