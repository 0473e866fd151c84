/** Tests how the examples shut down, above all those of docs/frameworks.md. ../examples.test.ts has NestJS. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { compile } from '../../test/support/compile'
import { installExample, type Program, preload, startExampleTraffic, startProgram } from '../../test/support/program'
import { root } from '../../test/support/root'
import { connectAdmin, sharedKafka } from '../../test/support/shared-kafka'
import {
  beforeTheJoin,
  expectCleanExit,
  expectFailureAtCrash,
  expectHandOver,
  expectStopDuringStart,
  linesOf,
  stopsDuringStart,
  storedBy,
} from '../../test/support/shutdown'

const env = { BROKERS: sharedKafka.brokers.join(','), TOPIC: 'shutdown-orders', PORT: '0' }
const programs: Program[] = []

beforeAll(async () => {
  await Promise.all(['terminus', 'fastify'].map(installExample))
  const NODE_OPTIONS = `--require "${compile('test/support/no-idle-polling.ts')}"`
  programs.push(await startExampleTraffic({ ...env, NODE_OPTIONS, PER_SECOND: '12' }))
})
afterAll(() => Promise.all(programs.map(program => program.end('SIGKILL'))))

const starterOf = (command: string | string[]) => (more: Record<string, string>) => {
  programs.push(startProgram(command, { ...env, ...more }))
  return programs.at(-1)!
}

function fastifyCommand(): string[] {
  const folder = join(root, 'examples/fastify')
  const { scripts } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  return [join(folder, 'node_modules/.bin/fastify'), ...scripts.start.split(' ').slice(1, -1), join(folder, 'app.js')]
}

/** Deploys a second version of `command` over a first one, and returns both processes. */
async function deploy(groupId: string, command: string | string[], more: Record<string, string> = {}) {
  const start = (DEPLOY_ID: string) => starterOf(command)({ ...more, DEPLOY_ID })
  const old = start('1')
  return { old, next: await expectHandOver(groupId, old, () => start('2')) }
}

/** Stops the last member of a group, whose handOver() waits for its whole timeout and keeps the partitions. */
async function expectStopWithoutSuccessor(groupId: string, program: Program) {
  program.child.kill('SIGINT')
  await expectCleanExit(program)
  expect(linesOf(program, /No successor has taken 12 partitions/)).toHaveLength(1)
  const admin = await connectAdmin()
  expect((await admin.describeGroups([groupId])).groups[0]!.members).toEqual([])
}

test.concurrent('terminus: a deploy and a scale-in call no handler after the pool has closed', async () => {
  const { next } = await deploy('with-terminus', 'terminus/server.js')
  await expectStopWithoutSuccessor('with-terminus', next)
})

test.concurrent('Fastify: fastify-cli lets the hand-over end, and the pool closes after the consumer', async () => {
  const { old, next } = await deploy('with-fastify', fastifyCommand())
  await expectStopWithoutSuccessor('with-fastify', next)
  expect([await old.exited, await next.exited]).toEqual([0, 0])
})

test.concurrent('tracing.js: the records that are handled during a shutdown have their spans exported', async () => {
  // process.exit() drops the output that a full pipe has not taken, and a signal soon after the start finds the spans
  // of a whole backlog unprinted. So writes to the pipe block here, as they do to a terminal.
  const NODE_OPTIONS = preload('process.stdout._handle.setBlocking(true)')
  const { old, next } = await deploy('with-tracing', 'tracing.js', { NODE_OPTIONS })
  await expectStopWithoutSuccessor('with-tracing', next)
  for (const program of [old, next])
    expect(linesOf(program, /name: 'process shutdown-orders'/)).toHaveLength(storedBy(program))
})

test.concurrent('signal-listeners.js: a signal hands the partitions over, and an uncaught error does not', async () => {
  const NODE_OPTIONS = preload("process.on('SIGUSR2', () => { throw new Error('a bug') })")
  const { old, next } = await deploy('with-listeners', 'signal-listeners.js', { NODE_OPTIONS })
  expect(old.child.signalCode).toBe('SIGTERM')
  expect(await next.end('SIGUSR2')).toBe(1)
  await expectCleanExit(next)
  expect(linesOf(next, /Waiting for a successor/)).toEqual([])
})

const exitsAtCrash = 'exits with status 1 after a crash without a restart'

test.each(['tracing.js', 'signal-listeners.js', 'terminus/server.js'])(`%s: ${exitsAtCrash}`, file =>
  expectFailureAtCrash(starterOf(file)),
)

test(`Fastify: ${exitsAtCrash}`, () => expectFailureAtCrash(starterOf(fastifyCommand())))

test.each([
  'consumer.mts',
  'partition-cache.mts',
  'join.js',
  'transactions.mts',
  'producer-per-partition.js',
  'pino.js',
  'metrics.js',
  'exit-on-stall.js',
  'orders/consumer.js',
  'orders/side-by-side.js',
  'several-consumers.js',
  'tracing.js',
  'signal-listeners.js',
  'terminus/server.js',
])(`%s: ${stopsDuringStart}`, file => expectStopDuringStart(starterOf(file)))

// kafkajs' own loop sends no LeaveGroup if it is stopped during its first join.
test('plain-assigner.js: a SIGTERM before the first join ends the process, and leaves no member', () =>
  expectStopDuringStart(starterOf('plain-assigner.js'), beforeTheJoin))

test(`Fastify: ${stopsDuringStart}`, () => expectStopDuringStart(starterOf(fastifyCommand())))
