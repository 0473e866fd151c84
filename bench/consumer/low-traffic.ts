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

type Traffic = typeof steady & { cluster?: 'secured' }

const rare: Traffic = { ...steady, perSecond: 50, settleSeconds: 1, seconds: 10 }
const lowTrafficRows: Record<string, Traffic> = {
  '50-in-12': rare,
  '300-in-12': { ...rare, perSecond: 300, seconds: 5 },
  '50-in-300': { ...rare, partitions: 300 },
  '50-in-12-tls': { ...rare, cluster: 'secured' },
}

export async function atLowTraffic(argv: string[], only: string | undefined, runs: number): Promise<string> {
  const node = await installNodeRelease(nodeReleases[24])
  const clients: Client[] = ['ours', { name: 'platformatic', folder: await installPlatformatic() }]
  const lines: Cell[][] = []
  let broker: Broker | undefined
  for (const [name, traffic] of select(lowTrafficRows, only?.split(','))) {
    if (!broker || traffic.cluster !== broker.cluster) {
      await broker?.remove()
      broker = await startBroker(traffic.cluster)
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
 * Returns the figures of each run and client. The clients run at the same time, so whatever else happens on the machine
 * hits all alike. But each has its own topic, whose records come between those of the others. If one record woke all
 * clients, the first would fill the processor's caches for the rest.
 */
async function measureTogether(broker: Broker, traffic: Traffic, clients: Client[], node: string, runs: number) {
  const { partitions, perSecond, warmUpRecords } = traffic
  const row: Row = { load: 'steady', traffic, shows: [] }
  const target = { broker: broker.address, credentials: broker.credentials, row }
  const sides = clients.map(client => ({
    client,
    topic: randomUUID(),
    child: startChild<ServiceCommands>('bench/consumer/service.ts', node),
  }))
  const warmUp = async ({ client, topic, child }: (typeof sides)[number]) => {
    await createTopic(broker, topic, partitions)
    await child.call('start', { ...target, client, topic, groupId: topic })
    for (let sent = 0; sent < warmUpRecords; sent++)
      await Promise.all([sendRecord(broker, topic, sent % partitions), child.call('untilReceived', sent + 1)])
  }
  try {
    await Promise.all(sides.map(warmUp))
    const all = { topics: sides.map(({ topic }) => topic), partitions, perSecond: perSecond * sides.length }
    return await withTraffic(broker, { ...all, alternatesTopics: true }, async () => {
      const results: Figures[][] = []
      for (let run = 0; run < runs; run++)
        results.push(await Promise.all(sides.map(({ child }) => child.call(run > 0 ? 'measureAgain' : 'figures'))))
      return results
    })
  } finally {
    await Promise.all(sides.map(({ child }) => child.kill()))
  }
}
