// `npm run verify` tests the package on a real broker. With `--suite`, it runs the other tests of the gate instead, and
// measures the coverage. `--full` does both, and adds the long tests. CONTRIBUTING.md says which folder has which.
// A test whose tool is missing is skipped, and that fails the run only with `--no-skips`.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { cleanEnvironment, downloadEnvironment } from '../test/support/environment.cjs'
import { KafkaUnavailable } from '../test/support/kafka/types'
import { newestNodeAndNpm } from '../test/support/node-releases'
import { root } from '../test/support/root'
import { runMain } from '../test/support/run-main'
import { isKnown, isMissing } from '../test/support/tools'
import { now, seconds, withProgress } from '../test/support/wait'
import { workerCount } from '../test/support/workers.cjs'
import { counting, coverageFolder, jestCoverage, reportCoverage } from './coverage'
import { isTurnedOff, type RunOptions, run, tsc, useColour } from './run'
import { setUpSuite, setUpVerify, setupOptions } from './setup'
import { Summary } from './summary'

const flag = { type: 'boolean', default: false } as const
const options = { ...setupOptions, full: flag, suite: flag, 'no-skips': flag }
const results = join(root, 'build/verify')
/** The tests in this folder race against a real timeout, which they can miss while other tests keep the cores busy. */
const aloneFolder = '/integration/long/alone/'
const tsx = '--require=tsx/cjs'
const summary = new Summary()
const workers = (wanted: number) => `--maxWorkers=${workerCount(wanted)}`

type Command = 'verify' | 'test:suite' | 'test:full'

async function runTests(command: Command) {
  console.log(`${command} on node ${process.versions.node}, ${process.platform} ${process.arch}`)
  const isFull = command === 'test:full'
  const hasVerify = command !== 'test:suite'
  const hasSuite = command !== 'verify'
  if (isFull) process.env.FULL = '1'
  // The set-up is not awaited yet, so that the steps that need no tool can run during its downloads.
  const ready = (hasSuite ? setUpSuite({ isFull }) : setUpVerify()).catch(fail)
  rmSync(coverageFolder, { recursive: true, force: true })
  mkdirSync(results, { recursive: true })
  if ((await step('build', [tsx, 'scripts/build.ts', '--force', ...(hasSuite ? ['--maps'] : [])])) !== 0) {
    // An exit in the middle of an installation would leave dpkg in need of repair.
    await ready
    return
  }

  const simulated = hasSuite && simulateSuite()
  if (hasVerify) await checkCode()
  if (hasSuite) await testWithoutJest(isFull)
  // The packaging and unit tests share one jest run, so that unit tests use the second core during `npm pack`.
  await jest(hasVerify ? ['packaging', 'unit'] : ['unit'], [workers(2), ...(hasSuite ? jestCoverage : [])])
  if (isFull) {
    const env = { PATH: await newestNodeAndNpm(), FULL: undefined }
    await jest(['packaging', 'unit'], [workers(2)], { env, suffix: ' on the newest Node and npm' })
  }
  await timed('waiting for the set-up', () => ready.then(() => 0))
  if (hasSuite) await jest(['commands'], [workers(2)])
  // On Linux, a low priority counts only among the processes of one session or cgroup, so the simulations get as much
  // CPU time as all containers together. The long tests run several clusters at once, and cannot spare that time.
  if (isFull && simulated) await withProgress('the rest of the simulations', simulated)
  const withBroker = [...(hasVerify ? ['integration'] : []), ...(hasSuite ? ['suite'] : [])]
  // Nothing is known of Kafka if its set-up has failed, which has already failed the run.
  const projects = [...(isKnown('Kafka') ? withBroker : []), ...(hasSuite ? ['browser'] : [])]
  const without = `--testPathIgnorePatterns=${isFull ? aloneFolder : '/integration/long/'}`
  // These tests mostly wait for Kafka's timeouts, so four test files can run at once even on two cores.
  if (projects.length > 0) await jest(projects, [workers(4), without])
  if (isFull && isKnown('Kafka'))
    await jest(['suite'], [workers(1), `--testPathPatterns=${aloneFolder}`], { suffix: ' with one file at a time' })
  await (await ready)?.remove()
  if (isFull) await tryNightlyCommands()
  if (simulated) {
    await withProgress('the rest of the simulations', simulated)
    summary.addStep('coverage', await timed('coverage', reportCoverage))
  }
}

