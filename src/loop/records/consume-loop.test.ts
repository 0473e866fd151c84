import { expect, jest, test } from '@jest/globals'
import { Partition } from '../group/partitions'
import { pass } from '../group/testing/fake-timers'
import { ConsumeLoop, startOffsetsMs } from './consume-loop'
import { durationOf, fakeRun, type Options, records } from './testing/fake-run'

/** A loop that has not started, with partition 0 of the topics `t` and `u`. */
function start(options?: Options) {
  const fake = fakeRun(options)
  const group = { ...fake, habits: fake.run.habits, unrepeatable: fake.run.unrepeatable }
  const loop = new ConsumeLoop(fake.service, fake.run.membership, group as never, fake.crash)
  const partitions = ['t', 'u'].map(topic => Object.assign(new Partition(topic, 0), { phase: 'active' }) as Partition)
  loop.assigned(partitions)
  return { ...fake, loop, state: loop.run.partitions.get('t-0')! }
}

test.each([
  [['t', 'u'], 0],
  [['t'], startOffsetsMs],
])('with %p read from the beginning, run() waits %i ms for a silent broker', async (topics, ms) => {
  const { loop } = start({ fromBeginning: topic => topics.includes(topic) })
  expect(await durationOf(loop.awaitStartOffsets())).toBe(ms)
})

test("a round forgets old transactions' offsets, and lets the warnings about commits and seeks be logged again", () => {
  const offsets = new Map([['t', 9n]])
  const { reporter } = start({ takeTransactionOffset: ({ topic }) => void offsets.delete(topic) })
  expect([offsets.size, reporter.forget.mock.calls]).toEqual([
    0,
    [['commit-dropped'], ['commit-failed'], ['seek-ignored']],
  ])
})

test('a partition that is gone frees its records, and its seek does not stay pending', () => {
  const { loop, state } = start()
  loop.starts.committedFound(state, 0n)
  state.cursor.recordsFetched(records(0, 5))
  loop.seeks.request(state.name, 3n)
  state.partition.phase = 'gone'
  loop.phasesChanged()
  expect([[...loop.run.partitions.keys()], state.buffer.isEmpty, loop.seeks.has(state)]).toEqual([['u-0'], true, false])
})

test('only a pass over all partitions looks at the age of the metadata', async () => {
  const { loop, state, cluster } = start()
  loop.start()
  await pass(5)
  expect(cluster.refreshIfOld).toHaveBeenCalled()
  cluster.refreshIfOld.mockClear()
  loop.run.wake(state)
  await pass(5)
  expect(cluster.refreshIfOld).not.toHaveBeenCalled()
})

test('a stop closes the fetch connections and commits at once, and waits for the running handlers', async () => {
  const { loop, state, close, sentCommits, membership } = start({ eachMessage() {} })
  loop.start()
  await pass()
  loop.starts.committedFound(state, 0n)
  loop.commits.resolve(state, 5n)
  loop.run.turns.set(state.name, {
    state,
    startedAt: 0,
    progressAt: 0,
    pendingCommits: 0,
    pendingHeartbeats: 0,
    isLate: false,
  })
  const stopped = loop.stop()
  expect([close.mock.calls.length, sentCommits()]).toEqual([4, ['0@5']])
  setTimeout(() => {
    loop.run.turns.clear()
    membership.changed.notify()
  }, 70)
  expect(await durationOf(stopped)).toBe(70)
})

test('with many partitions, a change of one does not make the fetcher look at all', async () => {
  const { loop, state, leaders } = start()
  leaders.push(...Array(30).fill(1))
  loop.assigned(leaders.map((_, id) => new Partition('many', id)))
  loop.start()
  await pass(5)
  const brokerOf = jest.spyOn(loop.run, 'brokerOf')
  loop.run.wake(state)
  await pass()
  expect(brokerOf.mock.calls).toEqual([[state]])
})

test('a partition whose handler keeps failing no longer counts once it is gone', async () => {
  const { loop, state } = start({ eachBatch: () => Promise.reject(new Error('no')) })
  loop.starts.committedFound(state, 0n)
  loop.rewinds.announced(new Set([state.partition]))
  loop.start()
  for (const _ of [1, 2]) {
    state.cursor.recordsFetched(records(0, 1))
    loop.run.wake()
    await pass(150)
  }
  expect(loop.keepsFailing()).toBe(true)
  state.partition.phase = 'gone'
  loop.phasesChanged()
  expect([loop.keepsFailing(), await durationOf(loop.flush([state.partition]))]).toEqual([false, 0])
})
