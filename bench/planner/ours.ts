// Runs this package's planner for `npm run bench:planner`. `linesOf` in main.ts describes arguments and output. An
// extra mode, `leader`, times all of a group leader's work: decoding subscriptions, planning and encoding assignments.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { Leader } from '../../src/assignment/leader'
import { KnownTopics } from '../../src/cluster/known-topics'
import { plan } from '../../src/planner'
import { partitionsByTopic } from '../../src/planner/partition-lists'
import { encodeSubscription } from '../../src/protocol'
import type { Group } from './cases'

const [file, mode] = process.argv.slice(2)
const text = readFileSync(file!, 'utf8')
const group: Group = JSON.parse(text)
const print = (value: unknown) => new Promise(resolve => process.stdout.write(`${JSON.stringify(value)}\n`, resolve))
const requestOf = ({ topics, replicaRacks, members }: Group) => ({ topics: replicaRacks ?? topics, members })

async function assignment() {
  const result = plan({ ...requestOf(group), strategy: 'sticky' })
  await print(Object.fromEntries(result.memberIds.map(id => [id, partitionsByTopic(result.assignment(id))])))
}

async function time() {
  for (;;) {
    const request = { ...requestOf(JSON.parse(text)), strategy: 'cooperative-sticky' } as const
    // Collect garbage before the clock starts. Use a minor collection, as a full one makes V8 discard compiled code.
    if (process.env.COLLECT_GARBAGE) global.gc?.({ type: 'minor' })
    const start = performance.now()
    plan(request)
    await print(performance.now() - start)
  }
}

async function leader() {
  const members = group.members.map(({ memberId, topics, owned, generation, rackId = null }) => {
    const ownedPartitions = Object.entries(owned).map(([topic, partitions]) => ({ topic, partitions }))
    const bytes = encodeSubscription({ topics, ownedPartitions, generationId: generation ?? -1, rackId })
    return { memberId, memberMetadata: Buffer.from(bytes) }
  })
  const found = new Map(
    Object.entries(group.topics).map(([name, partitions]) => [
      name,
      group.replicaRacks?.[name] ?? new Array(partitions),
    ]),
  )
  const topics = { read: async () => ({ found, failed: new Map() }) }
  const reporter = { groupId: 'bench', warn: assert.fail, warnOnce: assert.fail, error: assert.fail, forget() {} }
  const groupLeader = new Leader(topics, { generation: 1, memberId: '' }, reporter, new KnownTopics(0).added, {
    strategies: ['sticky'],
  })
  const runs: { times: number[]; stalls: number[] } = { times: [], stalls: [] }
  while (runs.times.length < 7) {
    global.gc?.()
    const delay = monitorEventLoopDelay({ resolution: 1 })
    delay.enable()
    // monitorEventLoopDelay measures the gaps between its timer's ticks. Sleep before and after the plan, so that the
    // timer ticks on both sides of the time in which the plan blocks the event loop.
    await sleep(5)
    const start = performance.now()
    await groupLeader.plan('cooperative-sticky', members)
    runs.times.push(performance.now() - start)
    await sleep(5)
    delay.disable()
    runs.stalls.push(delay.max / 1e6 - 1)
  }
  await print(runs)
}

const modes: Record<string, () => Promise<void>> = { assignment, time, leader }
void modes[mode!]!()
