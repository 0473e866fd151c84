/** Runs the real `verify` and jest in a project of a few tests, as root in CI, on a machine that has only Node. */
import { execFileSync } from 'node:child_process'
import { readFileSync, symlinkSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { asUser, pathWith, runScript } from '../support/machine'
import { projectFiles } from '../support/project-files'
import { root } from '../support/root'
import { smallClone } from './small-clone'

/** The steps that are not jest's, and a file for each further folder that jest.config.js names. */
const emptyFiles = [
  ...['scripts/build.ts', 'test/fuzz.ts', 'test/simulation/simulate.ts', 'test/simulation/a.test.ts'],
  ...['node_modules/@biomejs/biome/bin/biome', 'node_modules/typescript/bin/tsc'],
  ...['lab/model/a.ts', 'test/packaging/a.ts'],
]

function verify(flags: string[], env: NodeJS.ProcessEnv = {}, files = {}) {
  const clone = smallClone({
    ...Object.fromEntries(emptyFiles.map(path => [path, ''])),
    'src/a.test.ts': "test('runs', () => {}); test.skip('is turned off', () => {})",
    'test/commands/a.test.ts': "test('runs', () => {}); test('signs (needs OpenSSL)', () => mustNotRun())",
    'integration/a.test.ts': `beforeAll(() => mustNotRun())
      test.concurrent('consumes', async () => mustNotRun())
      describe('in containers (needs Docker)', () => { test.each([1, 2])('%i', () => mustNotRun()) })`,
    ...files,
  })
  const { PATH = pathWith() } = env
  symlinkSync(process.execPath, join(PATH, 'node'))
  return runScript([asUser(0), 'scripts/verify.ts', ...flags], { PATH, CI: 'true', ...env }, clone)
}

/** The arguments with which .ci/run calls npm. */
function callsOfGate(): string[] {
  const env = { PATH: [pathWith({ npm: 'echo "$@"' }), process.env.PATH].join(delimiter) }
  return execFileSync('bash', ['.ci/run'], { cwd: root, env, encoding: 'utf8' }).trimEnd().split('\n')
}

test('without a broker, verify passes, and says what each missing tool has cost and how to get it', async () => {
  const result = await verify([])
  expect(result).toMatchObject({ status: 0, stdout: expect.stringContaining('No Kafka can run here') })
  expect(result.lines.slice(-7)).toEqual([
    expect.stringMatching(/^skipped +1 test for lack of OpenSSL .*To get OpenSSL, \w/),
    expect.stringMatching(/^skipped +3 tests for lack of Kafka .*To get Kafka, \w/),
    expect.stringMatching(/^skipped +2 tests for lack of Docker \(docker is missing\). To get Docker, \w/),
    expect.stringMatching(/^skipped .*is turned off$/),
    expect.stringContaining('counts for both'),
    'No test has used a real broker.',
    expect.stringMatching(/^\d+ passed, 0 failed, 5 skipped$/),
  ])
})

test("with the gate's flags, every skipped test fails the run (needs Bash)", async () => {
  const { status, lines } = await verify(callsOfGate()[0]!.split(' ').slice(3))
  expect(lines.at(-1)).toMatch(/^\d+ passed, 5 failed$/)
  expect(status).toBe(1)
})

test("--no-skips also counts without npm's `--`", async () => {
  const { status, lines } = await verify([], { npm_config_skips: '' })
  expect(lines.at(-1)).toMatch(/^\d+ passed, 5 failed$/)
  expect(status).toBe(1)
})

test('the summary names a test that fails with a circular error, such as that of a missing program', async () => {
  const failing = "test('starts a program', () => { require('node:child_process').execFileSync('missing') })"
  const { status, lines } = await verify([], {}, { 'src/b.test.ts': failing })
  expect(lines.slice(-2)).toEqual([
    'FAILED   packaging and unit: starts a program',
    expect.stringMatching(/^\d+ passed, 1 failed, 5 skipped$/),
  ])
  expect(status).toBe(1)
})

test('root is told that apt cannot install Docker, and is not sent out of a container', async () => {
  const { stdout } = await verify([], { PATH: pathWith({ 'apt-get': 'echo E: Failed to fetch >&2; exit 100' }) })
  expect(stdout).toMatch(
    /Cannot install docker.io: E: Failed to fetch.*for lack of Docker \(apt-get could not install/s,
  )
  expect(stdout).not.toContain('outside a container')
})

test('verify fails without the broker that STICKY_TEST_BROKER asks for', async () => {
  const { status, stdout } = await verify([], { STICKY_TEST_BROKER: 'container' })
  expect(stdout).toMatch(/verify took.*FAILED +STICKY_TEST_BROKER=container, but docker is missing/s)
  expect(status).toBe(1)
})

test('a misspelt flag is refused, so that it cannot weaken the gate', async () => {
  expect(await verify(['--no-skip'])).toMatchObject({ status: 1, stderr: expect.stringContaining("'--no-skip'") })
})

test('the gate and the workflows allow skips only in the job that has nothing but Node (needs Bash)', () => {
  expect(callsOfGate()).toEqual(['run verify -- --no-skips', 'run test:suite -- --no-skips'])
  const jobs = projectFiles()
    .filter(file => file.startsWith('.github/workflows/'))
    .flatMap(file => readFileSync(join(root, file), 'utf8').split(/^ {2}(?=[\w-]+:$)/m))
  const allowsSkips = /^[^#\n]*npm run (verify|test:suite|test:full)(?! -- --no-skips)/m
  expect(jobs.filter(job => allowsSkips.test(job)).map(job => job.split(':')[0])).toEqual(['only-node'])
})
