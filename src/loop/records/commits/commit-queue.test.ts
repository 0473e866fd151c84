import { expect, test } from '@jest/globals'
import { connectionClosed, typeOf } from '../../../cluster/failures'
import { pass } from '../../group/testing/fake-timers'
import { fakeRun, kafkaError } from '../testing/fake-run'
import { CommitQueue } from './commit-queue'

/**
 * Makes a `CommitQueue` with a fake coordinator. `commit('0@5')` commits offset 5 of partition 0, and `'0@5@note'` adds
 * metadata. `respond(27, 0)` answers the oldest open request, with one Kafka error code for each of its partitions; 0 or
 * no code means success.
 */
function start({ requestsOnMain = 1 } = {}) {
  const { run, requests, sentCommits, a, assign, coordinator } = fakeRun()
  coordinator.requestsOnMain = requestsOnMain
  const queue = new CommitQueue(run)
  const settled: string[] = []
  const commit = (...commits: string[]) => {
    for (const each of commits) {
      const [partition, offset] = each.split('@').map(Number) as [number, number]
      const [name, entry] = [`t-${partition}`, { partition, offset, metadata: each.split('@')[2] ?? null }]
      const settle = (error: unknown) => settled.push(`${each} ${typeOf(error) ?? 'ok'}`)
      queue.add({ topic: 't', name, entry, state: run.partitions.get(name) }, settle)
    }
    queue.send()
  }
  let answered = 0
  const respond = async (...codes: number[]) => {
    await requests[answered++]!.respond(...codes.map(code => ({ error: code && kafkaError(code) })))
    await pass(2000)
  }
  const breakConnection = () => requests[answered++]!.fail(connectionClosed('reset'))
  return { commit, respond, breakConnection, sent: sentCommits, settled, a, assign }
}

test('a partition has one commit in flight and only its newest queued; other partitions do not wait', async () => {
  const { commit, respond, sent, settled } = start()
  for (const each of ['0@1', '0@2', '0@3', '1@1']) commit(each)
  expect([sent(), settled]).toEqual([['0@1', '1@1'], []])
  await respond()
  expect([sent(), settled]).toEqual([['0@1', '1@1', '0@3'], ['0@1 ok']])
})

test('a refused commit is retried, unless a newer commit of its partition replaces it', async () => {
  const { commit, respond, sent, settled } = start()
  commit('0@1')
  await respond(27)
  commit('0@2')
  await respond(27)
  await respond()
  expect(sent()).toEqual(['0@1', '0@1', '0@2'])
  expect(settled).toEqual(['0@1 ok', '0@2 ok'])
})

test('a commit that may arrive late is retried until it is accepted, and then the newest follows', async () => {
  const { commit, respond, breakConnection, sent, settled } = start({ requestsOnMain: 2 })
  commit('0@1')
  await breakConnection()
  commit('0@2')
  await pass(2000)
  await respond(15)
  commit('0@3')
  await respond()
  expect([sent(), settled]).toEqual([['0@1', '0@1', '0@1', '0@3'], ['0@1 ok']])
  await respond()
  expect([sent().length, settled]).toEqual([4, ['0@1 ok', '0@2 ok', '0@3 ok']])
})

test.each([
  ['a lower one, as after a seek', 2, '0@2'],
  ['a higher one if it has not waited behind another request', 1, '0@9'],
])('a commit without a response is replaced by %s', async (_, requestsOnMain, newer) => {
  const { commit, respond, breakConnection, sent, settled } = start({ requestsOnMain })
  commit('0@5')
  await breakConnection()
  commit(newer)
  await pass(2000)
  await respond()
  expect(sent()).toEqual(['0@5', newer])
  expect(settled).toEqual(['0@5 ok', `${newer} ok`])
})

test('a commit that waits for the retry of an older one does not fail with it', async () => {
  const { commit, respond, breakConnection, settled } = start({ requestsOnMain: 2 })
  commit('0@1@too large')
  await breakConnection()
  commit('0@2')
  await pass(2000)
  await respond(12)
  await respond()
  expect(settled).toEqual(['0@1@too large OFFSET_METADATA_TOO_LARGE', '0@2 ok'])
})

test('the commit of a lost partition is not retried, and fails', async () => {
  const { commit, respond, sent, settled, a } = start()
  commit('0@1')
  a.partition.phase = 'gone'
  await respond(25)
  expect([sent(), settled]).toEqual([['0@1'], ['0@1 REBALANCE_IN_PROGRESS']])
})

test('a commit from before a partition was lost is not reported as stored when its next ownership commits', async () => {
  const { commit, respond, sent, settled, a, assign } = start()
  commit('0@9')
  a.partition.phase = 'gone'
  assign(0)
  commit('0@2')
  await respond(27)
  await respond()
  expect(sent()).toEqual(['0@9', '0@2'])
  expect(settled).toEqual(['0@9 REBALANCE_IN_PROGRESS', '0@2 ok'])
})

test('a commit shares the request in flight only if its offset, its metadata and its ownership are the same', async () => {
  const { commit, respond, sent, assign } = start()
  const requestsFor = async (first: string, second: string, between = () => {}) => {
    const before = sent().length
    commit(first)
    between()
    commit(second)
    for (let i = before; i < sent().length; i++) await respond()
    return sent().length - before
  }
  expect(await requestsFor('0@1@a', '0@1@a')).toBe(1)
  expect(await requestsFor('0@2@a', '0@3@a')).toBe(2)
  expect(await requestsFor('0@4@a', '0@4@b')).toBe(2)
  expect(await requestsFor('0@5', '0@5', () => void assign(0))).toBe(2)
})
