/** Tests "Leaving kafkajs" of docs/migrating.md: a rolling deploy to another client and back, under traffic. */
import { delimiter, join } from 'node:path'
import { test } from '@jest/globals'
import { installed } from '../../../test/support/cache'
import { compile } from '../../../test/support/compile'
import type { GroupDriver } from '../../../test/support/driver'
import { startGroup } from '../../../test/support/shared-kafka'

/** Installs Confluent's client, and returns the command line of a member that uses it. */
async function confluent(): Promise<string[]> {
  const node = await installed('node', '22.23.3')
  // The installation compiles a native binary if it cannot download one from GitHub. These environment variables let it
  // compile offline, with this machine's libraries and the headers in the npm package of Node 22.
  const client = await installed('@confluentinc/kafka-javascript', '1.11.1', {
    PATH: [join(node, 'bin'), process.env.PATH].join(delimiter),
    CKJS_LINKING: 'dynamic',
    npm_config_nodedir: join(node, `node_modules/node-${process.platform}-${process.arch}`),
  })
  return [join(node, 'bin/node'), compile('integration/long/leaving/confluent-member.ts'), client]
}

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
  const client = await confluent()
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
