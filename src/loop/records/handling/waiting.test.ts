import { expect, test } from '@jest/globals'
import { now } from '../../../support/timing'
import { pass, useFakeTimers } from '../../group/testing/fake-timers'
import type { PartitionState } from '../partition-state'
import { standstillMs, WaitingPartitions } from './waiting'

/** A partition with `bytes` in its buffer, of which `openBytes` are decoded. */
const partition = (lastTurn: number, bytes: number, openBytes = 0, index = 0) =>
  ({ lastTurn, index, buffer: { bytes, openBytes, keepsUp: true, open: openBytes > 0 ? {} : null } }) as PartitionState

/** The order in which workers take these partitions, as their indexes in the list. `maxBytes` is 1200. */
function order(states: PartitionState[]): number[] {
  const waiting = new WaitingPartitions(1200, false)
  for (const state of [...states, ...states]) waiting.set(state, states.length)
  return states.map(() => {
    const { next } = waiting
    waiting.delete(next!)
    return states.indexOf(next!)
  })
}

test('the least recently served partition comes first, whether its buffer is large, small or decoded', () => {
  expect(order([partition(4, 900), partition(1, 10), partition(3, 900, 900), partition(2, 900)])).toEqual([1, 3, 2, 0])
  expect(order([partition(0, 900, 0, 1), partition(0, 10, 0, 2), partition(0, 900, 0, 0)])).toEqual([2, 0, 1])
})

test('a large buffer is not decoded while more than maxBytes wait decoded, and is as soon as they do not', () => {
  expect(order([partition(1, 101), partition(2, 600, 600), partition(3, 601, 601)])).toEqual([1, 0, 2])
  expect(order([partition(1, 101), partition(2, 600, 600), partition(3, 600, 600)])).toEqual([0, 1, 2])
})

test('a buffer of at most a quarter of its share of maxBytes never waits for that', () => {
  expect(order([partition(1, 100), partition(2, 600, 600), partition(3, 601, 601)])).toEqual([0, 1, 2])
})

test('a partition can leave from any place in the queue, and takes its decoded bytes with it', () => {
  const states = [5, 2, 4, 1, 3].map(lastTurn => partition(lastTurn, 900, lastTurn === 4 ? 2000 : 1))
  const large = partition(0, 900)
  const waiting = new WaitingPartitions(1200, false)
  for (const state of [...states, large]) waiting.set(state, 6)
  expect(waiting.next).toBe(states[3])
  for (const state of [states[2]!, states[2]!, states[1]!]) waiting.delete(state)
  const turns: number[] = []
  for (let next = waiting.next; next && turns.length < 9; next = waiting.next) {
    turns.push(next.lastTurn)
    waiting.delete(next)
  }
  expect(turns).toEqual([0, 1, 3, 5])
})

test('a change in the buffer of a waiting partition counts', () => {
  const [first, second] = [partition(1, 10), partition(2, 1300, 1300)]
  const waiting = new WaitingPartitions(1200, false)
  const nextAfter = (state: PartitionState, change: object) => {
    Object.assign(state.buffer, change)
    waiting.set(state, 2)
    return waiting.next
  }
  nextAfter(second, {})
  expect(nextAfter(first, {})).toBe(first)
  expect(nextAfter(first, { bytes: 900 })).toBe(second)
  expect(nextAfter(second, { openBytes: 10 })).toBe(first)
})

test('with eachBatch, a backlog queues when it is fetched, and a partition that keeps up after its last turn', () => {
  const waiting = new WaitingPartitions(1200, false)
  const states = [partition(9, 1), partition(1, 1), partition(5, 1)]
  Object.assign(states[1]!.buffer, { keepsUp: false })
  for (const state of states) waiting.set(state, 3)
  expect(takeAll(waiting).map(state => states.indexOf(state))).toEqual([2, 0, 1])
})

test.each([true, false])('a retry goes first, and a postponed one last (timed turns: %p)', hasTimedTurns => {
  const waiting = new WaitingPartitions(1200, hasTimedTurns)
  const states = [partition(5, 1), partition(1, 1), partition(9, 1)]
  for (const [fetchedAt, retry] of ([undefined, 'last', 'first'] as const).entries()) {
    Object.assign(states[fetchedAt]!.buffer, { fetchedAt })
    waiting.set(states[fetchedAt]!, 3, retry)
  }
  expect(takeAll(waiting).map(state => states.indexOf(state))).toEqual([2, 0, 1])
})

function takeAll(waiting: WaitingPartitions): PartitionState[] {
  const { next } = waiting
  if (next) waiting.delete(next)
  return next ? [next, ...takeAll(waiting)] : []
}

/** One worker serves partitions that never run out of records. Returns each partition's share of a minute, in %. */
async function shares(...buffers: { fetchedAt: number; keepsUp: boolean; turnMs?: number }[]): Promise<number[]> {
  useFakeTimers()
  const waiting = new WaitingPartitions(1200, true)
  const states = buffers.map((buffer, index) => {
    const state = Object.assign(partition(0, 1, 0, index), { turnEndedAt: now() })
    Object.assign(state.buffer, buffer)
    waiting.set(state, buffers.length)
    return state
  })
  const spentMs = states.map(() => 0)
  for (let turn = 1, endsAt = now() + 60_000; now() < endsAt; turn++) {
    const state = waiting.next!
    const turnEnded = waiting.take(state)
    const { turnMs = 100 } = buffers[state.index]!
    state.lastTurn = turn
    await pass(turnMs)
    spentMs[state.index]! += turnMs
    turnEnded()
    waiting.set(state, buffers.length)
  }
  return spentMs.map(ms => Math.round(ms / 600))
}

const behind = (fetchedAt: number) => ({ fetchedAt, keepsUp: false })
const quiet = (turnMs: number) => ({ fetchedAt: 9, keepsUp: true, turnMs })

test('a newer backlog gets only one turn after each standstill', async () => {
  expect(await shares(behind(2), behind(1))).toEqual([100 / (standstillMs / 100), 95])
})

test.each([10, 100, 1000])(
  'partitions without a backlog overtake for half of the time, in turns of %d ms',
  async ms => {
    const [oldest, ...others] = await shares(behind(1), quiet(ms), quiet(ms))
    expect([oldest, Math.abs(others[0]! - others[1]!) <= 2]).toEqual([50, true])
  },
)

test.each([1, 2])('backlogs that are fetched at %d leave a quiet partition its half', async at => {
  const [share] = await shares(quiet(100), behind(1), ...Array.from({ length: 50 }, () => behind(at)))
  expect(share).toBe(50)
})
