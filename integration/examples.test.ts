/** Runs the programs of `examples/` against a real broker, and checks what they print. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals'
import { stableOwners } from '../test/support/broker-view'
import { createExampleTopic, type Program, parseRecord, startProgram } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedAdmin, sharedKafka } from '../test/support/shared-kafka'
import { createTopics } from '../test/support/topics'
import { until } from '../test/support/wait'
import { temporaryDirectory } from '../test/support/watchdog'

const BROKERS = sharedKafka.brokers.join(',')
const consumers: Program[] = []
let producer: Program

beforeAll(async () => {
  await createExampleTopic({ BROKERS })
  await createTopics(sharedAdmin, { payments: 4 })
  producer = startProgram('orders/producer.js', { BROKERS, PER_SECOND: '300' })
})
afterEach(() => Promise.all(consumers.splice(0).map(program => program.end('SIGKILL'))))
afterAll(() => producer?.end('SIGKILL'))

function start(file: string, env: Record<string, string> = {}): Program {
  consumers.push(startProgram(file, { BROKERS, ...env }))
  return consumers.at(-1)!
}

const explain = () => consumers.flatMap(({ output }) => output.slice(-10)).join('\n')

const settled = (groupId: string, size: number, topics = ['orders']) =>
  until(`a stable group of ${size}`, () => stableOwners(sharedAdmin, groupId, size, topics), { explain })

const prints = ({ output }: Program, text: RegExp) =>
  until(`a line that matches ${text}`, () => output.some(line => text.test(line)), { explain })

test('minimal.js: two processes share the topic, and leave on SIGTERM', async () => {
  const both = [start('minimal.js'), start('minimal.js')]
  await settled('minimal', 2)
  for (const program of both) await prints(program, /^orders \d+ \{"order":\d+\}/)
  expect(await Promise.all(both.map(program => program.end('SIGTERM')))).toEqual([0, 0])
  const { groups } = await sharedAdmin.describeGroups(['minimal'])
  expect(groups[0]!.state).toBe('Empty')
})

test('pino.js: the lines of the assignor and of kafkajs are pino records', async () => {
  const program = start('pino.js')
  await settled('with-pino', 1)
  await prints(program, /"from":"assignor".*"event":"rebalance".*"partitions":12/)
  await prints(program, /"from":"kafkajs".*Consumer has joined the group/)
  expect(program.output.filter(line => parseRecord(line) === undefined)).toEqual([])
})

test('health.js: ready once it has joined, and healthy', async () => {
  const program = start('health.js', { HEALTH_PORT: '18080' })
  await settled('with-health', 1)
  const responses = await Promise.all(['live', 'ready'].map(path => fetch(`http://127.0.0.1:18080/${path}`)))
  expect(responses.map(({ status }) => status)).toEqual([200, 200])
  expect(await responses[0]!.json()).toMatchObject({ state: 'consuming', partitions: 12, healthy: true, ready: true })
  expect(await program.end('SIGTERM')).toBe(0)
})

test('own-offsets.js: each record counts once while a second process takes partitions over', async () => {
  const STORE = temporaryDirectory('own-offsets')
  const both: Program[] = []
  while (both.length < 2) {
    both.push(start('own-offsets.js', { STORE }))
    await prints(both.at(-1)!, /is order/)
  }
  expect(await Promise.all(both.map(program => program.end('SIGTERM')))).toEqual([0, 0])
  const counts = both.flatMap(({ output }) => [...output.join('\n').matchAll(/@(\d+) is order (\d+)/g)])
  expect(counts.filter(([, offset, count]) => Number(count) !== Number(offset) + 1)).toEqual([])
})

test('several-topics.js: members that read different topics of one group', async () => {
  const a = start('several-topics.js', { TOPICS: 'orders' })
  const b = start('several-topics.js', { TOPICS: 'payments' })
  const both = start('several-topics.js', { TOPICS: 'orders,payments' })
  await settled('several-topics', 3, ['orders', 'payments'])
  await prints(a, /mine now \{"orders":/)
  await prints(b, /mine now \{"payments":/)
  await prints(both, /mine now \{"orders":\[\d+(,\d+){5}\]/)
})

test('nestjs: two microservices share the topic, and hand over on SIGTERM', async () => {
  const folder = join(root, 'examples/nestjs')
  if (!existsSync(join(folder, 'node_modules/@nestjs/core')))
    execFileSync('npm', ['ci', '--no-audit', '--no-fund'], { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] })
  const both = [start('nestjs/main.js'), start('nestjs/main.js')]
  await settled('nestjs-server', 2)
  for (const program of both) {
    await prints(program, /mine now \{"orders":\[\d+(,\d+){5}\]\}/)
    await prints(program, /order \d+ of partition \d+/)
  }
  await both[0]!.end('SIGTERM')
  await settled('nestjs-server', 1)
  await prints(both[1]!, /mine now \{"orders":\[\d+(,\d+){11}\]\}/)
})
