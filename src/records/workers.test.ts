import { expect, test } from '@jest/globals'
import type { FetchedPartition } from '../cluster/requests'
import type { Membership } from '../group/membership'
import { Partition } from '../group/partitions'
import { Commits } from './commits'
import { Retries } from './retries'
import { Seeks } from './seeks'
import type { Service } from './service'
import { PartitionState, RunState } from './state'
import { Workers } from './workers'

// `mayConsume` is false while the member is cut off from the brokers. A worker that took a partition then would return
// at once without calling the handler, and wake the consume loop, which would start the worker again: a busy loop.
test.each([true, false])('a worker takes a partition only while the member may consume: mayConsume %p', mayConsume => {
  const decode = () => new Promise(() => {})
  const service = { concurrency: 1, fetch: { maxBytes: 100 }, isPaused: () => false, decode } as unknown as Service
  const ignore = () => {}
  const unused = undefined as never
  const run = new RunState(service, { mayConsume } as Membership, unused, unused, unused, ignore, ignore)
  run.isRunning = true
  const state = new PartitionState(Object.assign(new Partition('t', 0), { phase: 'active' }), service)
  state.awaitsEvents = false
  state.lookup = null
  state.moveTo(0n)
  state.buffer.add({ records: Buffer.alloc(10), nextOffset: 1n } as FetchedPartition)
  run.partitions.set(state.name, state)
  const commits = new Commits(run)
  const seeks = new Seeks(run, commits)
  new Workers(run, commits, seeks, new Retries(run)).update([state])
  expect(run.turns.size).toBe(mayConsume ? 1 : 0)
})
