/** Runs the programs of `examples/` against a real broker, and checks what they print. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals'

import { clientOf, stableOwners } from '../../test/support/broker-view'
import { run } from '../../test/support/cache'
import { compile } from '../../test/support/compile'
import { freePort } from '../../test/support/kafka/ports'
import {
  installExample,
  type LogRecord,
  type Program,
  parseRecord,
  startExampleTraffic,
  startProgram,
} from '../../test/support/program'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import {
  expectCleanExit,
  expectFailureAtCrash,
  expectHandOver,
  expectStopDuringStart,
  linesOf,
  stopsDuringStart,
  storesOrders,
} from '../../test/support/shutdown'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'
import { temporaryDirectory } from '../../test/support/watchdog'

const BROKERS = sharedKafka.brokers.join(',')
const consumers: Program[] = []
const producers: Program[] = []

beforeAll(async () => {
  const NODE_OPTIONS = `--require "${compile('test/support/no-idle-polling.ts')}"`
  for (const TOPIC of ['orders', 'payments'])
    producers.push(await startExampleTraffic({ BROKERS, TOPIC, NODE_OPTIONS, PER_SECOND: '12' }))
})
afterEach(() => Promise.all(consumers.splice(0).map(program => program.end('SIGKILL'))))
afterAll(() => Promise.all(producers.map(program => program.end('SIGKILL'))))

function start(file: string, env: Record<string, string> = {}): Program {
  consumers.push(startProgram(file, { BROKERS, ...env }))
  return consumers.at(-1)!
}

const explain = () => consumers.flatMap(({ output }) => output.slice(-10)).join('\n')

const settled = (groupId: string, size: number, topics = ['orders']) =>
  stableOwners(sharedAdmin, groupId, size, topics, explain)

const prints = ({ output }: Program, text: RegExp) =>
  until(`a line that matches ${text}`, () => output.some(line => text.test(line)), { explain })

test('several-consumers.js: both consumers hand their partitions over, and neither waits for the other', async () => {
  const groups = ['orders', 'payments'].map(topic => ({ topic, groupId: `${topic}-reader` }))
  const old = start('several-consumers.js', { DEPLOY_ID: '1' })
  for (const { topic } of groups) await prints(old, RegExp(`^${topic} \\{`))
  const next = start('several-consumers.js', { DEPLOY_ID: '2' })
  await until('that both new consumers wait', () => linesOf(next, /hand-over-waiting/).length === 2, { explain })
  // While the successor is frozen, no hand-over can complete.
  next.child.kill('SIGSTOP')
  const exited = old.end('SIGTERM')
  await until('that both old consumers wait', () => linesOf(old, /hand-over-leaving/).length === 2, { explain })
  next.child.kill('SIGCONT')
  expect(await exited).toBe(0)
  expect(linesOf(old, /hand-over-timeout/)).toEqual([])
  for (const { groupId } of groups) await prints(next, RegExp(`took over 12 partitions.*${groupId}`))
})

test('partition-cache.mts: the counts of both topics stay exact through an added member, a kill and a stop', async () => {
  const env = { STORE: temporaryDirectory('partition-cache') }
  const countsOf = ({ output }: Program) => output.map(parseRecord).filter(line => line?.msg === 'counted')
  /** Waits until `members` are the group, and have counted a new record in each partition of both topics. */
  async function count(...members: Program[]): Promise<void> {
    await settled('accounts', members.length, ['orders', 'payments'])
    const before = members.map(member => countsOf(member).length)
    const lines = () => members.flatMap((member, i) => countsOf(member).slice(before[i]))
    const partitions = () => new Set(lines().map(line => `${line!.topic}-${line!.partition}`))
    await until('that each partition has a new record', () => partitions().size === 24, { explain })
  }
  const first = start('partition-cache.mts', env)
  await count(first)
  const second = start('partition-cache.mts', env)
  await count(first, second)
  await first.end('SIGKILL')
  const restarted = start('partition-cache.mts', env)
  await prints(restarted, /member-died/)
  await count(restarted, second)
  expect(await second.end('SIGTERM')).toBe(0)
  await count(restarted)
  // The ten customers of a partition take turns, so a record's offset tells how many its customer has had.
  const isExact = (line: LogRecord) => line[line.topic as string] === Math.floor(Number(line.offset) / 10) + 1
  expect(consumers.flatMap(countsOf).filter(line => !isExact(line!))).toEqual([])
})

