/**
 * Measures throughput, CPU, latency and memory of a single consumer, with this package and with stock kafkajs.
 *
 *     npm run bench:consumer -- [--only ROW,ROW] [--runs 3]
 */
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import { BrokerProxy } from '../../test/support/proxy'
import { runMain } from '../../test/support/run-main'
import { createTopics } from '../../test/support/topics'
import { sleep } from '../../test/support/wait'
import { type Broker, ensureBacklog, startBroker, withTraffic } from '../live/broker'
import { startChild } from '../live/child'
import { compare, comparisonOptions, comparisonTable } from '../live/compare'
import type { Contender } from '../live/measured'
import { type Cell, origin, select } from '../live/page'
import { type Figures, idle, type Row, rows, steady, units } from './rows'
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

  const proxy = await BrokerProxy.start(broker.address, { posesAsBroker: true })
  proxy.impairment = { delayMs: roundTripMs / 2 }
  const { address } = roundTripMs || load === 'idle' ? proxy : broker
  const child = startChild<ServiceCommands>('bench/consumer/service.ts')
  const start = (records: number, warmUp = 0) =>
    child.call('start', { contender, broker: address, groupId, topic, row, records, warmUp })
  try {
    if (load === 'steady') {
      await start(steady.perSecond * steady.seconds, steady.perSecond * steady.warmUpSeconds)
      return await withTraffic(broker, { ...steady, topics: [topic] }, () => child.call('figures'))
    }
    if (load === 'idle') {
      await start(1)
      await sleep(idle.warmUpSeconds * 1000)
      proxy.requests = 0
      await sleep(idle.seconds * 1000)
      return { requestsPerMinute: (proxy.requests * 60) / idle.seconds }
    }
    await start(load.records)
    return await child.call('figures')
  } finally {
    await child.kill()
    proxy.close()
  }
}

runMain(main)
