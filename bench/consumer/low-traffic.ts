/** `npm run bench:consumer -- --low-traffic`: the CPU time of a record at low traffic, beside Platformatic's client. */
import { randomUUID } from 'node:crypto'
import { percentile } from '../../test/support/figures'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { installPlatformatic, versions } from '../../test/support/other-clients'
import { say } from '../../test/support/wait'
import { type Broker, createTopic, sendRecord, startBroker, withTraffic } from '../live/broker'
import { startChild } from '../live/child'
import { type Cell, figure, medianAndRange, origin, select, table } from '../live/page'
import { type Figures, type Row, steady, units } from './rows'
import type { ServiceCommands } from './service'
import type { Client } from './sides'

type Traffic = typeof steady & { isSecured?: true }

const rare: Traffic = { ...steady, perSecond: 50, settleSeconds: 1, seconds: 10 }
const lowTrafficRows: Record<string, Traffic> = {
  '50-in-12': rare,
  '300-in-12': { ...rare, perSecond: 300, seconds: 5 },
  '50-in-300': { ...rare, partitions: 300 },
  '50-in-12-tls': { ...rare, isSecured: true },
}

export async function atLowTraffic(argv: string[], only: string | undefined, runs: number): Promise<string> {
  const node = await installNodeRelease(nodeReleases[24])
  const clients: Client[] = ['ours', { name: 'platformatic', folder: await installPlatformatic() }]
  const lines: Cell[][] = []
  let broker: Broker | undefined
  for (const [name, traffic] of select(lowTrafficRows, only?.split(','))) {
    if (!broker || traffic.isSecured !== broker.isSecured) {
      await broker?.remove()
      broker = await startBroker(traffic.isSecured)
    }
    const results = await measureTogether(broker, traffic, clients, node, runs)
    say(`${name}: ${JSON.stringify(results)}`)
    for (const metric of ['cpuPerRecord', 'p99Wait'] as const) {
      const sides = clients.map((_, side) => results.map(run => run[side]![metric]!))
      const ratio = percentile(sides[0]!, 0.5) / percentile(sides[1]!, 0.5)
      lines.push([`\`${name}\`: ${units[metric]}`, ...sides.map(side => medianAndRange(side, figure)), figure(ratio)])
    }
  }
  return `${origin('bench:consumer', argv, nodeReleases[24])}
@platformatic/kafka ${versions.platformatic} with its defaults. A row's name says how many records come in a second, and in how many partitions.

${table([`median (range) of ${runs}`, 'this package', 'Platformatic', 'ratio'], lines)}`
}

/**
 * Returns the figures of each run and client. The clients read the same records at the same time, each in a process and
 * a group of its own, so whatever else happens on the machine hits all alike.
 */
export async function measureTogether(broker: Broker, traffic: Traffic, clients: Client[], node: string, runs: number) {
  const topic = randomUUID()
  await createTopic(broker, topic, traffic.partitions)
  const children = clients.map(() => startChild<ServiceCommands>('bench/consumer/service.ts', node))
  const row: Row = { load: 'steady', traffic, shows: [] }
  const target = { broker: broker.address, credentials: broker.credentials, topic, row }
  try {
    await Promise.all(
      children.map((child, i) => child.call('start', { ...target, client: clients[i]!, groupId: randomUUID() })),
    )
    for (let sent = 0; sent < traffic.warmUpRecords; sent++) {
      const received = children.map(child => child.call('untilReceived', sent + 1))
      await Promise.all([sendRecord(broker, topic, sent % traffic.partitions), ...received])
    }
    return await withTraffic(broker, { ...traffic, topics: [topic] }, async () => {
      const results: Figures[][] = []
      while (results.length < runs)
        results.push(
          await Promise.all(children.map(child => child.call(results.length > 0 ? 'measureAgain' : 'figures'))),
        )
      return results
    })
  } finally {
    await Promise.all(children.map(child => child.kill()))
  }
}
