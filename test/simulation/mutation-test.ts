// Mutation test: injects one bug at a time into a copy of the built package. Fails if the simulation misses one.
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from '../support/root'
import { runAll } from './runner/pool'
import { Summary } from './runner/summary'
import { loadScenarios } from './scenarios/harness/scenario'

interface Mutant {
  what: string
  /** `from` is replaced with `to` in this built file. */
  file: string
  from: string | RegExp
  to: string
  /** The saved scenario that must find the bug, and the kind of violation that it must report. */
  saved: string
  kind: string
}

/** A bug that shifts a new reader's start by `records` if `condition`, which is code, is true. */
const shiftedStart = (condition: string, records: number) => ({
  file: 'dist/records/positions.js',
  from: /(state\.committed = offset;[^}]*?state\.moveTo\(offset)\)/,
  to: `$1 + (${condition} ? ${records}n : 0n))`,
  saved: 'seek-kill-and-lost-session',
})
/** All members run in one process. So a global can tell whether a partition's last reader has never given it up. */
const afterKill = `(([last]) => last && last.phase !== 'gone')([globalThis[state.name], (globalThis[state.name] = state.partition)])`
const afterLoss = '(id => (this.firstId ??= id) !== id)(this.run.coordinator.memberId)'

const mutants: Mutant[] = [
  {
    what: 'a partition is assigned to a new owner before the old owner has released it',
    file: 'dist/group/subscription.js',
    from: /ownedPartitions:\s*this\.subscribed\(/,
    to: 'ownedPartitions:[],ignored:this.subscribed(',
    saved: 'hand-over-while-commits-queue',
    kind: 'twoOwners',
  },
  {
    what: 'a partition is handed over before its commits are acknowledged',
    file: 'dist/group/ownership.js',
    from: 'this.consumer.flush(partitions)',
    to: 'Promise.resolve(void $&)',
    saved: 'hand-over-while-commits-queue',
    kind: 'repeatedWithoutCause',
  },
  {
    what: 'a batch that was fetched before the session ended is handled',
    file: 'dist/records/consume-loop.js',
    from: 'this.run.partitions.delete(name)',
    to: "if (!state.buffer.isEmpty) { state.partition = { ...state.partition, phase: 'active' }; continue } $&",
    saved: 'frozen-member-drops-prefetched-batches',
    kind: 'commitWentBack',
  },
  {
    what: 'disconnect() keeps waiting for commits while the brokers are down',
    file: 'dist/records/commit-queue.js',
    from: 'stoppingMs >=',
    to: '-1 >=',
    saved: 'stop-during-outage',
    kind: 'slow stop',
  },
  {
    what: 'kept partitions go back to an old offset when a topic grows',
    file: 'dist/records/consume-loop.js',
    from: 'this.retries.forgiveAll()',
    to: 'for (const state of this.run.partitions.values()) if (!state.lookup) this.seeks.request(state.name, state.initial)',
    saved: 'transactions-while-topic-grows',
    kind: 'repeatedAfterCommit',
  },
  { what: 'a committed record is repeated after a kill', ...shiftedStart(afterKill, -1), kind: 'repeatedAfterCommit' },
  { what: 'a record is skipped after a kill', ...shiftedStart(afterKill, 1), kind: 'skipped' },
  { what: 'a lost session repeats a committed record', ...shiftedStart(afterLoss, -1), kind: 'repeatedAfterCommit' },
  {
    what: 'a seek skips the record that it asks for',
    file: 'dist/records/seeks.js',
    from: 'state.moveTo(offset)',
    to: 'state.moveTo(offset + 1n)',
    saved: 'seek-kill-and-lost-session',
    kind: 'seekIgnored',
  },
  {
    what: 'a seek makes the other partitions repeat a record',
    file: 'dist/records/seeks.js',
    from: 'state.moveTo(offset)',
    to: 'for (const each of this.run.partitions.values()) if (each.position > 0n) each.moveTo(each.position - 1n); $&',
    saved: 'seek-kill-and-lost-session',
    kind: 'repeatedWithoutCause',
  },
]

async function isFound({ what, file, from, to, saved, kind }: Mutant) {
  const module = mkdtempSync(join(tmpdir(), 'mutated-'))
  try {
    for (const part of ['dist', 'package.json']) cpSync(join(root, part), join(module, part), { recursive: true })
    symlinkSync(join(root, 'node_modules'), join(module, 'node_modules'))
    const code = readFileSync(join(module, file), 'utf8')
    const mutated = code.replace(from, to)
    if (mutated === code) throw new Error(`${file} has changed: update the mutant "${what}"`)
    writeFileSync(join(module, file), mutated)
    const summary = new Summary()
    const found = () => kind in summary.violations
    const tasks = loadScenarios(join(root, `test/simulation/scenarios/${saved}.json`))
    await runAll(tasks, { module, jobs: 1, onResult: (task, result) => summary.add(task, result), shouldStop: found })
    console.log(found() ? `found  ${what}: ${kind}` : `MISSED ${what}: no ${kind} in ${summary}`)
    return found()
  } finally {
    rmSync(module, { recursive: true })
  }
}

const queue = mutants.filter(({ what }) => what.match(process.argv[2] ?? '')).values()
async function work() {
  for (const mutant of queue) if (!(await isFound(mutant))) process.exitCode = 1
}
void Promise.all([work(), work()])
