// The deploy that introduces cache.js or join.js to a group of stock kafkajs, and its rollback. The recipes that need
// PostgreSQL have such tests in integration/long/first-deploys.test.ts.
import { rewind } from '../../../support/rewind'
import type { EachMessage } from '../../driver/service'
import { launch, read, type World } from '../example-process'
import { range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** Starts a pod, and resolves with its shutdown. */
type Version = () => Promise<() => unknown>
type Strategy = 'RollingUpdate' | 'Recreate'

const worldOf = (sim: Testbed): World => ({
  sim,
  files: new Map(),
  output: new Set(),
  before() {},
  env: { STORE: '.' },
})

async function startOldPod(sim: Testbed, topics: string[], eachMessage: EachMessage) {
  const { assigner } = sim
  sim.assigner = 'stock'
  const service = sim.service()
  sim.assigner = assigner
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