/**
 * Runs a part of the simulation's suite at low CPU priority, so that it takes the time in which the other steps wait or
 * use only one core. Being slowed down cannot change its results, because it runs on a virtual clock.
 */
function simulate(part: 'fixed' | 'random', env = {}) {
  const args = [tsx, 'test/simulation/simulate.ts', '--suite', `--part=${part}`]
  return step(`${part} simulations`, args, { buffered: true, whenIdle: true, env: { ...process.env, ...env } })
}

/** The parts run one by one. Counting for the coverage costs a fifth more CPU time, so the random part does without. */
const simulateSuite = () => simulate('fixed', counting).then(() => simulate('random'))

async function checkCode() {
  await step('lint', ['node_modules/@biomejs/biome/bin/biome', 'check'])
  await step('types', [tsc])
  await step('types of the page', [tsc, '-p', 'lab'])
}

async function testWithoutJest(isFull: boolean) {
  await step('fuzz', [tsx, 'test/fuzz.ts', `--count=${isFull ? 1_000_000 : 50_000}`])
  // These tests replace the global timers, which jest needs for itself.
  const files = readdirSync(join(root, 'test/simulation'), { recursive: true }).map(file => `test/simulation/${file}`)
  const tests = files.filter(file => file.endsWith('.test.ts'))
  // Outside a terminal, the default reporter of Node 20 and 22 prints TAP.
  await step('simulated brokers', [tsx, '--test', '--test-reporter=spec', ...tests])
}

/** Runs `mutate` and `chaos` at their smallest size, only to see that these commands work. */
async function tryNightlyCommands() {
  const fewTests = '--tests=^random differential tests, seed 1$'
  await step('mutate', ['--import=tsx', 'test/mutation/main.ts', '--count=3', fewTests])
  if (isKnown('Kafka') && isMissing('Kafka')) summary.addSkip('chaos', ['Kafka'])
  else await step('chaos', ['--import=tsx', 'integration/chaos.ts', '--minutes=0.1', '--seed=1'])
}

/** A step `inBackground` does not keep saying that it still runs, because nothing is waiting for it. */
async function timed(name: string, action: () => Promise<number>, inBackground = false) {
  const start = now()
  console.log(`\n── ${name}${inBackground ? ', in the background' : ''}`)
  const status = await (inBackground ? action() : withProgress(name, action()))
  console.log(`${name}: ${status === 0 ? 'passed' : 'FAILED'} in ${seconds(now() - start)}`)
  summary.addTime(name, now() - start)
  return status
}

/** Runs a Node program, and counts it as one test. */
async function step(name: string, args: string[], options?: RunOptions) {
  const status = await timed(name, () => run(process.execPath, args, options), options?.whenIdle)
  summary.addStep(name, status)
  return status
}

/** Runs projects of jest.config.js with the `node` on PATH, and counts each of their tests. */
async function jest(projects: string[], flags: string[], { env = {}, suffix = '' } = {}) {
  const project = projects.join(' and ') + suffix
  const file = join(results, `${project.replaceAll(' ', '-')}.json`)
  rmSync(file, { force: true })
  const args = ['node_modules/jest/bin/jest.js', '--selectProjects', ...projects, '--json', `--outputFile=${file}`]
  if (useColour) args.push('--colors')
  // With CI, jest only appends lines. Otherwise it would redraw its last lines, and erase those of the other steps.
  // It gets the developer's variables, as with `npx jest`, and has to hide them by itself.
  const variables = { ...downloadEnvironment(), ...env, CI: 'true' }
  const status = await timed(project, () => run('node', [...args, ...flags], { env: variables }))
  if (existsSync(file)) summary.addJestRun(project, status, JSON.parse(readFileSync(file, 'utf8')))
  else summary.addFailure(`${project}: jest wrote no report, exit status ${status}`)
}

function fail(error: Error): undefined {
  const text = error instanceof KafkaUnavailable ? error.message : String(error.stack)
  console.log(`FAILED   ${text}`)
  summary.addFailure(text)
}

// Exiting, unlike dying of the signal, stops the container engine that the set-up may have started.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
cleanEnvironment()
runMain(async args => {
  const { full, suite } = parseArgs({ args, options }).values
  const command = full ? 'test:full' : suite ? 'test:suite' : 'verify'
  await runTests(command).catch(fail)
  const status = summary.print(command, { noSkips: isTurnedOff('skips') })
  if (command === 'verify')
    console.log('For the other tests, which take longer and need more tools: npm run test:suite')
  return status
})
