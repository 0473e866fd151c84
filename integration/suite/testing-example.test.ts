/** Copies examples/testing out of the project, installs the packed package there, and runs the example's own tests. */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from '@jest/globals'
import { installFlags, installVariables } from '../../scripts/npm-settings.cjs'
import { run } from '../../test/support/cache'
import { downloadEnvironment } from '../../test/support/environment.cjs'
import { codeBlocks } from '../../test/support/pages'
import { projectFiles } from '../../test/support/project-files'
import { root } from '../../test/support/root'
import { removeOnExit, spawnWatched, temporaryDirectory } from '../../test/support/watchdog'

const example = 'examples/testing'
const installed = temporaryDirectory('testing')

function copyExample(folder: string): string {
  for (const file of projectFiles(example)) cpSync(join(root, file), join(folder, file.slice(example.length)))
  return folder
}

beforeAll(async () => {
  const env = { ...downloadEnvironment(), ...installVariables }
  // Without the flag, `prepack` would delete dist, which other tests are loading.
  const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', installed]
  const tarball = (await run('npm', pack, { cwd: root, env })).stdout.trim().split('\n').at(-1)!
  expect(codeBlocks(`${example}/README.md`, 'sh')[0]).toContain(`npm install /tmp/${tarball}\n`)
  await run('npm', ['install', ...installFlags, '--prefer-offline', `./${tarball}`], {
    cwd: copyExample(installed),
    env,
  })
})

/** Returns a copy of the example whose totals.js has `to` in place of `from`. */
function broken(from: string | RegExp, to: string): string {
  const folder = copyExample(temporaryDirectory('testing'))
  symlinkSync(join(installed, 'node_modules'), join(folder, 'node_modules'))
  const file = join(folder, 'totals.js')
  const code = readFileSync(file, 'utf8')
  expect(code).toMatch(from)
  writeFileSync(file, code.replace(from, to))
  return folder
}

function npmTest(cwd: string, name: string) {
  const flags = ['--no-watchman', `--cacheDirectory=${join(installed, '.cache')}`]
  return runIn(cwd, 'npm', ['test', '--', name, ...flags], name === 'group')
}

async function runIn(cwd: string, command: string, args: string[], startsBroker: boolean) {
  // Ryuk's image cannot be pulled on every machine. So after Ctrl-C, the watchdog removes the example's broker.
  const env = { TESTCONTAINERS_RYUK_DISABLED: 'true' }
  if (startsBroker) removeOnExit('label', `started-in=${cwd}`)
  const { child, exited } = spawnWatched(command, args, { cwd, env })
  let output = ''
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', text => (output += text))
  return { status: await exited, output }
}

const passes = { status: 0, output: expect.stringMatching(/^Tests: +(\d+) passed, \1 total$/m) }
const failsWith = (text: string) => ({ status: 1, output: expect.stringContaining(text) })
const seek = /^ +seek\(.*\n/m

describe('the test of the callbacks', () => {
  test('passes', async () => {
    expect(await npmTest(installed, 'callbacks')).toEqual(passes)
  })

  test.each([
    ['onPartitionsAssigned does not seek', seek, '', 'a partition is lost, and comes back'],
    [
      'onPartitionsRevoked drops every state',
      'for (const partition of loaded) states.delete(partition)',
      'states.clear()',
      'one partition is revoked, and the other stays',
    ],
    [
      'onPartitionsRevoked expects a loaded state',
      '.filter(partition => states.has(partition))',
      '',
      'a partition is revoked while onPartitionsAssigned is still loading it',
    ],
    [
      'onPartitionsRevoked drops the states after its await',
      /(.*of loaded.*\n)(.*await.*\n)/,
      '$2$1',
      'a partition comes back while onPartitionsRevoked is still saving it',
    ],
    [
      'onPartitionsLost saves',
      'onPartitionsLost }',
      'onPartitionsLost: onPartitionsRevoked }',
      'a partition is lost, so another pod may own it already',
    ],
  ])('fails if %s', async (_, from, to, title) => {
    expect(await npmTest(broken(from, to), 'callbacks')).toEqual(failsWith(`● ${title}`))
  })
})

/** Writes a record in a transaction on the example's broker, and waits for its marker. */
const transacting = `
  const { Kafka } = require('kafkajs')
  require('./broker').startBroker().then(async ({ address, stop }) => {
    const kafka = new Kafka({ brokers: [address], connectionTimeout: 30000, retry: { retries: 30, maxRetryTime: 2000 } })
    const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: 'test', retry: { retries: 30 } })]
    try {
      await Promise.all([admin.connect(), producer.connect()])
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'invoices', messages: [{ value: 'one' }] })
      await transaction.commit()
      let high
      while (high !== '2') [{ high }] = await admin.fetchTopicOffsets('invoices')
      console.log('The record and its marker are written')
    } finally {
      await Promise.all([admin.disconnect(), producer.disconnect()])
      await stop()
    }
  })`

// These run at once, because they mostly wait for a broker, or for the session of the killed pod to end.
describe('the test of the group (needs Docker)', () => {
  test.concurrent('passes', async () => {
    expect(await npmTest(installed, 'group')).toEqual(passes)
  })

  test.concurrent('has a broker that can run a transaction', async () => {
    const result = await runIn(installed, process.execPath, ['-e', transacting], true)
    expect(result).toEqual({ status: 0, output: expect.stringContaining('its marker are written') })
  })

  test.concurrent('finds lost orders if onPartitionsAssigned does not seek', async () => {
    const result = await npmTest(broken(seek, ''), 'group')
    expect(result).toEqual(failsWith('expect(received).toEqual(expected)'))
    expect(result.output).toMatch(/^ +\+ +"total": \d+/m)
  })
})
