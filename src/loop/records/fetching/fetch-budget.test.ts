import { expect, test } from '@jest/globals'
import { fetchBudget, type Candidate as State } from './fetch-budget'
import { caughtUp, holding, type Options, situationOf } from './testing/situations'

const budgetOf = (states: State[], options?: Options) => fetchBudget(situationOf(states, options))

/** The indexes of the fetchable partitions, and the Fetch's `maxBytes`. */
function budget(states: State[], options?: Options) {
  const { fetchable, maxBytes } = budgetOf(states, options)
  return [fetchable.map(state => states.indexOf(state)), maxBytes]
}

test('a partition is prefetched until it has nearly a full batch, but not while its handler leaves records over', () => {
  expect(
    budget([
      holding(79),
      holding(80),
      holding(1, {}, { resolvesInPart: true }),
      holding(0, {}, { resolvesInPart: true }),
    ]),
  ).toEqual([[0, 3], 1000])
})

test('the buffers are full when they and the awaited backlogs have maxBytes', () => {
  const inFlight = { maxBytes: 100, backlogs: 1 }
  expect([899, 900].map(bytes => budgetOf([holding(bytes), holding(0)], { inFlight }).isFull)).toEqual([false, true])
})

test('beside a long poll, a backlog gets the whole batches that there is room for', () => {
  const inFlight = { maxBytes: 1000, backlogs: 0 }
  expect(budget([holding(750), holding(0)], { inFlight })).toEqual([[1], 200])
  expect(budget([holding(950), holding(0)], { inFlight })[0]).toEqual([])
})

test.each([
  [4, 3, [2], 200],
  [4, 1, [2], 100],
  [4, 0, [], 100],
  [2, 1, [], 100],
  [50, 50, [2], 1000],
])('full buffers get a batch for each worker without records: %i workers, %i idle', (concurrency, idle, ids, max) => {
  expect(budget([holding(990), holding(10), holding(0)], { concurrency, idleWorkers: idle })).toEqual([ids, max])
})

test.each([
  [50, 50, 0, 20],
  [50, 5, 0, 100],
  [5, 50, 0, 100],
  [50, 50, 15, 30],
  [50, 50, 70, 70],
  [50, 50, 700, 100],
])(
  '%i workers, %i backlogs and record batches of %i make batches of %i',
  (concurrency, length, recordBatchBytes, size) => {
    const states = Array.from({ length }, () => holding(0))
    expect(budgetOf(states, { concurrency, recordBatchBytes }).batchBytes).toBe(size)
  },
)

test('a partition that keeps up is fetched until the buffers have twice maxBytes', () => {
  expect(budget([holding(1500), holding(0), caughtUp(), caughtUp(10)])).toEqual([[2, 3], 100])
  expect(budget([holding(1999), holding(0), caughtUp()])).toEqual([[2], 1])
  expect(budget([holding(2000), holding(0), caughtUp()])).toEqual([[], 0])
})

test('but not while such partitions hold so much that a backlog would never be fetched', () => {
  expect(budget([caughtUp(1100), caughtUp(), holding(0)])[0]).toEqual([])
  expect(budget([caughtUp(1100), caughtUp(), holding(1)])[0]).toEqual([1])
})

test('an urgent partition is fetched without the backlogs', () => {
  expect(budget([holding(0), holding(0, {}, { isUrgent: true }), caughtUp()])).toEqual([[1, 2], 100])
})
