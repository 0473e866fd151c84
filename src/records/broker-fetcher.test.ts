import { expect, test } from '@jest/globals'
import type { Address, Broker, FetchedPartition } from '../cluster/requests'
import { Partition } from '../group/partitions'
import { withFakeTimers } from '../group/testing/fake-timers'
import { now } from '../timing'
import { BrokerFetcher } from './broker-fetcher'
import type { Retries } from './retries'
import type { Service } from './service'
import { PartitionState, type RunState } from './state'

withFakeTimers()

/** Makes a fetcher and two partitions without a backlog. Its broker never responds; `sent` has each Fetch's partitions. */
function start() {
  const sent: number[][] = []
  const fetch = ({ topics }: { topics: { partitions: { partition: number }[] }[] }) =>
    new Promise(() => sent.push(topics[0]!.partitions.map(({ partition }) => partition)))
  const connect = () => ({ send: (request: (broker: Broker) => unknown) => request({ fetch } as unknown as Broker) })
  const limits = { minBytes: 1, maxBytes: 1000, maxWaitTime: 5000 }
  const service = { fetch: limits, maxBytesPerPartition: 100, isPaused: () => false } as unknown as Service
  const isDueOrWake = (at: number) => at <= now()
  const run = { service, cluster: { connect }, turns: new Map(), idleWorkers: 1, isWanted: () => true, isDueOrWake }
  const retries = { isBackingOff: () => false } as unknown as Retries
  const fetcher = new BrokerFetcher({ nodeId: 1 } as Address, run as unknown as RunState, retries)
  const [first, second] = [0, 1].map(id => {
    const state = new PartitionState(new Partition('t', id), service)
    state.lookup = null
    state.moveTo(0n)
    state.buffer.hasBacklog = false
    return state
  })
  return { fetcher, sent, first: first!, second: second! }
}

test('a partition is starved only while it has neither records nor a Fetch', () => {
  const { fetcher, first, second } = start()
  fetcher.update([first])
  expect([fetcher.isStarved(first), fetcher.isStarved(second)]).toEqual([false, true])
  second.buffer.add({ records: Buffer.alloc(10), nextOffset: 1n } as FetchedPartition)
  expect(fetcher.isStarved(second)).toBe(false)
})

test('a partition that the waiting Fetch lacks is fetched at once on the second connection', () => {
  const { fetcher, sent, first, second } = start()
  fetcher.update([first])
  fetcher.update([first, second])
  expect(sent).toEqual([[0], [1]])
})
