// `npm run verify` sets up what the tests need and runs them. `--full` adds the long tests that CONTRIBUTING.md lists.
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ensurePackages, root, run, seconds } from './lib/run.mjs'
import { setsUpEverything, setUp } from './lib/setup.mjs'

const began = Date.now()
const results = join(root, 'build/verify')
const totals = { passed: 0, failed: 0, skipped: 0 }
const failures = []
const skips = []
/** One `[name, duration in ms]` pair for each finished step, for the summary at the end. */
const times = []

const [major] = process.versions.node.split('.')
if (Number(major) < 20) {
  console.error(`node is version ${process.versions.node}; this project needs 20 or newer`)
  process.exit(1)
}
if (process.argv.includes('--full')) process.env.FULL = '1'
console.log(`verify on node ${process.versions.node}, ${process.platform} ${process.arch}`)
await timed('packages', ensurePackages)
// setUp() downloads a browser and Kafka. It is not awaited yet, so that the steps that need neither can run meanwhile.
const ready = setUp()
rmSync(results, { recursive: true, force: true })
mkdirSync(results, { recursive: true })

await step('build', ['scripts/build.mjs'], { essential: true })
await step('page', ['lab/build.mjs'], { essential: true })
await step('lint', ['node_modules/@biomejs/biome/bin/biome', 'check'])
// Each of these three checks uses only one core, so they run in parallel.
await Promise.all([
  step('types', ['node_modules/typescript/bin/tsc', '--noEmit'], { buffered: true }),
  step('types of the page', ['node_modules/typescript/bin/tsc', '-p', 'lab'], { buffered: true }),
  step('API pages', ['node_modules/typedoc/bin/typedoc'], { buffered: true }),
])
// The packaging and unit tests share one jest run, so that unit tests use the second core during the slow `npm pack`.
await jest(['packaging', 'unit'])
await step('fuzz', ['--import=tsx', 'scripts/fuzz-protocol.mjs', `--count=${process.env.FULL ? 1_000_000 : 50_000}`])
await step('simulated brokers', [
  '--import=tsx',
  '--test',
  'test/simulation/kafka/group.test.ts',
  'test/simulation/kafka/log.test.ts',
])
// The simulation runs in the background at low CPU priority, while the tests below mostly wait for a browser or brokers.
// Being slowed down cannot change its results, because it runs on a virtual clock.
const background = { buffered: true, whenIdle: true }
const simulated = step('simulation', ['--import=tsx', 'test/simulation/simulate.ts', '--suite'], background).then(() =>
  step('mutation test', ['--import=tsx', 'test/simulation/mutation-test.ts'], background),
)
await timed('waiting for browser and Kafka', () => ready)
// presets.test.ts opens every predefined scenario of the lab's web page in the browser. Only `--full` runs that file, because
// unit tests cover the same scenarios.
await jest(['e2e'], { without: '/presets.test' })
// The integration tests mostly wait for Kafka's timeouts, so three test files and the demo can run at once even on two cores.
await Promise.all([
  jest(['integration'], { workers: 3, without: '/long/' }),
  step('demo', ['scripts/main.mjs', 'scripts/demo.ts'], { buffered: true }),
  simulated,
])
finish()

async function timed(name, action) {
  const start = Date.now()
  await action()
  times.push([name, Date.now() - start])
}

async function step(name, args, { essential = false, ...options } = {}) {
  const start = begin(name)
  const status = await run(process.execPath, args, options)
  if (status === 0) totals.passed++
  else fail(name, `exit status ${status}`)
  end(name, start, status)
  if (status !== 0 && essential) finish()
}

/** Runs projects of jest.config.js, and adds their counts to `totals`. Skips files that match `without`, except with `--full`. */
async function jest(projects, { workers = 2, without } = {}) {
  const project = projects.join(' and ')
  const start = begin(project)
  const file = join(results, `${projects[0]}.json`)
  const status = await run(process.execPath, [
    ...['node_modules/jest/bin/jest.js', '--selectProjects', ...projects, '--json', `--outputFile=${file}`],
    // The worker count is explicit, because on a machine with two cores jest's default is a single worker.
    `--maxWorkers=${workers}`,
    ...(without && !process.env.FULL ? ['--testPathIgnorePatterns', without] : []),
  ])
  end(project, start, status)
  const report = readReport(file)
  if (!report) return fail(project, `jest wrote no report, exit status ${status}`)
  totals.passed += report.numPassedTests
  totals.failed += report.numFailedTests
  totals.skipped += report.numPendingTests + report.numTodoTests
  const failuresBefore = failures.length
  for (const { name, message, assertionResults } of report.testResults) {
    // A test file that fails to load has an error message but no test results, so the file itself counts as one failure.
    if (message && assertionResults.length === 0) fail(name, 'cannot be run')
    for (const { status, fullName } of assertionResults) {
      if (status === 'failed') failures.push(`${project}: ${fullName}`)
      if (status === 'pending' || status === 'todo') skips.push(`${project}: ${fullName}`)
    }
  }
  if (status !== 0 && failures.length === failuresBefore) fail(project, `exit status ${status}`)
}

function begin(name) {
  console.log(`\n── ${name}`)
  return Date.now()
}

function end(name, start, status) {
  times.push([name, Date.now() - start])
  console.log(`${name}: ${status === 0 ? 'passed' : 'FAILED'} in ${seconds(start)}`)
}

function fail(name, why) {
  totals.failed++
  failures.push(`${name}: ${why}`)
}

function readReport(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'))
  } catch {
    return undefined
  }
}

function finish() {
  if (skips.length > 0 && setsUpEverything) fail('skipped tests', 'everything that they need should have been set up')
  console.log('')
  for (const each of skips) console.log(`skipped  ${each}`)
  for (const each of failures) console.log(`FAILED   ${each}`)
  console.log('')
  for (const [name, ms] of times) console.log(`${(ms / 1000).toFixed(1).padStart(7)} s  ${name}`)
  console.log(`verify took ${seconds(began)}`)
  console.log(`${totals.passed} passed, ${totals.failed} failed, ${totals.skipped} skipped`)
  process.exit(totals.failed > 0 ? 1 : 0)
}
