/** Pastes the README's example into a new TypeScript project, compiles it there, and runs it against a real broker. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeAll, expect, test } from '@jest/globals'
import { stableMembers } from '../test/support/broker-view'
import { run } from '../test/support/cache'
import { codeBlocks, readmeDiff } from '../test/support/pages'
import { type Program, startExampleTraffic, startProgram } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedAdmin, sharedKafka } from '../test/support/shared-kafka'
import { expectFailureAtCrash, expectStopDuringStart, stopsDuringStart } from '../test/support/shutdown'
import { until } from '../test/support/wait'
import { temporaryDirectory } from '../test/support/watchdog'

const project = temporaryDirectory('readme')
const [broker] = sharedKafka.brokers
const example = codeBlocks('README.md', 'ts')[0]!
/** The example by the name that replaces its topic and group, because all test files share the broker. */
const variants = {
  readme: example,
  'readme-laptop': example,
  'readme-crash': example,
  'readme-rethrow': example.replace('process.exit(1)', 'throw payload.error'),
  'readme-kafkajs-loop': example
    .replace(/^import .+ from 'kafkajs-sticky-assignor'/m, readmeDiff.importLine)
    .replace('cooperativeStickyAssignor(', /\[(\w+\()/.exec(readmeDiff.optionLine)![1]!),
}

const programs: Program[] = []
afterEach(() => Promise.all(programs.splice(0).map(program => program.end('SIGKILL'))))

beforeAll(async () => {
  const packages = join(project, 'node_modules')
  mkdirSync(packages)
  symlinkSync(root, join(packages, 'kafkajs-sticky-assignor'))
  for (const name of ['kafkajs', 'pino', '@types']) symlinkSync(join(root, 'node_modules', name), join(packages, name))
  writeFileSync(join(project, 'package.json'), '{}')
  for (const [name, code] of Object.entries(variants))
    writeFileSync(join(project, `${name}.mts`), code.replaceAll('orders', name))
  // These are only compiled.
  const exampleOf = (name: string) => readFileSync(join(root, 'examples', name), 'utf8')
  const withImports = exampleOf('pino.js').replace(/^const (.*) = require\((.*)\)$/gm, 'import $1 from $2')
  writeFileSync(join(project, 'pino.mts'), withImports)
  for (const name of ['partition-cache.mts', 'transactions.mts']) writeFileSync(join(project, name), exampleOf(name))
  for (const args of [['--init'], []])
    await run(join(root, 'node_modules/.bin/tsc'), args, { cwd: project }).catch(({ stdout }) => {
      throw new Error(stdout)
    })
})

const startTraffic = async (TOPIC: string) => programs.push(await startExampleTraffic({ BROKERS: broker!, TOPIC }))

function start(variant: keyof typeof variants, env: Record<string, string> = {}): Program {
  programs.push(startProgram(join(project, `${variant}.mjs`), { BROKERS: broker!, ...env }))
  return programs.at(-1)!
}

const prints = ({ output }: Program, text: RegExp) =>
  until(`a line that matches ${text}`, () => output.some(line => text.test(line)), { explain: () => output.join('\n') })
const pod = (HOSTNAME: string) => ({ HOSTNAME, KUBERNETES_SERVICE_HOST: '127.0.0.1' })
const record = /"partition":\d+,"msg":"\{\\"order\\":\d+\}"/

test('the example handles records, and at SIGTERM hands its partitions to the next version', async () => {
  await startTraffic('readme')
  const old = start('readme', pod('readme-5d4f8c7b9-x2k8p'))
  await prints(old, record)
  const next = start('readme', pod('readme-7c9b6d5f4-q9w4z'))
  await until('that the new process has joined', () => stableMembers(sharedAdmin, 'readme', 2))
  expect(await old.end('SIGTERM')).toBe(0)
  await prints(next, /took over 12 partitions/)
  await prints(next, record)
})

test('outside Kubernetes, Ctrl-C makes the example leave its group without waiting for a successor', async () => {
  await startTraffic('readme-laptop')
  const program = start('readme-laptop', { KUBERNETES_SERVICE_HOST: '' })
  await prints(program, record)
  expect(await program.end('SIGINT')).toBe(0)
  expect(program.output.filter(line => line.includes('hand-over'))).toEqual([
    expect.stringMatching(/"level":30.*"event":"hand-over-no-version"/),
  ])
  expect((await sharedAdmin.describeGroups(['readme-laptop'])).groups[0]!.members).toEqual([])
})

test("the example also runs with the README's plain assigner, in a Deployment's pod", async () => {
  await startTraffic('readme-kafkajs-loop')
  const program = start('readme-kafkajs-loop', pod('readme-5d4f8c7b9-x2k8p'))
  await prints(program, record)
  expect(await program.end('SIGTERM')).toBe(0)
  expect(program.output.filter(line => /"level":[45]0|hand-over/.test(line))).toEqual([])
})

test('the example exits with status 1 after a crash without a restart', async () => {
  await startTraffic('readme-crash')
  await expectFailureAtCrash(env => start('readme-crash', env))
})

test('a CRASH listener that throws, in place of the exit, ends the process too', async () => {
  await startTraffic('readme-rethrow')
  await expectFailureAtCrash(env => start('readme-rethrow', env))
})

test(stopsDuringStart, () => expectStopDuringStart(env => start('readme', env)))
