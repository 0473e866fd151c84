import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cleanEnvironment } from '../../support/environment.cjs'
import { root } from '../../support/root'
import { spawnWatched } from '../../support/watchdog'
import { plant } from './planted'

cleanEnvironment()

/** Runs the simulation's command on a build that executes `code` before it calls a handler. */
async function simulateWith(code: string, ...moreOptions: string[]) {
  const module = plant(`pool ${code}`, root, {
    pattern: /runner\.eachMessage\(payload\)/,
    replacement: `(() => { ${code}; return $& })()`,
  })
  const options = ['--module', module, '--jobs=1', '--ms=3000', '--faults=joins', '--set={"each":"message"}']
  const args = ['--require=tsx/cjs', 'test/simulation/simulate.ts', ...options, ...moreOptions]
  const { child, exited } = spawnWatched(process.execPath, args, { cwd: root })
  let output = ''
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', data => (output += data))
  return { status: await exited, output }
}

/** Lets the first run end, and executes `code` when the worker gets its second run. */
const inSecondRun = (code: string) =>
  simulateWith(`process.isArmed ??= process.prependListener('message', () => ${code})`, '--runs=2')

test('an endless loop in the package counts as a hang', async () => {
  const { status, output } = await simulateWith('for (;;);')
  assert.match(output, /^FAILED .*^ +hangs: 1 .*the event loop is blocked/ms)
  assert.equal(status, 1)
})

// The kernel sends SIGKILL when memory runs out, and daemons such as earlyoom first send SIGTERM.
for (const signal of ['SIGKILL', 'SIGTERM'])
  test(`a worker that gets ${signal} is an error that names --jobs, no hang, and hides no earlier result`, async () => {
    const { status, output } = await inSecondRun(`process.kill(process.pid, '${signal}')`)
    assert.match(output, new RegExp(`killed by ${signal} in .*seed 2.*--jobs`))
    assert.match(output, /^ok .* 1 run/m)
    assert.doesNotMatch(output, /hangs/)
    assert.equal(status, 1)
  })

test('Ctrl-C, which also reaches the workers, is no hang, no lack of memory, and no success', async () => {
  // spawnWatched has given the command a process group of its own.
  const { status, output } = await inSecondRun("process.kill(0, 'SIGINT')")
  assert.doesNotMatch(output, /hangs|--jobs/)
  assert.match(output, /^ok .* 1 run.*^interrupted/ms)
  assert.equal(status, 1)
})
