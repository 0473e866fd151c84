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

// A turn that began without `mayConsume` would end at once and wake the consume loop for the next one, in a busy loop.
test.each([
  [true, 1],
  [false, 0],
])('a turn begins only while the session lasts: mayConsume %p', (mayConsume, turns) => {
  const decode = () => new Promise(() => {})
  const service = { concurrency: 1, fetch: { maxBytes: 100 }, isPaused: () => false, decode } as unknown as Service
  const ignore = () => {}
  const run = new RunState(service, { mayConsume } as Membership, ignore, ignore)
  run.isRunning = true
  const state = new PartitionState(Object.assign(new Partition('t', 0), { phase: 'active' }), service)
  state.moveTo(0n)
  state.buffer.add({ records: Buffer.alloc(10), nextOffset: 1n } as FetchedPartition)
  run.partitions.set(state.name, state)
  const commits = new Commits(run)
  new Workers(run, commits, new Seeks(run, commits), new Retries(run)).update()
  expect(run.turns.size).toBe(turns)
})