test('join.js: every order meets its payment through an added member, a kill and a deploy', async () => {
  const paidIn = ({ output }: Program) => output.flatMap(line => /^order (\d+) is paid/.exec(line)?.[1] ?? [])
  const paid = () => new Set(consumers.flatMap(paidIn).map(Number))
  /** Waits for a group of `size`, and then until all orders are paid, up to some new ones in each partition. */
  async function joins(size: number): Promise<void> {
    await settled('join', size, ['orders', 'payments'])
    const orders = [...Array(Math.max(0, ...paid()) + 24).keys()]
    await until('that all orders are paid', () => orders.every(Set.prototype.has, paid()), { explain })
  }
  const members = [start('join.js'), start('join.js')]
  await joins(2)
  members.push(start('join.js'))
  await joins(3)
  await members.shift()!.end('SIGKILL')
  await joins(2)
  for (const old of members) {
    const exited = old.end('SIGTERM')
    start('join.js')
    expect(await exited).toBe(0)
    await joins(2)
  }
  // No later test reads the payments.
  await producers.pop()!.end('SIGKILL')
})

test('consumer.mts: two processes share the topic, and leave on SIGINT', async () => {
  const both = [start('consumer.mts'), start('consumer.mts')]
  await settled('orders', 2)
  for (const program of both) await prints(program, /"partition":\d+,"msg":"\{\\"order\\":\d+\}"/)
  expect(await Promise.all(both.map(program => program.end('SIGINT')))).toEqual([0, 0])
  const { groups } = await sharedAdmin.describeGroups(['orders'])
  expect(groups[0]!.state).toBe('Empty')
})

test('plain-assigner.js: pino gets the moves of a join and a stop, and both processes leave at a signal', async () => {
  const first = start('plain-assigner.js')
  await prints(first, /"msg":"order"/)
  const second = start('plain-assigner.js')
  await prints(first, /"strategy":"sticky".*"moved":6.*"msg":"\S+ joined: moved 6 of 12 partitions"/)
  await prints(second, /"msg":"order"/)
  expect(await first.end('SIGTERM')).toBe(0)
  await prints(first, /"event":"left-group"/)
  await prints(second, /"msg":"\S+ left: moved 6 of 12 partitions"/)
  expect(await second.end('SIGINT')).toBe(0)
  expect((await sharedAdmin.describeGroups(['plain-assigner'])).groups[0]!.state).toBe('Empty')
})

test.each([
  ['cooperative-sticky', 'cooperative-sticky'],
  ['plain', 'sticky'],
  ['range', 'range'],
  ['roundrobin', 'roundrobin'],
])('orders/consumer.js: ASSIGNOR=%s reads with the protocol %s, and logs no warning', async (ASSIGNOR, protocol) => {
  const program = start('orders/consumer.js', { ASSIGNOR, GROUP: `orders-${ASSIGNOR}`, LOG_LEVEL: 'debug' })
  await prints(program, RegExp(`"event":"rebalance".*"strategy":"${protocol}"`))
  await prints(program, /"event":"handled"/)
  expect(await program.end('SIGTERM')).toBe(0)
  expect(linesOf(program, /"level":[45]0.*"event":/)).toEqual([])
})

