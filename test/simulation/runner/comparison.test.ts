import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { cleanEnvironment } from '../../support/environment.cjs'
import { root } from '../../support/root'
import { Config } from '../scenarios/harness/config'
import { firstDifference } from './difference'
import { type Edit, plant } from './planted'
import { runAll } from './pool'
import { matchingScripts, randomCalls, randomService, type Task } from './tasks'

cleanEnvironment()

async function differencesFrom(otherModule: string, tasks: Task[]) {
  const differences: unknown[] = []
  await runAll(tasks, {
    module: root,
    otherModule,
    jobs: 1,
    shouldStop: () => false,
    onResult: (_, { difference }) => differences.push(difference),
  })
  return differences
}

const simulate = (options: string) =>
  spawnSync(`"${process.execPath}" --require=tsx/cjs test/simulation/simulate.ts ${options}`, {
    cwd: root,
    shell: true,
    encoding: 'utf8',
  })

const oneMember: Task = {
  name: 'one member reads for a moment',
  seed: 1,
  config: { ...new Config(), durationMs: 1000, callbacks: { revoked: 0 } },
  steps: [{ at: 0, do: 'start', who: 0 }],
}

/** None of these changes a time, or anything that a check looks at. */
const bugs = {
  'a byte of a request': {
    pattern: /maxBytes: atLeast\(0, 'maxBytes', group\.maxBytes\)/,
    replacement: '$& + 1',
    shows: /sends Fetch .*maxBytes: 10485761/,
  },
  'an argument of a callback': {
    pattern: /event => callback\(event\)/,
    replacement: 'event => callback({ ...event, generation: -7 })',
    shows: /onPartitionsRevoked .*generation: -7/,
  },
  'an argument of a handler': {
    pattern: /runner\.eachMessage\(payload\)/,
    replacement: 'runner.eachMessage({ ...payload, message: { ...payload.message, attributes: -7 } })',
    shows: /eachMessage .*attributes: -7/,
  },
  'a field of an event': {
    pattern: /this\.emit\('consumer.commit_offsets', request\(\)\)/,
    replacement: "this.emit('consumer.commit_offsets', { ...request(), groupGenerationId: -7 })",
    shows: /"consumer.commit_offsets" .*groupGenerationId: -7/,
  },
  'a log line': {
    pattern: /'Consumer has joined the group'/,
    replacement: "'Joined'",
    shows: /log .*"Joined"/,
  },
} satisfies Record<string, Edit & { shows: RegExp }>

for (const [name, bug] of Object.entries(bugs))
  test(`a build that changes only ${name} differs there`, async () => {
    const [difference] = await differencesFrom(plant(name, root, bug), [oneMember])
    assert.match(String(difference), new RegExp(`this: +at (\\S+) ms.*\\n +other: at \\1 ms.*${bug.shows.source}`))
  })

test('a build in another folder, with other line numbers, differs in no kind of run', async () => {
  const copy = plant('no bug', root, { pattern: /runner\.eachMessage\(payload\)/, replacement: '\n$&' })
  const withStackTraces = matchingScripts('throws is the cause of a CRASH .cooperative')
  const tasks = [...withStackTraces, oneMember, randomService(1), randomCalls(1)]
  assert.deepEqual(await differencesFrom(copy, tasks), [null, null, null, null])
})

test('an entry that only comes later, or is missing at the end, is a difference', () => {
  const entry = { at: 1, text: 'm0 stops' }
  assert.match(String(firstDifference([entry], [{ ...entry, at: 1.001 }])), /other: at 1.001 ms, m0 stops/)
  assert.match(String(firstDifference([entry], [])), /other: nothing/)
  assert.match(String(firstDifference([], [entry])), /this: +nothing/)
})

test('the command fails at a difference, and prints options that show it again', () => {
  const compare = `--compare "${plant('for the command', root, bugs['a byte of a request'])}"`
  const first = simulate(`--script 'waits after a jump of the wall clock' ${compare}`)
  assert.equal(first.status, 1)
  assert.match(first.stdout, /^FAILED 1 runs compared with .*: 1 differ$/m)
  const [, selection] = /^DIFFERS (.*)/m.exec(first.stdout)!
  assert.equal(simulate(`${selection} ${compare}`).stdout, first.stdout)
})

test('the command refuses a folder without a build', () => {
  const { status, stderr } = simulate('--compare docs')
  assert.equal(status, 1)
  assert.match(stderr, /there is no build in .*docs/)
})
