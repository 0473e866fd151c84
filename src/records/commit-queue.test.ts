import { expect, jest, test } from '@jest/globals'
import type { Offsets } from '../cluster/requests'
import { Partition } from '../group/partitions'
import { withFakeTimers } from '../group/testing/fake-timers'
import { CommitQueue } from './commit-queue'
import type { PartitionState, RunState } from './state'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')

withFakeTimers()

/**
 * Makes a `CommitQueue` with a fake coordinator. `commit('0@5')` commits offset 5 of partition 0, and `'0@5@note'` adds
 * metadata. `respond(27, 0)` answers the oldest open request, with one Kafka error code for each of its partitions; 0 or
 * no code means success.
 */
function start() {
  const sent: string[] = []
  const settled: string[] = []
  const responders: ((codes: number[]) => void)[] = []
  const offsetCommit = ({ topics }: Offsets) =>
    new Promise(resolve => {
      const { topic, partitions } = topics[0]!
      sent.push(partitions.map(({ partition, offset }) => `${partition}@${offset}`).join(' '))
      responders.push(codes => {
        const results = partitions.map((each, i) => ({ ...each, error: codes[i] && createErrorFromCode(codes[i]) }))
        resolve({ responses: [{ topic, partitions: results }] })
      })
    })
  const coordinator = { send: (request: (broker: object) => unknown) => request({ offsetCommit }), failed() {} }
  const service = { events: { committed() {} }, rebalanceError: () => createErrorFromCode(27) }
  const run = { stoppedAt: Number.POSITIVE_INFINITY, service, coordinator, membership: {} }
  const queue = new CommitQueue(run as unknown as RunState)
  const states = [0, 1].map(id => ({ partition: new Partition('t', id) }) as PartitionState)
  const commit = (...commits: string[]) => {
    for (const each of commits) {
      const [partition, offset] = each.split('@').map(Number) as [number, number]
      const entry = { partition, offset, metadata: each.split('@')[2] ?? null }
      queue.add({ topic: 't', name: `t-${partition}`, entry, state: states[partition] }, error =>
        settled.push(`${each} ${(error as { type: string } | null)?.type ?? 'ok'}`),
      )
    }
    queue.send()
  }
  const respond = (...codes: number[]) => {
    responders.shift()!(codes)
    return jest.advanceTimersByTimeAsync(2000)
  }
  return { commit, respond, sent, settled, states }
}

test('a partition has one commit in flight and only its newest queued; other partitions do not wait', async () => {
  const { commit, respond, sent, settled } = start()
  for (const each of ['0@1', '0@2', '0@3', '1@1']) commit(each)
  expect([sent, settled]).toEqual([['0@1', '1@1'], []])
  await respond()
  expect([sent, settled]).toEqual([['0@1', '1@1', '0@3'], ['0@1 ok']])
})

test('a refused commit is retried, unless a newer commit of its partition replaces it', async () => {
  const { commit, respond, sent, settled } = start()
  commit('0@1')
  await respond(27)
  commit('0@2')
  await respond(27)
  await respond()
  expect(sent).toEqual(['0@1', '0@1', '0@2'])
  expect(settled).toEqual(['0@1 ok', '0@2 ok'])
})

test('a non-retriable error fails the commit of its own partition only', async () => {
  const { commit, respond, settled } = start()
  commit('0@1', '1@1')
  await respond(12, 0)
  expect(settled).toEqual(['0@1 OFFSET_METADATA_TOO_LARGE', '1@1 ok'])
})

test('the commit of a lost partition is not retried, and fails', async () => {
  const { commit, respond, sent, settled, states } = start()
  commit('0@1')
  states[0]!.partition.phase = 'gone'
  await respond(25)
  expect([sent, settled]).toEqual([['0@1'], ['0@1 REBALANCE_IN_PROGRESS']])
})

test('a commit from before a partition was lost is not reported as stored when its next ownership commits', async () => {
  const { commit, respond, sent, settled, states } = start()
  commit('0@9')
  states[0]!.partition.phase = 'gone'
  states[0] = { partition: new Partition('t', 0) } as PartitionState
  commit('0@2')
  await respond(27)
  await respond()
  expect(sent).toEqual(['0@9', '0@2'])
  expect(settled).toEqual(['0@9 REBALANCE_IN_PROGRESS', '0@2 ok'])
})

test('a commit shares the request in flight only if its offset, its metadata and its ownership are the same', async () => {
  const { commit, respond, sent, states } = start()
  const requestsFor = async (first: string, second: string, between = () => {}) => {
    sent.length = 0
    commit(first)
    between()
    commit(second)
    for (let i = 0; i < sent.length; i++) await respond()
    return sent.length
  }
  expect(await requestsFor('0@1@a', '0@1@a')).toBe(1)
  expect(await requestsFor('0@2@a', '0@3@a')).toBe(2)
  expect(await requestsFor('0@4@a', '0@4@b')).toBe(2)
  expect(await requestsFor('0@5', '0@5', () => void (states[0] = { ...states[0] } as PartitionState))).toBe(2)
})