test.each([
  'exit-on-stall.js',
  'consumer.mts',
  'partition-cache.mts',
  'plain-assigner.js',
  'pino.js',
  'metrics.js',
  'cache.js',
  'join.js',
  'transactions.mts',
  'producer-per-partition.js',
  'several-consumers.js',
  'orders/consumer.js',
])('%s: exits with status 1 after a crash without a restart', file =>
  expectFailureAtCrash(env => start(file, { METRICS_PORT: '0', STORE: temporaryDirectory('crash'), ...env })),
)

// long/ has this test for the other examples.
test(`cache.js: ${stopsDuringStart}`, () => expectStopDuringStart(env => start('cache.js', env)))

test('pino.js: the lines of the assignor and of kafkajs are pino records', async () => {
  const program = start('pino.js')
  await settled('with-pino', 1)
  await prints(program, /"logger":"assignor".*"event":"rebalance".*"partitions":12/)
  await prints(program, /"logger":"kafkajs".*Consumer has joined the group/)
  expect(program.output.filter(line => parseRecord(line) === undefined)).toEqual([])
})

/** Waits until cache.js has counted an order of each of the 12 partitions. Each count must match its offset. */
async function expectExactCounts({ output }: Program) {
  const counts = () => [...output.join('\n').matchAll(/customer-(\d+) has \d+ of the (\d+) orders up to offset (\d+)/g)]
  // The producer sends a customer's orders to the partition with the customer's number, modulo 12.
  const partitions = () => new Set(counts().map(([, customer]) => Number(customer) % 12))
  await until('that each partition has a new order', () => partitions().size === 12, { explain })
  expect(counts().flatMap(([line, , count, offset]) => (Number(count) === Number(offset) + 1 ? [] : line))).toEqual([])
}

test('cache.js: a new pod is ready while it waits, and its cache has the orders that came after the warm-up', async () => {
  const STORE = temporaryDirectory('cache')
  const pod = async (HOSTNAME: string) => {
    const PORT = String(await freePort())
    const program = start('cache.js', { STORE, PORT, HOSTNAME, KUBERNETES_SERVICE_HOST: '127.0.0.1' })
    const probe = (path: string) => fetch(`http://127.0.0.1:${PORT}${path}`)
    await until(`that ${HOSTNAME} is ready`, async () => (await probe('/ready')).ok, { explain })
    return { ...program, live: () => probe('/live').then(response => response.json()) }
  }
  const old = await pod('orders-5d4f8c7b9-aaaaa')
  await prints(old, /orders up to/)
  const next = await pod('orders-7c9b6d5f4-bbbbb')
  expect(await next.live()).toMatchObject({ partitions: 0, healthy: true, ready: true })
  expect(await old.end('SIGTERM')).toBe(0)
  await prints(next, /took over 12 partitions/)
  await expectExactCounts(next)
})

test('cache.js: an order that is delivered again after kill -9 is counted once', async () => {
  const NODE_OPTIONS = `--require "${compile('test/support/kill-in-handler.ts')}"`
  const env = { NODE_OPTIONS, GROUP_ID: 'killed-cache', STORE: temporaryDirectory('killed-cache'), PORT: '0' }
  const killed = start('cache.js', { ...env, KILL_AFTER: '5' })
  await killed.exited
  expect(killed.child.signalCode).toBe('SIGKILL')
  const restarted = start('cache.js', env)
  await expectExactCounts(restarted)
  await prints(restarted, /is already counted/)
})

test('metrics.js: serves the metrics, and ends on SIGTERM', async () => {
  const PORT = String(await freePort())
  const program = start('metrics.js', { METRICS_PORT: PORT })
  const scrape = () => fetch(`http://127.0.0.1:${PORT}/metrics`).then(response => response.text())
  const hasPartitions = async () => /^kafka_\w+\{group_id="with-metrics".*\} 12$/m.test(await scrape())
  await until('a metric with the 12 partitions', hasPartitions, { explain })
  expect(await program.end('SIGTERM')).toBe(0)
})

