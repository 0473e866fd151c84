// `npm run verify` sets up what the tests need and runs them. With `--suite`, it runs the simulation's whole suite
// instead, and measures the coverage. `--full` does both, and adds the long tests that CONTRIBUTING.md lists.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { testEnvironment } from '../test/support/environment.cjs'
import { newestNodeAndNpm } from '../test/support/node-releases'
import { root } from '../test/support/root'
import { withProgress } from '../test/support/wait'
import { counting, coverageFolder, jestCoverage, reportCoverage } from './coverage'
import { isOn, type RunOptions, run, tsc, useColour } from './run'
import { setsUpEverything, setUp } from './setup'

interface JestReport {
  testResults: { name: string; message: string; assertionResults: { status: string; fullName: string }[] }[]
}

const began = Date.now()
const results = join(root, 'build/verify')
const tsx = '--require=tsx/cjs'
let passed = 0
const failures: string[] = []
const skips: string[] = []
/** One line for each finished step, for the summary at the end. */
const times: string[] = []

async function verify({ isFull, hasTests, hasSuite }: Record<'isFull' | 'hasTests' | 'hasSuite', boolean>) {
  console.log(`verify on node ${process.versions.node}, ${process.platform} ${process.arch}`)
  if (isFull) process.env.FULL = '1'
  // setUp() downloads a browser and Kafka. It is not awaited yet, so that steps that need neither can run meanwhile.
  const ready = hasTests ? setUp() : Promise.resolve()
  rmSync(coverageFolder, { recursive: true, force: true })
  mkdirSync(results, { recursive: true })
  if ((await step('build', [tsx, 'scripts/build.ts', '--force', ...(hasSuite ? ['--maps'] : [])])) !== 0) return

  const simulated = hasSuite ? simulateSuite() : simulate('saved')
  if (hasTests) await checkCode(isFull)
  // The packaging and unit tests share one jest run, so that unit tests use the second core during `npm pack`.
  await jest(hasTests ? ['packaging', 'unit'] : ['unit'], ['--maxWorkers=2', ...(hasSuite ? jestCoverage : [])])
  if (isFull) {
    const env = { PATH: await newestNodeAndNpm(), FULL: undefined }
    await jest(['packaging', 'unit'], ['--maxWorkers=2'], { env, suffix: ' on the newest Node and npm' })
  }
  if (hasTests) {
    await timed('waiting for browser and Kafka', () => ready.then(() => 0))
    // Only `--full` opens every predefined scenario of the lab in the browser, because unit tests cover the same ones.
    const without = isFull ? [] : ['--testPathIgnorePatterns', '/integration/long/', '/lab/presets.test']
    // These tests mostly wait for Kafka's timeouts, so four test files can run at once even on two cores.
    await jest(['integration', 'browser'], ['--maxWorkers=4', ...without])
  }
  await simulated
  if (hasSuite) count('coverage', await timed('coverage', reportCoverage))
}

/**
 * Runs a part of the simulation's suite at low CPU priority, so that it takes the time in which the other steps wait or
 * use only one core. Being slowed down cannot change its results, because it runs on a virtual clock.
 */
function simulate(part: 'saved' | 'fixed' | 'random', env = {}) {
  const args = [tsx, 'test/simulation/simulate.ts', '--suite', `--part=${part}`]
  return step(`${part} simulations`, args, {
    buffered: true,
    whenIdle: true,
    hasProgress: true,
    env: { ...process.env, ...env },
  })
}

/** Each part uses all cores. Counting for the coverage costs a fifth more CPU time, so the random part does without. */
const simulateSuite = () => simulate('fixed', counting).then(() => simulate('random'))

/** The steps that need neither jest nor a broker. */
async function checkCode(isFull: boolean) {
  await step('lint', ['node_modules/@biomejs/biome/bin/biome', 'check'])
  await step('types', [tsc])
  await step('types of the page', [tsc, '-p', 'lab'])
  await step('fuzz', [tsx, 'test/fuzz.ts', `--count=${isFull ? 1_000_000 : 50_000}`])
  // These tests replace the global timers, which jest needs for itself.
  const files = readdirSync(join(root, 'test/simulation'), { recursive: true }).map(file => `test/simulation/${file}`)
  await step('simulated brokers', [tsx, '--test', ...files.filter(file => file.endsWith('.test.ts'))])
}

/** @param hasProgress whether the action reports its progress by itself. */
async function timed(name: string, action: () => Promise<number>, hasProgress = false) {
  const start = Date.now()
  console.log(`\n── ${name}`)
  const status = await (hasProgress ? action() : withProgress(name, action()))
  console.log(`${name}: ${status === 0 ? 'passed' : 'FAILED'} in ${secondsSince(start)}`)
  times.push(`${secondsSince(start).padStart(9)}  ${name}`)
  return status
}

/** Runs a Node program, by default in the environment of a test. jest and the simulation clean theirs by themselves. */
async function step(name: string, args: string[], options?: RunOptions & { hasProgress?: boolean }) {
  const action = () => run(process.execPath, args, { env: testEnvironment(), ...options })
  return count(name, await timed(name, action, options?.hasProgress))
}

function count(name: string, status: number) {
  if (status === 0) passed++
  else failures.push(`${name}: exit status ${status}`)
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
  const status = await timed(project, () =>
    run('node', [...args, ...flags], { env: { ...process.env, ...env, CI: 'true' } }),
  )
  if (!existsSync(file)) return failures.push(`${project}: jest wrote no report, exit status ${status}`)
  const report: JestReport = JSON.parse(readFileSync(file, 'utf8'))
  const failuresBefore = failures.length
  for (const { name, message, assertionResults } of report.testResults) {
    // A test file that fails to load has an error message but no test results, so the file counts as one failure.
    if (message && assertionResults.length === 0) failures.push(`${name}: cannot be run`)
    for (const { status, fullName } of assertionResults)
      if (status === 'passed') passed++
      else (status === 'failed' ? failures : skips).push(`${project}: ${fullName}`)
  }
  if (status !== 0 && failures.length === failuresBefore) count(project, status)
}

const secondsSince = (start: number) => `${((Date.now() - start) / 1000).toFixed(1)} s`

function finish() {
  const maySkip = !isOn(process.env.CI) && !setsUpEverything
  console.log(`\n${times.join('\n')}\nverify took ${secondsSince(began)}\n`)
  for (const each of skips)
    if (maySkip) console.log(`skipped  ${each}`)
    else failures.push(`${each}: skipped, although nothing may be skipped here`)
  for (const each of failures) console.log(`FAILED   ${each}`)
  const skipped = maySkip && skips.length > 0 ? `, ${skips.length} skipped` : ''
  console.log(`${passed} passed, ${failures.length} failed${skipped}`)
  process.exit(failures.length > 0 ? 1 : 0)
}

// Exiting, unlike dying of the signal, stops the container engine that `setUp` may have started.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
const [isFull, isSuite] = [process.argv.includes('--full'), process.argv.includes('--suite')]
verify({ isFull, hasTests: isFull || !isSuite, hasSuite: isFull || isSuite })
  .catch(error => failures.push(error.stack))
  .then(finish)
