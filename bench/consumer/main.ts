/**
 * Measures throughput, CPU, latency and memory of a single consumer, with this package and with stock kafkajs.
 *
 *     npm run bench:consumer -- [--only ROW,ROW] [--runs 3]
 */
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import { routesOf, startProxies } from '../../test/support/proxy'
import { runMain } from '../../test/support/run-main'
import { createTopics } from '../../test/support/topics'
import { type Broker, ensureBacklog, startBroker, withTraffic } from '../live/broker'
import { startChild } from '../live/child'
import { compare, comparisonOptions, comparisonTable } from '../live/compare'
import type { Contender } from '../live/measured'
import { type Cell, origin, select } from '../live/page'
import { type Figures, type Row, rows, steady, units } from './rows'
import type { ServiceCommands } from './service'

async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({ args: argv, options: comparisonOptions })
  const chosen = select(rows, values.only?.split(','))
  const lines: Cell[][] = []
  const broker = await startBroker()
  // A discarded run warms up the broker's JVM, because a cold broker would slow down the first client.
  await measure(broker, chosen[0]![1], 'stock')
  for (const [name, row] of chosen) {
    const cells = await compare(name, Number(values.runs), contender => measure(broker, row, contender))
    for (const metric of row.shows) lines.push([`\`${name}\`: ${units[metric]}`, ...cells(each => each[metric]!)])
  }
  console.log(`${origin('bench:consumer', argv)}\n\n${comparisonTable(values.runs, lines)}`)
  return 0
}

/** Measures one row once, in a new process and a new group. */
async function measure(broker: Broker, row: Row, contender: Contender): Promise<Figures> {
  const { load, roundTripMs = 0 } = row
  const groupId = randomUUID()
  const topic = typeof load === 'string' ? groupId : load.topic
  if (typeof load === 'string') await createTopics(broker.admin, { [topic]: steady.partitions })
  else await ensureBacklog(broker, load)

  const proxies = await startProxies(roundTripMs ? [broker.address] : [])
  for (const proxy of proxies) proxy.impairment = { delayMs: roundTripMs / 2 }
  const target = { contender, broker: broker.address, groupId, ...(roundTripMs && { routes: routesOf(proxies) }) }
  const child = startChild<ServiceCommands>('bench/consumer/service.ts')
  try {
    await child.call('start', { ...target, topic, row })
    const figures = () => child.call(load === 'idle' ? 'countRequests' : 'figures')
    return await (load === 'steady' ? withTraffic(broker, { ...steady, topics: [topic] }, figures) : figures())
  } finally {
    await child.kill()
    for (const proxy of proxies) proxy.close()
  }
}

runMain(main)
