import { expect, test } from '@jest/globals'
import type { Service } from '../service'
import { fetchBudget } from './fetch-budget'

const holding = (bytes: number, { mayHaveBacklog = true, resolvesInPart = false } = {}) => ({
  buffer: { bytes, waitingBytes: bytes, isEmpty: bytes === 0, mayHaveBacklog },
  resolvesInPart,
})
const caughtUp = holding(0, { mayHaveBacklog: false })

/** The indexes of the fetchable partitions, the Fetch's `maxBytes`, and whether the 1000 bytes of buffer are full. */
function budget(states: (typeof caughtUp)[], { expectedBytes = 0, idleWorkers = 0, ...options } = {} as Options) {
  const service = { fetch: { maxBytes: 1000 }, maxBytesPerPartition: 100, concurrency: 1, ...options } as Service
  const { fetchable, maxBytes, isFull } = fetchBudget(service, { states, wanted: states, expectedBytes, idleWorkers })
  return [fetchable.map(state => states.indexOf(state)), maxBytes, isFull]
}
type Options = Partial<Service & { expectedBytes: number; idleWorkers: number }>

test('a partition is prefetched until it has nearly a full batch, but not while its handler leaves records over', () => {
  const inPart = { resolvesInPart: true }
  expect(budget([holding(79), holding(80), holding(1, inPart), holding(0, inPart)])).toEqual([[0, 3], 1000, false])
})

test('the buffers are full when they and the awaited responses have maxBytes', () => {
  expect(budget([holding(900), holding(0)], { expectedBytes: 99 })).toEqual([[1], 1000, false])
  expect(budget([holding(900), holding(0)], { expectedBytes: 100 })).toEqual([[], 100, true])
})

test.each([
  [4, 3, [2], 200],
  [4, 1, [2], 100],
  [4, 0, [], 100],
  [2, 1, [], 100],
  [50, 50, [2], 1000],
])(
  'full buffers get a batch for each worker that lacks records: %i workers, %i idle',
  (concurrency, idle, ids, max) => {
    const states = [holding(990), holding(10), holding(0)]
    expect(budget(states, { concurrency, idleWorkers: idle })).toEqual([ids, max, true])
  },
)

test('with eachMessage, a partition without a backlog is fetched until the buffers have twice maxBytes', () => {
  const eachMessage = () => {}
  expect(budget([holding(1999), holding(0), caughtUp], { eachMessage })).toEqual([[2], 100, true])
  expect(budget([holding(2000), holding(0), caughtUp], { eachMessage })).toEqual([[], 100, true])
  expect(budget([holding(1999), holding(0), caughtUp])).toEqual([[], 100, true])
})
