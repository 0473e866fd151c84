/**
 * Measures throughput, CPU, latency and memory of a single consumer, with this package and with stock kafkajs.
 *
 *     npm run bench:consumer -- [--only ROW,ROW] [--runs 3] [--backlogs | --low-traffic | --other-clients [--sides SIDE,SIDE]]
 */
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import { percentile } from '../../test/support/figures'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { installNode, versions } from '../../test/support/other-clients'
import { routesOf, startProxies } from '../../test/support/proxy'
import { runMain } from '../../test/support/run-main'
import { type Broker, createTopic, ensureBacklog, sendRecord, startBroker, withTraffic } from '../live/broker'
import { startChild } from '../live/child'
import { compare, comparisonOptions, comparisonTable, inTurns, otherClientsOptions } from '../live/compare'
import { type Cell, figure, medianAndRange, origin, select, table } from '../live/page'
import { atLowTraffic } from './low-traffic'
import { backlogRows, type Figures, type Row, rows, rowsOfAllClients, steady, units } from './rows'
import type { ServiceCommands } from './service'
import { allSides, type Client } from './sides'

const parse = (args: string[]) =>
  parseArgs({
    args,
    options: {
      ...comparisonOptions,
      ...otherClientsOptions,
      backlogs: { type: 'boolean' },
      'low-traffic': { type: 'boolean' },
    },
  }).values
type Options = ReturnType<typeof parse>

async function main(argv: string[]): Promise<number> {
  const options = parse(argv)
  if (options.backlogs) console.log(await inBacklogs(argv, options))
  else if (options['low-traffic']) console.log(await atLowTraffic(argv, options.only, Number(options.runs)))
  else console.log(await (options['other-clients'] ? besideOtherClients : besideStock)(argv, options))
  return 0
}

async function besideStock(argv: string[], { only, runs }: Options): Promise<string> {
  const chosen = select(rows, only?.split(','))
  const lines: Cell[][] = []
  const broker = await warmBroker(chosen[0]![1])
  for (const [name, row] of chosen) {
    const cells = await compare(name, Number(runs), contender => measure(broker, row, contender))
    for (const metric of row.shows) lines.push([`\`${name}\`: ${units[metric]}`, ...cells(each => each[metric]!)])
  }
  return `${origin('bench:consumer', argv)}\n\n${comparisonTable(runs, lines)}`
}

async function besideOtherClients(argv: string[], { only, runs, sides: names }: Options): Promise<string> {
  const chosen = select(rowsOfAllClients, only?.split(','))
  const node = await installNode()
  const sides = Object.fromEntries(select(allSides, names?.split(',')))
  const clients: Record<string, Client> = {}
  for (const [side, { client }] of Object.entries(sides)) clients[side] = await client()
  const lines: Cell[][] = []
  const broker = await warmBroker(chosen[0]![1])
  for (const [name, row] of chosen) {
    const measureSide = (side: string) => {
      const { consumer, run } = sides[side]!
      const options = { consumer: { ...row.consumer, ...consumer }, run: { ...row.run, ...run } }
      return measure(broker, { ...row, ...options }, clients[side]!, node)
    }
    const results = Object.values(await inTurns(name, Object.keys(sides), Number(runs), measureSide))
    for (const metric of row.shows) {
      const values = results.map(side => side.map(run => run[metric]!))
      lines.push([`\`${name}\`: ${units[metric]}`, ...values.map(side => medianAndRange(side, figure))])
    }
  }
  return `${origin('bench:consumer', argv, versions.node)}
@confluentinc/kafka-javascript ${versions.confluent}, @platformatic/kafka ${versions.platformatic}, kafka-ts ${versions.kafkaTs}.

${table([`median (range) of ${runs}`, ...Object.values(sides).map(({ title }) => title)], lines)}`
}

