import { expect, jest, test } from '@jest/globals'
import type { Address, Broker, FetchedPartition } from '../cluster/requests'
import { Partition } from '../group/partitions'
import { withFakeTimers } from '../group/testing/fake-timers'
import { now } from '../timing'
import { BrokerFetcher } from './broker-fetcher'
import type { Retries } from './retries'
import type { Service } from './service'
import { PartitionState, type RunState } from './state'

withFakeTimers()

type Fetch = { topics: { partitions: { partition: number }[] }[]; maxWaitTime: number }

/** Makes a fetcher and two partitions without a backlog. `sent` has each Fetch's partitions, and `waits` its wait. */
function start({ minBytes = 1, maxBytes = 1000, idleWorkers = 1 } = {}) {
  const sent: number[][] = []
  const waits: number[] = []
  const fetch = ({ topics, maxWaitTime }: Fetch) => {
    sent.push(topics[0]!.partitions.map(({ partition }) => partition))
    waits.push(maxWaitTime)
    return new Promise(resolve => setTimeout(resolve, maxWaitTime, { responses: [] }))
  }
  const connect = () => ({ send: (request: (broker: Broker) => unknown) => request({ fetch } as unknown as Broker) })
  const limits = { fetch: { minBytes, maxBytes, maxWaitTime: 5000 }, maxBytesPerPartition: 100, concurrency: 1 }
  const service = { ...limits, isPaused: () => false } as unknown as Service
  const isDueOrWake = (at: number) => at <= now()
  const run = {
    service,
    cluster: { connect },
    turns: new Map(),
    idleWorkers,
    isWanted: () => true,
    isDueOrWake,
    wake() {},
  }
  const retries = { isBackingOff: () => false } as unknown as Retries
  const fetcher = new BrokerFetcher({ nodeId: 1 } as Address, run as unknown as RunState, retries)
  const [first, second] = [0, 1].map(id => {
    const state = new PartitionState(new Partition('t', id), service)
    state.lookup = null
    state.moveTo(0n)
    state.buffer.hasBacklog = false
    return state
  })
  return { fetcher, sent, waits, first: first!, second: second! }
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

test('with minBytes, a partition that misses a Fetch waits no longer than maxWaitTimeInMs in all', async () => {
  const { fetcher, waits, first, second } = start({ minBytes: 500 })
  fetcher.update([first])
  await jest.advanceTimersByTimeAsync(2000)
  fetcher.update([first, second])
  await jest.advanceTimersByTimeAsync(3000)
  fetcher.update([first, second])
  expect(waits).toEqual([5000, 2000])
})

test('the records that a Fetch in flight will bring count towards maxBytes', () => {
  const { fetcher, sent, first, second } = start({ maxBytes: 100, idleWorkers: 0 })
  first.buffer.hasBacklog = second.buffer.hasBacklog = true
  fetcher.update([first])
  fetcher.update([first, second])
  expect(sent).toEqual([[0]])
})
