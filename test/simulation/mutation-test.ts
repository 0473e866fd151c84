// @ts-nocheck
// Mutation test: injects one bug at a time into a copy of the built package. Fails if the simulation misses one.
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from '../support/root'
import { randomScenario } from './group/generate'
import { loadScenarios } from './group/saved'
import { runAll } from './runner/pool'
import { Summary } from './runner/summary'
import { seeds } from './runner/tasks'

/**
 * The bugs to inject: each replaces `from` with `to` in a built `file`. The scenario file named by `saved` must find the bug.
 * Without `saved`, one of 100 random scenarios must find it.
 */
const mutants = [
  {
    what: 'a partition is assigned to a new owner before the old owner has released it',
    file: 'dist/group/subscription.js',
    from: /ownedPartitions:\s*this\.subscribed\(/,
    to: 'ownedPartitions:[],ignored:this.subscribed(',
  },
  {
    what: 'a partition is handed over before its commits are acknowledged',
    file: 'dist/group/ownership.js',
    from: /await this\.consumer\.flush\b/g,
    to: 'void this.consumer.flush',
    saved: 'hand-over-while-commits-queue',
  },
  {
    what: 'a batch that was fetched before the session ended is handled',
    file: 'dist/records/consume-loop.js',
    from: 'this.run.partitions.delete(name)',
    to: "if (!state.buffer.isEmpty) { state.partition = { ...state.partition, phase: 'active' }; continue } $&",
    saved: 'frozen-member-drops-prefetched-batches',
  },
  {
    what: 'disconnect() keeps waiting for commits while the brokers are down',
    file: 'dist/records/commit-queue.js',
    from: 'stoppingMs >=',
    to: '-1 >=',
    saved: 'stop-during-outage',
  },
  {
    what: 'kept partitions go back to an old offset when a topic grows',
    file: 'dist/records/consume-loop.js',
    from: 'this.retries.forgiveAll()',
    to: 'for (const state of this.run.partitions.values()) if (!state.lookup) this.seeks.request(state.name, state.initial)',
    saved: 'transactions-while-topic-grows',
  },
]

async function main() {
  let missed = 0
  for (const { what, file, from, to, saved } of mutants) {
    const module = mkdtempSync(join(tmpdir(), 'mutated-'))
    try {
      for (const part of ['dist', 'package.json']) cpSync(join(root, part), join(module, part), { recursive: true })
      symlinkSync(join(root, 'node_modules'), join(module, 'node_modules'))
      const code = readFileSync(join(module, file), 'utf8')
      const mutated = code.replace(from, to)
      if (mutated === code) throw new Error(`${file} has changed: update the mutant "${what}"`)
      writeFileSync(join(module, file), mutated)
      const summary = new Summary()
      const tasks = saved
        ? loadScenarios(join(root, `test/simulation/scenarios/${saved}.json`))
        : seeds(1, 100).map(seed => randomScenario(seed, { faults: 'joins', assigner: 'cooperative', ms: 12_000 }))
      const onResult = (task, result) => summary.add(task, result)
      await runAll(tasks, { module, jobs: 2, onResult, shouldStop: () => summary.failed })
      if (!summary.failed) missed++
      console.log(`${summary.failed ? 'found ' : 'MISSED'} ${what}: ${summary}`)
    } finally {
      rmSync(module, { recursive: true })
    }
  }
  process.exit(missed ? 1 : 0)
}

void main()
