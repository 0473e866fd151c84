import { expect, test } from '@jest/globals'
import type { PartitionState } from '../partition-state'
import { fakeRun, records } from '../testing/fake-run'
import { Fetcher } from './fetcher'

/** A member with 22 partitions, all of which broker 1 is being asked for. */
function start() {
  const fake = fakeRun()
  for (let id = 2; id < 22; id++) {
    fake.leaders.push(1)
    fake.assign(id)
  }
  const fetcher = new Fetcher(fake.run, fake.retries)
  fetcher.update()
  return { ...fake, fetcher }
}

function callsForUpdate(fetcher: Fetcher, changed: PartitionState[]): boolean {
  fetcher.noteChanges(changed)
  return fetcher.isUpdateDue
}

test('with many partitions, all are looked at only after enough changes, or after large batches', () => {
  const { fetcher, a, b } = start()
  expect([a, b, a].map(state => callsForUpdate(fetcher, [state]))).toEqual([false, false, true])
  const isDueAfter = (openBytes: number) => {
    fetcher.update()
    a.buffer.closeBatch()
    a.cursor.recordsFetched(records(0, 1, { records: Buffer.alloc(openBytes) }))
    void a.buffer.take()
    return callsForUpdate(fetcher, [a])
  }
  expect([isDueAfter(16_000), isDueAfter(15_999)]).toEqual([true, false])
})

test('a partition that nothing fetches calls for an update as soon as a worker is idle', () => {
  const { fetcher, run, a, b, occupy } = start()
  occupy(b)
  a.cursor.sought(5n)
  expect(callsForUpdate(fetcher, [a, b])).toBe(false)
  run.turns.clear()
  expect(fetcher.isUpdateDue).toBe(true)
  fetcher.update()
  expect(fetcher.isUpdateDue).toBe(false)
})

test('a partition that full buffers have kept from being fetched is not forgotten', () => {
  const { fetcher, run, a, b, occupy } = start()
  occupy(b)
  b.cursor.recordsFetched(records(0, 100))
  a.cursor.sought(5n)
  fetcher.update()
  run.turns.clear()
  expect(fetcher.isUpdateDue).toBe(true)
})

test('a partition without a leader has the metadata refreshed, and calls for no update', () => {
  const { fetcher, a, leaders, cluster } = start()
  expect([cluster.refresh.mock.calls, fetcher.isUpdateDue]).toEqual([[], false])
  leaders[0] = -1
  a.cursor.sought(5n)
  expect(callsForUpdate(fetcher, [a])).toBe(false)
  fetcher.update()
  expect(cluster.refresh).toHaveBeenCalledWith([a])
})

test('the two connections to a broker last until it has moved or gone, or the consumer stops', () => {
  const { fetcher, cluster, close } = start()
  const countsAfter = (change: () => unknown) => {
    change()
    fetcher.update()
    return [cluster.connect.mock.calls.length, close.mock.calls.length]
  }
  expect(countsAfter(() => {})).toEqual([4, 0])
  expect(countsAfter(() => cluster.brokers.set(1, { nodeId: 1, host: 'moved', port: 1 }))).toEqual([6, 2])
  expect(countsAfter(() => cluster.brokers.delete(2))).toEqual([6, 4])
  expect(countsAfter(() => fetcher.stop())).toEqual([6, 6])
})
