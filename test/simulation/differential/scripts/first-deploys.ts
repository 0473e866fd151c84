// The deploy that introduces a recipe or an example to a group of stock kafkajs, and its rollback. The recipes that need
// PostgreSQL have such tests in integration/long/first-deploys.test.ts.
import { compileFunction } from 'node:vm'
import { transformSync } from 'esbuild'
import type { KafkaMessage } from 'kafkajs'
import type { AssignorOptions } from '../../../../src'
import { rewind } from '../../../support/rewind'
import { rebalanceEvents } from '../../driver/events'
import type { EachMessage, RunOptions, Service, ServiceOptions } from '../../driver/service'
import { launch, storedLines, type World } from '../examples/launch'
import { compiled, read } from '../examples/source'
import { at, range, sleep, stopAll, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** Starts a pod, and resolves with its shutdown. */
type Version = () => Promise<() => unknown>
type Strategy = 'RollingUpdate' | 'Recreate'

const worldOf = (sim: Testbed, rest?: Partial<World>): World => ({
  sim,
  files: new Map(),
  output: new Set(),
  before() {},
  env: { STORE: '.' },
  ...rest,
})

function createOldPod(sim: Testbed, options?: ServiceOptions) {
  const { assigner } = sim
  sim.assigner = 'stock'
  const service = sim.service(options)
  sim.assigner = assigner
  return service
}

async function startOldPod(sim: Testbed, topics: string[], eachMessage: EachMessage) {
  const service = createOldPod(sim)
  await service.consumer.connect()
  await service.consumer.subscribe({ topics, fromBeginning: true })
  await service.run({ eachMessage })
  return () => service.consumer.disconnect()
}

/** Runs two pods of each version in turn. After each start and stop, every partition gets some records. */
async function deploy(sim: Testbed, versions: Version[], strategy: Strategy) {
  async function traffic() {
    await sleep(20_000)
    for (const { topic, id } of sim.cluster.partitions) sim.cluster.produce(topic, id, 3)
    await sleep(20_000)
  }
  const pods: (() => unknown)[] = []
  for (const start of versions) {
    if (strategy === 'Recreate') for (const stop of pods.splice(0)) await stop()
    for (const _ of range(2)) {
      pods.push(await start())
      await traffic()
      if (pods.length > 2) await pods.shift()!()
      await traffic()
    }
  }
}

/** Plays a rolling deploy and its rollback in steady traffic. No pod may crash, and every record has to be committed. */
async function rollForthAndBack(sim: Testbed, old: Version, next: Version) {
  const { cluster } = sim
  let turn = 0
  const traffic = setInterval(() => {
    const { topic, id } = cluster.partitions[turn++ % cluster.partitions.length]!
    cluster.produce(topic, id, 1)
  }, 1000)
  await deploy(sim, [old, next, old], 'RollingUpdate')
  clearInterval(traffic)
  await sleep(60_000)
  sim.expect({ crashes: 0, committed: cluster.partitions.map(({ end }) => end) })
}

// ---- The examples without state. Their frameworks are stand-ins, which only start and stop the consumer.

const entering = (file: string, start: RegExp, main: string) => () => read(file).replace(start, `return ${main}`)

const statelessExamples: Record<string, () => string> = {
  'consumer.mts': () => compiled('examples/consumer.mts'),
  ...Object.fromEntries(
    ['plain-assigner.js', 'pino.js', 'metrics.js', 'exit-on-stall.js'].map(file => [
      file,
      () => read(`examples/${file}`),
    ]),
  ),
  'orders/consumer.js': () =>
    read('examples/orders/consumer.js').replace(
      "require('./settings')",
      "{ kafka: new (require('kafkajs').Kafka)(), logger: require('pino')(), topic: 'orders', groupId: 'g' }",
    ),
  'signal-listeners.js': entering('examples/signal-listeners.js', /^consume\(\)$/m, 'consume'),
  'tracing.js': entering('examples/tracing.js', /^consume\(\)$/m, 'consume'),
  'pm2/app.js': entering('examples/pm2/app.js', /^main\(\)\.catch.*/ms, 'main'),
  'terminus/server.js': () =>
    entering('examples/terminus/server.js', /^server\.listen.*/m, 'consume')().replace(
      "require('@godaddy/terminus')",
      "{ createTerminus: (_, { beforeShutdown }) => process.once('SIGTERM', () => beforeShutdown().then(process.exit)) }",
    ),
  'fastify/app.js': () => `${read('examples/fastify/app.js')}
    const addHook = (name, hook) => name === 'preClose' && process.once('SIGTERM', () => hook().then(process.exit))
    return () => module.exports({ get() {}, addHook })`,
  // The simulation has one group, so only the first of the consumers runs.
  'several-consumers.js': () =>
    read('examples/several-consumers.js')
      .replace(", 'payments'", '')
      .replace(/^for \(const reader.*/m, 'return () => start(readers[0])'),
}

const pool = { pool: { query: () => sleep(5), end() {} } }
class Tracing {
  register() {}
  shutdown() {}
}
const frameworks = {
  './pool': pool,
  '../pool': pool,
  'kafkajs-sticky-assignor/metrics': { prometheusMetrics() {} },
  'prom-client': {},
  express: () => ({ get() {} }),
  '@opentelemetry/instrumentation-kafkajs': { KafkaJsInstrumentation: Tracing },
  '@opentelemetry/sdk-trace-node': {
    BatchSpanProcessor: Tracing,
    ConsoleSpanExporter: Tracing,
    NodeTracerProvider: Tracing,
  },
}

const survives =
  (code: () => string, version?: string): Script =>
  async testbed => {
    const sim = testbed({ partitions: 5 })
    const world = worldOf(sim, { version, modules: frameworks })
    const old = () => startOldPod(sim, [topic], () => {})
    await rollForthAndBack(sim, old, () => launch(world, 'new', code()))
    sim.expect({ unhandled: 0 })
    sim.check('whether a pod has failed', world.output.has('exit 1'), false)
  }

// ---- The recipes that are a few lines of docs/recipes.md

/** The handler in a section's code block. `scope` has the names that the block leaves to the service. */
function handlerIn(heading: string, name: keyof RunOptions, scope: Record<string, unknown>): RunOptions {
  const [, section] = read('docs/recipes.md').split(`\n## ${heading}\n`)
  const { code } = transformSync(/```ts\n(.*?)```/s.exec(section!)![1]!, { loader: 'ts' })
  return compileFunction(`${code}return { ${name} }`, Object.keys(scope))(...Object.values(scope))
}

class InvalidRecordError extends Error {}

type Store = (message: KafkaMessage) => void
/** Both versions have the recipe's handler and options, and differ in the assignor. */
const shortRecipes: Record<string, (store: Store) => { run: RunOptions; options?: ServiceOptions }> = {
  'a batch in parallel': store => ({
    run: handlerIn('Handle the records of a batch in parallel', 'eachBatch', {
      handle: (message: KafkaMessage) => sleep(1000 * Math.random()).then(() => store(message)),
    }),
  }),
  'long jobs': store => ({
    options: { rebalanceTimeout: 120_000 },
    run: handlerIn('Run long jobs', 'eachMessage', {
      runJob: (message: KafkaMessage) => sleep(Math.random() < 0.015 ? 40_000 : 10).then(() => store(message)),
    }),
  }),
  'a dead-letter topic': store => {
    let failed: KafkaMessage
    function handle(message: KafkaMessage) {
      if (Number(message.offset) % 7 > 0) return store(message)
      failed = message
      throw new InvalidRecordError()
    }
    const producer = { send: (_: unknown, message = failed) => sleep(500).then(() => store(message)) }
    const scope = { handle, InvalidRecordError, producer, deadLetterTopic: 'dead-letters', logger: { error() {} } }
    return { run: handlerIn('Send a failing record to a dead-letter topic', 'eachMessage', scope) }
  },
  'fewer requests at low traffic': store => ({
    options: { minBytes: 65536, maxWaitTimeInMs: 250 },
    run: { eachMessage: ({ message }) => store(message) },
  }),
}

/** The recipes get only the message, so this notes its partition in it. */
function withPartitions({ eachMessage, eachBatch }: RunOptions): RunOptions {
  if (eachMessage)
    return {
      eachMessage: each => eachMessage({ ...each, message: Object.assign(each.message, { in: each.partition }) }),
    }
  return {
    eachBatch(payload) {
      for (const message of payload.batch.messages) Object.assign(message, { in: payload.batch.partition })
      return eachBatch!(payload)
    },
  }
}

async function started(service: Service, run?: RunOptions) {
  await service.start(run)
  return () => stopAll([service], 0)
}

const storesAll =
  (recipe: (typeof shortRecipes)[string]): Script =>
  async testbed => {
    const sim = testbed({ partitions: 5 })
    const stored = new Set<string>()
    const { run, options } = recipe(message => stored.add(`${Object(message).in}@${message.offset}`))
    await rollForthAndBack(
      sim,
      () => started(createOldPod(sim, options), withPartitions(run)),
      () => started(sim.service(options, rebalanceEvents), withPartitions(run)),
    )
    sim.check('lost', sim.sent - stored.size, 0)
  }

/** The group's offsets were set before its first start. The new pods would seek in any partition without a commit. */
const seeksWithoutCommit: Script = async testbed => {
  const sim = testbed({ partitions: 5 })
  const admin = createOldPod(sim).kafka.admin()
  await admin.connect()
  sim.fill(10)
  // The checker has to know that the first records are skipped on purpose.
  for (const partition of range(5)) sim.recorder.add({ type: 'reset', topic, partition, offset: 10 })
  await admin.setOffsets({ groupId: 'group', topic, partitions: await admin.fetchTopicOffsets(topic) })
  function next() {
    const onPartitionsAssigned: AssignorOptions['onPartitionsAssigned'] = async ({ partitions }) => {
      const [offsets] = await admin.fetchOffsets({ groupId: 'group', topics: [topic] })
      for (const { partition, offset } of offsets!.partitions)
        if (offset === '-1' && partitions[topic]?.includes(partition)) service.consumer.seek(at(0, partition))
    }
    const service = sim.service({ fromBeginning: false, assignor: { onPartitionsAssigned } }, rebalanceEvents)
    return started(service)
  }
  await rollForthAndBack(sim, () => started(createOldPod(sim, { fromBeginning: false })), next)
  sim.expect({ unhandled: 50 })
  sim.check(
    'records before the start',
    sim.offsets.filter(offset => offset < 10),
    [],
  )
}

// ---- The recipes with state

const buffers: Script = async testbed => {
  const sim = testbed({ partitions: 5 })
  const world = worldOf(sim, { before: (_, name) => name === 'write' && sleep(300) })
  const rows = new Set<string>()
  const old = () => startOldPod(sim, [topic], ({ partition, message }) => rows.add(`${partition} ${message.offset}`))
  await rollForthAndBack(sim, old, () => launch(world, 'new', read('examples/postgres/buffer.js')))
  for (const row of storedLines(world).flatMap(line => /^\d \d+/.exec(line) ?? [])) rows.add(row)
  sim.check('lost', sim.sent - rows.size, 0)
}

/** Round robin deals the ten partitions out in turn, so it separates the two topics among two pods and among three. */
const accounts: Script = async testbed => {
  const sim = testbed({ partitions: 5 })
  sim.createTopic('payments', 5)
  const world = worldOf(sim)
  const old = () =>
    startOldPod(sim, [topic, 'payments'], ({ topic, partition, message }) => {
      const file = `accounts-${partition}.jsonl`
      const row = JSON.stringify({ topic, offset: Number(message.offset), customer: `customer-${partition}` })
      world.files.set(file, `${world.files.get(file) ?? ''}${row}\n`)
    })
  const counted = () => [...world.output].filter(line => line.includes('"counted"')).map(line => JSON.parse(line))
  const next = () => launch(world, 'new', compiled('examples/partition-cache.mts'))
  async function checkAndStartOld() {
    // Two pods of each version have started, so the rollback begins. By now each cache has to have both topics.
    if (sim.services.length === 4) {
      const last = range(5).map(id => counted().findLast(({ partition }) => partition === id))
      const rowsOf = (id: number) => new Set(world.files.get(`accounts-${id}.jsonl`)!.trim().split('\n')).size
      const counts = last.map(line => line?.orders + line?.payments)
      sim.check('counts of both topics after the deploy', counts, range(5).map(rowsOf))
    }
    return old()
  }
  await rollForthAndBack(sim, checkAndStartOld, next)
  const rows = [...world.files].flatMap(([file, text]) =>
    text
      .trim()
      .split('\n')
      .map(row => `${file} ${row}`),
  )
  sim.check('lost', sim.sent - new Set(rows).size, 0)
  sim.check(
    'miscounted',
    counted().filter(line => line[line.topic] !== line.offset + 1),
    [],
  )
}

const caches =
  (oldPodsWriteRows: boolean): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    const world = worldOf(sim)
    const old = () =>
      startOldPod(sim, [topic], ({ partition, message }) => {
        const file = `orders-${partition}.jsonl`
        const row = JSON.stringify({ offset: Number(message.offset), customer: `customer-${partition}` })
        if (oldPodsWriteRows) world.files.set(file, `${world.files.get(file) ?? ''}${row}\n`)
      })
    const next = () => launch(world, 'new', read('examples/cache.js'))
    const stopTraffic = sim.stream(500)
    await deploy(sim, [old, next, old, next], 'RollingUpdate')
    stopTraffic()
    await sleep(20_000)
    const counts = [...[...world.output].join('\n').matchAll(/of the (\d+) orders up to offset (\d+)/g)]
    const areRight = counts.map(([, count, offset]) => Number(count) === Number(offset) + 1)
    sim.check('whether the counts are right', [...new Set(areRight)], [oldPodsWriteRows])
    sim.expect({ unhandled: 0, crashes: 0 })
  }

async function rewindTopics(sim: Testbed, topics: string[]) {
  // The checker has to know that the records are repeated on purpose.
  for (const { topic, id } of sim.cluster.partitions)
    sim.recorder.add({ type: 'reset', topic, partition: id, offset: 0 })
  const admin = sim.service().kafka.admin()
  await admin.connect()
  for (const name of topics) await rewind(admin, 'group', name)
  await admin.disconnect()
}

/** The old pods join in a shared database, so they commit a record before its match, which another pod may get. */
async function deployJoin(sim: Testbed, strategy: Strategy, { rewinds = false } = {}) {
  sim.createTopic('payments', sim.cluster.partitions.length)
  const world = worldOf(sim)
  const halves = new Set<string>()
  const topics = [topic, 'payments']
  const old = () =>
    startOldPod(sim, topics, record => {
      const order = `${record.partition}-${record.message.offset}`
      halves.add(`${record.topic} ${order}`)
      if (topics.every(each => halves.has(`${each} ${order}`))) world.output.add(`order ${order} is paid`)
    })
  async function next() {
    if (rewinds && sim.members === 0) await rewindTopics(sim, topics)
    return launch(world, 'new', read('examples/join.js'))
  }
  await deploy(sim, [old, next, old], strategy)
  const payments = sum(sim.cluster.partitions.map(({ topic, end }) => (topic === 'payments' ? end : 0)))
  return { missed: payments - world.output.size }
}

const scripts: Scripts = {
  ...Object.fromEntries([
    ...Object.entries(statelessExamples).map(([file, code]) => [`${file} loses no record`, survives(code)]),
    ...Object.entries(shortRecipes).map(([name, recipe]) => [
      `the recipe for ${name} loses no record`,
      storesAll(recipe),
    ]),
  ]),
  'consumer.mts loses no record with hand-overs': survives(statelessExamples['consumer.mts']!, 'new'),
  'a group goes on from the start that it has chosen': seeksWithoutCommit,
  'buffer.js writes every record': buffers,
  'partition-cache.mts counts every record, although stock kafkajs separates its topics': accounts,

  'cache.js counts every order through a rolling deploy and its rollback, if the old pods write its rows': caches(true),
  'cache.js misses the orders of old pods that do not write its rows': caches(false),

  async 'join.js crashes beside stock kafkajs, which separates its topics'(testbed) {
    const sim = testbed({ partitions: 4 })
    await deployJoin(sim, 'RollingUpdate')
    sim.expect({ crashes: count => count > 0 })
  },
  async 'join.js misses the pair of an unpaid order that an old pod has committed'(testbed) {
    const sim = testbed({ partitions: 4 })
    sim.send()
    sim.check('missed pairs', (await deployJoin(sim, 'Recreate')).missed, 1)
  },
  async 'join.js finds the pair of such an order after a rewind of both topics'(testbed) {
    const sim = testbed({ partitions: 4 })
    sim.send()
    sim.check('missed pairs', (await deployJoin(sim, 'Recreate', { rewinds: true })).missed, 0)
  },
  async 'join.js misses no pair if each version stops first, and has committed only whole pairs'(testbed) {
    const sim = testbed({ partitions: 4 })
    sim.check('missed pairs', (await deployJoin(sim, 'Recreate')).missed, 0)
    sim.expect({ crashes: 0 })
  },
}

export default Object.fromEntries(
  Object.entries(scripts).map(([name, script]) => [`first deploy: ${name}`, withoutStock(script)]),
) satisfies Scripts