// The simulation plays their faults, in scripts/lives.ts and scripts/back-pressure.ts.
test.each([
  ['slow-handler.js', /^Delivered \{/],
  ['rate-limit.js', /^Sent \{/],
])('%s: passes mails to mailer.js, and ends at SIGTERM', async (file, line) => {
  const program = start(file)
  await until('20 mails', () => linesOf(program, line).length >= 20, { explain })
  expect(await program.end('SIGTERM')).toBe(0)
})

test('back-pressure.js: with a full queue, a deploy loses and repeats no mail, and a kill loses none', async () => {
  const topic = 'queued-mails'
  await createTopics(sharedAdmin, { [topic]: 4 })
  const producer = clientOf(sharedKafka).producer({ idempotent: true, maxInFlightRequests: 1 })
  let sent = 0
  async function sendMails() {
    await producer.connect()
    for (const partition of [0, 1, 2, 3])
      await producer.send({ topic, messages: Array.from({ length: 40 }, () => ({ partition, value: `${sent++}` })) })
    await producer.disconnect()
  }
  const delivered = () => consumers.flatMap(program => linesOf(program, /^Delivered \d+$/))
  const deliversAll = () => until('that all mails are delivered', () => new Set(delivered()).size === sent, { explain })
  async function fillsItsQueue(program: Program) {
    const pauses = () => linesOf(program, /Pausing fetching/).length
    const before = pauses()
    await sendMails()
    await until('that the queue is full', () => pauses() > before, { explain })
  }

  const old = start('back-pressure.js', { TOPIC: topic })
  const next = start('back-pressure.js', { TOPIC: topic })
  await settled('back-pressure', 2, [topic])
  await fillsItsQueue(old)
  expect(await old.end('SIGTERM')).toBe(0)
  await deliversAll()
  expect(delivered()).toHaveLength(sent)

  await fillsItsQueue(next)
  await next.end('SIGKILL')
  start('back-pressure.js', { TOPIC: topic })
  await deliversAll()
  // Only the mail that was under way can repeat.
  expect(delivered().length).toBeLessThanOrEqual(sent + 1)
})

describe('nestjs', () => {
  beforeAll(async () => {
    const cwd = await installExample('nestjs')
    await Promise.all([
      run('npm', ['run', 'build'], { cwd }),
      createTopics(sharedAdmin, { 'orders.status': 2, 'orders.status.reply': 1 }),
    ])
  })

  test('short form: a second process takes only its share, and both leave at SIGTERM', async () => {
    const first = start('nestjs/dist/main.short.js')
    await storesOrders(first)
    const second = start('nestjs/dist/main.short.js')
    await storesOrders(second)
    // The topics orders and orders.status have 12 and 2 partitions.
    const moved = () => [first, second].some(each => linesOf(each, /joined: moved 7 of 14 partitions/).length > 0)
    await until('the log line of the rebalance', moved, { explain })
    await Promise.all([first, second].map(program => program.end('SIGTERM')))
    expect((await sharedAdmin.describeGroups(['orders-server'])).groups[0]!.members).toEqual([])
  })

  test('microservice: a rolling deploy from stock kafkajs loses no order', async () => {
    const [groupId, topics] = ['nestjs-first-server', ['orders', 'orders.status']]
    const storedByOld: number[] = []
    const storedByNext = () => next.output.flatMap(line => /Stored order (\d+)/.exec(line)?.[1] ?? []).map(Number)
    const old = clientOf(sharedKafka).consumer({ groupId, maxWaitTimeInMs: 500, heartbeatInterval: 500 })
    await old.connect()
    await old.subscribe({ topics, fromBeginning: true })
    await old.run({
      async eachMessage({ topic, message }) {
        if (topic === 'orders') storedByOld.push(JSON.parse(String(message.value)).order)
      },
    })
    const next = start('nestjs/dist/main.js', { GROUP_ID: 'nestjs-first' })
    await storesOrders(next).finally(() => old.disconnect())
    await settled(groupId, 1, topics)
    const orders = [...Array(Math.max(...storedByOld, ...storedByNext()) + 24).keys()]
    const areStored = () => orders.every(Set.prototype.has, new Set([...storedByOld, ...storedByNext()]))
    await until('that all orders are stored', areStored, { explain })
    next.child.kill('SIGTERM')
    await expectCleanExit(next)
  })

  test('microservice: exits with status 1 after a crash without a restart', () =>
    expectFailureAtCrash(env => start('nestjs/dist/main.js', env)))

  test.each(['main.short.js', 'main.js', 'main.hybrid.js'])(`%s: ${stopsDuringStart}`, main =>
    expectStopDuringStart(env => start(`nestjs/dist/${main}`, env)),
  )

  test.each([
    ['microservice', 'main.js'],
    ['hybrid', 'main.hybrid.js'],
  ])('%s: a deploy and a stop fail no request, and call no handler after the pool has closed', async (kind, main) => {
    const GROUP_ID = `nestjs-${kind}`
    const startApp = (env: Record<string, string>) => start(`nestjs/dist/${main}`, { GROUP_ID, PORT: '0', ...env })
    // Without a version, handOver() returns at once. So this process still has its partitions when it stops.
    const PORT = String(await freePort())
    const first = startApp({ PORT })
    await storesOrders(first)
    const client = start('nestjs/dist/client.js', { GROUP_ID, TIMEOUT_MS: '600000' })
    await prints(client, /Request 10 answered/)
    for (const path of kind === 'hybrid' ? ['orders/1', 'ready', 'healthy'] : [])
      expect([path, (await fetch(`http://127.0.0.1:${PORT}/${path}`)).status]).toEqual([path, 200])
    first.child.kill('SIGTERM')
    await expectCleanExit(first)

    await expectHandOver(`${GROUP_ID}-server`, startApp({ DEPLOY_ID: '1' }), () => startApp({ DEPLOY_ID: '2' }))

    const requests = (what: string) => linesOf(client, RegExp(`^Request \\d+ ${what}`)).map(line => line.split(' ')[1])
    const sent = requests('sent')
    const unanswered = () => {
      const replied = new Set(requests('(answered|failed)'))
      return sent.filter(id => !replied.has(id))
    }
    await until('a reply to every request', () => unanswered().length === 0, { explain: () => `${unanswered()}` })
    expect(requests('failed')).toEqual([])
  })

  test('hybrid: the port opens only after the first join', async () => {
    const groupId = 'nestjs-slow-server'
    // This member cannot rejoin until its handler returns, and the broker waits ten minutes for it.
    const slow = clientOf(sharedKafka).consumer({ groupId, sessionTimeout: 600_000, rebalanceTimeout: 600_000 })
    let finishRecord: (() => void) | undefined
    const PORT = String(await freePort())
    const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${PORT}/${path}`)).status
    try {
      await slow.connect()
      await slow.subscribe({ topics: ['orders'], fromBeginning: true })
      await slow.run({ eachMessage: () => new Promise(resolve => (finishRecord = resolve)) })
      await until('that the slow member handles a record', () => finishRecord !== undefined)
      start('nestjs/dist/main.hybrid.js', { GROUP_ID: 'nestjs-slow', PORT })
      const isJoining = async () => (await sharedAdmin.describeGroups([groupId])).groups[0]!.members.length === 2
      await until('that the application has asked to join', isJoining, { explain })
      await expect(statusOf('healthy')).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } })
    } finally {
      const disconnected = slow.disconnect()
      finishRecord?.()
      await disconnected
    }
    await until('that the application is ready', async () => (await statusOf('ready')) === 200, { explain })
  })

  test('client: a request fails at its timeout if no reply comes', async () => {
    const client = start('nestjs/dist/client.js', { GROUP_ID: 'nestjs-timeout', TIMEOUT_MS: '100' })
    await prints(client, /Request 0 failed: Timeout/)
  })
})