/** The rows with a backlog, on Node 24, beside the two fastest other clients. */
async function inBacklogs(argv: string[], { only, runs }: Options): Promise<string> {
  const chosen = select(backlogRows, only?.split(','))
  const node = await installNodeRelease(nodeReleases[24])
  const names = ['ours', 'platformatic-tuned', 'kafka-ts']
  const clients: Record<string, Client> = {}
  for (const name of names) clients[name] = await allSides[name]!.client()
  const lines: Cell[][] = []
  const broker = await warmBroker(chosen[0]![1])
  for (const [name, row] of chosen) {
    const results = await inTurns(name, names, Number(runs), side => measure(broker, row, clients[side]!, node))
    for (const metric of ['recordsPerSecond', 'cpuPerRecord', 'peakMemory'] as const) {
      const sides = names.map(side => results[side]!.map(run => run[metric]!))
      const [ours, ...others] = sides.map(values => percentile(values, 0.5))
      const best = metric === 'recordsPerSecond' ? Math.max(...others) : Math.min(...others)
      const cells = sides.map(values => medianAndRange(values, figure))
      lines.push([`\`${name}\`: ${units[metric]}`, ...cells, figure(ours! / best)])
    }
  }
  return `${origin('bench:consumer', argv, nodeReleases[24])}
@platformatic/kafka ${versions.platformatic}, kafka-ts ${versions.kafkaTs}.

${table([`median (range) of ${runs}`, ...names.map(name => allSides[name]!.title), 'ratio to the better one'], lines)}`
}

async function warmBroker(row: Row): Promise<Broker> {
  const broker = await startBroker()
  // A discarded run warms up the broker's JVM, because a cold broker would slow down the first client.
  await measure(broker, row, 'stock')
  return broker
}

/** Measures one row once, in a new process and a new group. */
async function measure(broker: Broker, row: Row, client: Client, node?: string): Promise<Figures> {
  const { load, warmUp, roundTripMs = 0 } = row
  const traffic = { ...steady, ...row.traffic }
  const groupId = randomUUID()
  const topic = typeof load === 'string' ? groupId : load.topic
  if (typeof load === 'string') await createTopic(broker, topic, traffic.partitions)
  else await ensureBacklog(broker, load)
  if (warmUp) await ensureBacklog(broker, warmUp)

  const proxies = await startProxies(roundTripMs ? [broker.address] : [])
  for (const proxy of proxies) proxy.impairment = { delayMs: roundTripMs / 2 }
  const target = { client, broker: broker.address, groupId, ...(roundTripMs && { routes: routesOf(proxies) }) }
  const child = startChild<ServiceCommands>('bench/consumer/service.ts', node)
  try {
    if (warmUp) {
      const job = { ...target, groupId: randomUUID(), topic: warmUp.topic, row: { ...row, load: warmUp } }
      await child.call('start', job)
      await child.call('figures')
    }
    // With `minBytes`, each of the thousands of fetches of the warm-up would wait. So another consumer makes those.
    const warmsUpApart = load === 'steady' && row.consumer?.minBytes !== undefined
    await child.call('start', { ...target, topic, row: warmsUpApart ? { ...row, consumer: {} } : row })
    if (load !== 'steady') return await child.call(load === 'idle' ? 'countRequests' : 'figures')
    // Each record waits for the one before it, or else a slow client would fetch several at once, and so less often.
    for (let sent = 0; sent < traffic.warmUpRecords; sent++)
      await Promise.all([sendRecord(broker, topic, sent % traffic.partitions), child.call('untilReceived', sent + 1)])
    if (warmsUpApart) {
      await child.call('disconnect')
      await child.call('start', { ...target, topic, row: { ...row, traffic: { ...traffic, warmUpRecords: 0 } } })
    }
    return await withTraffic(broker, { ...traffic, topics: [topic] }, () => child.call('figures'))
  } finally {
    await child.kill()
    for (const proxy of proxies) proxy.close()
  }
}

runMain(main)
