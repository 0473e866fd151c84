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
    'scripts/coverage.ts': `export const [coverageFolder, counting, jestCoverage] = ['build/coverage', {}, []]
      export const reportCoverage = async () => 0`,
    'test/commands/a.test.ts': "test('runs', () => {}); test('signs (needs OpenSSL)', () => mustNotRun())",
    'integration/a.test.ts': `beforeAll(() => mustNotRun())
      test.concurrent('consumes', async () => mustNotRun())
      describe('in containers (needs Docker)', () => { test.each([1, 2])('%i', () => mustNotRun()) })`,
    'integration/suite/a.test.ts': "test('joins', () => mustNotRun())",
    'integration/long/a.test.ts': "test('lasts', () => mustNotRun())",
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
    expect.stringMatching(/^skipped +3 tests for lack of Kafka .*To get Kafka, \w/),
    expect.stringMatching(/^skipped +2 tests for lack of Docker \(docker is missing\). To get Docker, \w/),
    expect.stringMatching(/^skipped .*is turned off$/),
    expect.stringContaining('counts for both'),
    'No test has used a real broker.',
    expect.stringMatching(/^\d+ passed, 0 failed, 4 skipped$/),
    expect.stringMatching(/npm run test:suite$/),
  ])
})

test('test:suite runs the tests of its own folders, says which tools they lack, and prints no TAP', async () => {
  const { status, lines, stdout } = await verify(['--suite'])
  expect(lines.slice(-5)).toEqual([
    expect.stringMatching(/^skipped +1 test for lack of OpenSSL .*To get OpenSSL, \w/),
    expect.stringMatching(/^skipped +1 test for lack of Kafka /),
    expect.stringMatching(/^skipped .*is turned off$/),
    'No test has used a real broker.',
    expect.stringMatching(/^\d+ passed, 0 failed, 3 skipped$/),
  ])
  expect(stdout).toContain('simulated brokers: passed')
  expect(stdout).not.toContain('TAP version')
  expect(status).toBe(0)
})

test('as root, verify installs only what a broker and the containers need', async () => {
  const { stdout, stderr } = await verify([], { PATH: pathWith({ 'apt-get': '', 'apt-cache': 'echo Candidate: 1' }) })
  expect(stdout.match(/(?<=^apt-get install ).*/gm)).toEqual([
    'docker.io iptables docker-cli',
    'default-jdk-headless maven',
  ])
  expect(stdout + stderr).not.toMatch(/chromium|prometheus|postgres/i)
})

test('no test of verify needs another tool than Docker', () => {
  const needs = projectFiles()
    .filter(file => /^integration\/(?!suite\/|long\/)/.test(file))
    .flatMap(file => readFileSync(join(root, file), 'utf8').match(/\(needs .+?\)/g) ?? [])
  expect(new Set(needs)).toEqual(new Set(['(needs Docker)']))
})

test("with the gate's flags, every skipped test fails the run (needs Bash)", async () => {
  const { status, lines } = await verify(callsOfGate()[0]!.split(' ').slice(3))
  expect(lines.at(-2)).toMatch(/^\d+ passed, 4 failed$/)
  expect(status).toBe(1)
})

test("--no-skips also counts without npm's `--`", async () => {
  const { status, lines } = await verify([], { npm_config_skips: '' })
  expect(lines.at(-2)).toMatch(/^\d+ passed, 4 failed$/)
  expect(status).toBe(1)
})

test('the summary names a test that fails with a circular error, such as that of a missing program', async () => {
  const failing = "test('starts a program', () => { require('node:child_process').execFileSync('missing') })"
  const { status, lines } = await verify([], {}, { 'src/b.test.ts': failing })
  expect(lines.slice(-3, -1)).toEqual([
    'FAILED   packaging and unit: starts a program',
    expect.stringMatching(/^\d+ passed, 1 failed, 4 skipped$/),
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
