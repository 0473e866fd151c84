/** Runs one consumer of `npm run bench:consumer` in a child process. */
import { randomUUID } from 'node:crypto'
import { routesOf, startProxies } from '../../test/support/proxy'
import { type Broker, createTopic, ensureBacklog, sendRecord, startBroker, withTraffic } from '../live/broker'
import { startChild } from '../live/child'
import { type Figures, type Row, steady } from './rows'
import type { ServiceCommands } from './service'
import type { Client } from './sides'

export async function warmBroker(row: Row): Promise<Broker> {
  const broker = await startBroker(row.cluster)
  // A discarded run warms up the broker's JVM, because a cold broker would slow down the first client.
  await measure(broker, row, 'stock')
  return broker
}

/** Measures one row once, in a new process and a new group. */
export async function measure(broker: Broker, row: Row, client: Client, node?: string): Promise<Figures> {
  const { load, warmUp, roundTripMs = 0 } = row
  const traffic = { ...steady, ...row.traffic }
  const groupId = randomUUID()
  const topic = typeof load === 'string' ? groupId : load.topic
  if (typeof load === 'string') await createTopic(broker, topic, traffic.partitions)
  else await ensureBacklog(broker, load)
  if (warmUp) await ensureBacklog(broker, warmUp)

  const proxies = await startProxies(roundTripMs ? broker.addresses : [])
  for (const proxy of proxies) proxy.impairment = { delayMs: roundTripMs / 2 }
  const { address, credentials } = broker
  const target = { client, broker: address, credentials, groupId, ...(roundTripMs && { routes: routesOf(proxies) }) }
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
    const figures = () => (row.habit ? child.call('countFetches', row.habit) : child.call('figures'))
    if (load !== 'steady') return await (load === 'idle' ? child.call('countRequests') : figures())
    // Each record waits for the one before it, or else a slow client would fetch several at once, and so less often.
    for (let sent = 0; sent < traffic.warmUpRecords; sent++)
      await Promise.all([sendRecord(broker, topic, sent % traffic.partitions), child.call('untilReceived', sent + 1)])
    if (warmsUpApart) {
      await child.call('disconnect')
      await child.call('start', { ...target, topic, row: { ...row, traffic: { ...traffic, warmUpRecords: 0 } } })
    }
    return await withTraffic(broker, { ...traffic, topics: [topic] }, figures)
  } finally {
    await child.kill()
    for (const proxy of proxies) proxy.close()
  }
}
