// Runs main.js as processes of one group on a real broker. It needs Docker.
const { fork } = require('node:child_process')
const { once } = require('node:events')
const { mkdtempSync, rmSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
const { setTimeout } = require('node:timers/promises')
const { AssignerProtocol, Kafka, logLevel, Partitioners } = require('kafkajs')
const { startBroker } = require('./broker')
const { createStore } = require('./store')

jest.setTimeout(600_000)

const [topic, groupId, partitions] = ['orders', 'totals', [0, 1, 2, 3]]
const STORE = mkdtempSync(join(tmpdir(), 'totals-'))
const pods = []
const sent = { total: 0, offset: 0 } // to each partition
let broker, admin, producer

beforeAll(async () => {
  broker = await startBroker()
  // A new broker refuses requests for a while, and answers slowly on a busy machine.
  const patience = { connectionTimeout: 30_000, retry: { retries: 30, maxRetryTime: 2000 } }
  const kafka = new Kafka({ brokers: [broker.address], logLevel: logLevel.NOTHING, ...patience })
  admin = kafka.admin()
  producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, allowAutoTopicCreation: false })
  await Promise.all([admin.connect(), producer.connect()])
  await admin.createTopics({ topics: [{ topic, numPartitions: 4 }], waitForLeaders: false, timeout: 30_000 })
  await until('the topic has leaders', () => admin.fetchTopicOffsets(topic))
  await until('the group has a coordinator', () => admin.describeGroups([groupId]))
})

afterAll(async () => {
  for (const pod of pods) pod.kill('SIGKILL')
  await Promise.all([admin?.disconnect(), producer?.disconnect()])
  await broker?.stop()
  rmSync(STORE, { recursive: true })
})

test('no order is lost or counted twice when one pod is added and one is killed', async () => {
  const first = startPod()
  await sendOrders()
  await until('all orders are handled', isCaughtUp)

  const second = startPod()
  await sendOrders()
  await until('both pods have partitions', async () => (await countOwners()) === 2)
  await sendOrders()
  await until('all orders are handled', isCaughtUp)

  // The pod dies with totals that it has not saved, although it has committed their offsets.
  await stopPod(first, 'SIGKILL')
  await sendOrders()
  await until('the other pod has taken over', isCaughtUp)

  await stopPod(second, 'SIGTERM')
  const saved = await Promise.all(partitions.map(createStore(STORE).load))
  expect(saved).toEqual(partitions.map(() => sent))
})

function startPod() {
  const env = { ...process.env, BROKERS: broker.address, STORE, KAFKAJS_LOG_LEVEL: 'warn' }
  pods.push(fork(join(__dirname, 'main.js'), { env }))
  return pods.at(-1)
}

async function stopPod(pod, signal) {
  if (!pod.kill(signal)) throw new Error(`The pod has already ended, with status ${pod.exitCode}`)
  await once(pod, 'exit')
}

async function sendOrders() {
  for (let amount = 1; amount <= 30; amount++) {
    const value = JSON.stringify({ amount })
    await producer.send({ topic, messages: partitions.map(partition => ({ partition, value })) })
    sent.total += amount
    sent.offset++
  }
}

async function isCaughtUp() {
  const [committed] = await admin.fetchOffsets({ groupId, topics: [topic] })
  return committed.partitions.every(({ offset }) => Number(offset) >= sent.offset)
}

async function countOwners() {
  const [{ state, members }] = (await admin.describeGroups([groupId])).groups
  if (state !== 'Stable') return 0
  const { decode } = AssignerProtocol.MemberAssignment
  return members.filter(({ memberAssignment }) => decode(memberAssignment).assignment[topic]?.length > 0).length
}

async function until(what, holds) {
  const deadline = Date.now() + 120_000
  let cause
  while (!(await holds().catch(error => void (cause = error)))) {
    if (Date.now() > deadline) throw new Error(`Waited in vain until ${what}`, { cause })
    await setTimeout(250)
  }
}
