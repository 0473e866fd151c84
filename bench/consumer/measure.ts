import { randomUUID } from 'node:crypto'
import { BrokerProxy } from '../../test/support/proxy'
import { createTopics } from '../../test/support/topics'
import { sleep } from '../../test/support/wait'
import { type Broker, ensureBacklog, withTraffic } from '../live/broker'
import { Child } from '../live/child'
import { idle, type Metric, type Row, steady } from './rows'

export interface Contender {
  /** The name under which clients.cjs exports this Kafka client. */
  id: 'stock' | 'ours' | 'platformatic' | 'confluent'
  /** The path of the Node executable that runs this client. By default it is the one that runs the benchmark. */
  execPath?: string | undefined
  packagePath?: string | undefined
}

export type Figures = Partial<Record<Metric, number>>

/** Measures one row of the benchmark's table once with one Kafka client, in a new process and a new group. */
export async function measure(broker: Broker, row: Row, { id, execPath, packagePath }: Contender): Promise<Figures> {
  const { load, service, roundTripMs } = row
  const groupId = randomUUID()
  const topic = typeof load === 'string' ? groupId : load.topic
  if (typeof load === 'string') await createTopics(broker.admin, { [topic]: steady.partitions })
  else await ensureBacklog(broker, load)

  const proxy = await BrokerProxy.start(broker.address, { posesAsBroker: true })
  proxy.impairment = { delayMs: (roundTripMs ?? 0) / 2 }
  const child = new Child('bench/consumer/service.cjs', execPath)
  const brokers = [roundTripMs || load === 'idle' ? proxy.address : broker.address]
  const start = (count: { records: number; warmUp?: number; timestamped?: boolean }) =>
    child.call('start', { contender: id, packagePath, brokers, groupId, topic, service, ...count })
  const figures = () => child.call<Figures>('figures')
  try {
    if (load === 'steady') {
      const { perSecond, seconds, warmUpSeconds } = steady
      await start({ records: perSecond * seconds, warmUp: perSecond * warmUpSeconds, timestamped: true })
      return await withTraffic(broker, { ...steady, topics: [topic] }, figures)
    }
    if (load === 'idle') {
      // Wait until one record is handled, so that the consumer has joined before its idle requests are counted.
      await start({ records: 1 })
      await broker.producer.send({ topic, messages: [{ value: 'first' }] })
      await figures()
      await sleep(idle.warmUpSeconds * 1000)
      proxy.requests = 0
      await sleep(idle.seconds * 1000)
      return { requestsPerMinute: (proxy.requests * 60) / idle.seconds }
    }
    await start({ records: load.records })
    return await figures()
  } finally {
    await child.kill()
    proxy.close()
  }
}
