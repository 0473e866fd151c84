/** Lag on a real broker, and pods that fall behind. The handlers sleep, so that all groups can run at once. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, expect, test } from '@jest/globals'
import type { Consumer, EachMessagePayload } from 'kafkajs'
import * as client from 'prom-client'
import { type AssignorOptions, cooperativeStickyAssignor } from '../../src'
import { prometheusMetrics } from '../../src/metrics-entry'
import { clientOf, stableOwners } from '../../test/support/broker-view'
import { run } from '../../test/support/cache'
import { runCommand } from '../../test/support/inspect'
import { fetchJars, shortLivedJvm } from '../../test/support/kafka/java'
import { spawnPrometheus } from '../../test/support/prometheus'
import { connectAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { say, sleep, until } from '../../test/support/wait'

const tickMs = 2000
const limitMs = 1_200_000
const minutes = (count: number) => ({ timeoutMs: count * 60_000, everyMs: 1000 })
const range = (length: number) => Array.from({ length }, (_, i) => i)
const isBusy = (id: number) => id === 0 || id === 3
const brokers = sharedKafka.brokers.join()

const closers: (() => unknown)[] = []
afterAll(() => Promise.all(closers.map(close => close())))

type Handler = (payload: EachMessagePayload) => Promise<unknown>

/** A group with a topic of the same name. A handler that returns false has not finished its record. */
async function open(name: string, partitions: number, options: AssignorOptions = {}) {
  const topic = `lag-${name}`
  const admin = await connectAdmin()
  await createTopics(admin, { [topic]: partitions })
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  const [handled, lines] = [[] as string[], [] as string[]]
  const pods: { assignor: ReturnType<typeof cooperativeStickyAssignor>; consumer: Consumer }[] = []
  let [isEnding, sending] = [false, Promise.resolve()]
  const disconnect = () => Promise.all([producer, ...pods.map(pod => pod.consumer)].map(each => each.disconnect()))
  closers.push(() => {
    isEnding = true
    return sending.then(disconnect)
  })

  async function send(countOf: (id: number) => number) {
    const messages = range(partitions).flatMap(partition =>
      range(countOf(partition)).map(() => ({ partition, value: 'x'.repeat(100) })),
    )
    if (messages.length > 0) await producer.send({ topic, messages })
  }
  return {
    topic,
    pods,
    lines,
    send,
    areTogether: () => pods.some(({ assignor }) => assignor.status().assigned[topic]?.filter(isBusy).length === 2),
    admin,
    /** A pod's status shows a revocation before the second round, during which `inspect` would find no assignment. */
    async inspect() {
      await stableOwners(admin, topic, pods.length, [topic])
      return (await runCommand(['inspect', '--brokers', brokers, '--group', topic, '--load'])).stdout
    },
    /** Starts the pods one by one, so that the first keeps the lowest partitions. */
    async start(count: number, handlerOf: (consumer: Consumer) => Handler, partitionsConsumedConcurrently = 1) {
      for (const index of range(count)) {
        const log = (_: object, message: string) => void lines.push(message)
        const assignor = cooperativeStickyAssignor({
          ...options,
          logger: { debug: log, info: log, warn: log, error: log },
        })
        const kafka = clientOf(sharedKafka, { clientId: `pod-${index}` })
        const consumer = kafka.consumer({ groupId: topic, partitionAssigners: [assignor] })
        pods.push({ assignor, consumer })
        const handler = handlerOf(consumer)
        await consumer.subscribe({ topic, fromBeginning: true })
        await consumer.run({
          partitionsConsumedConcurrently,
          async eachMessage(payload) {
            if (isEnding || (await handler(payload)) !== false)
              handled.push(`${payload.partition}@${payload.message.offset}`)
          },
        })
        await stableOwners(admin, topic, pods.length, [topic])
      }
    },
    stream(countOf: (id: number, tick: number) => number) {
      sending = (async () => {
        for (let [start, tick] = [Date.now(), 0]; !isEnding; tick++) {
          await send(id => countOf(id, tick))
          await sleep(Math.max(0, start + (tick + 1) * tickMs - Date.now()))
        }
      })()
    },
    /** Ends the traffic, and lets the handlers skip their work. */
    async expectEachRecordOnce() {
      isEnding = true
      await sending
      // Only the broker knows what the logs hold, because kafkajs can write records twice when it retries a send().
      const ends = await admin.fetchTopicOffsets(topic)
      const all = ends.flatMap(({ partition, high }) => range(Number(high)).map(offset => `${partition}@${offset}`))
      await until('that all records are handled', () => handled.length >= all.length)
      await disconnect()
      expect(handled.sort()).toEqual(all.sort())
    },
  }
}

/** Starts a Prometheus that scrapes the pods which have these `options`. */
async function monitor(scrapeEvery: string, editRules?: (rules: string) => string) {
  const registry = new client.Registry()
  const options = { metrics: prometheusMetrics({ client, registry }) }
  const server = createServer(async (_, response) => response.end(await registry.metrics()))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { prometheus, series } = await spawnPrometheus([(server.address() as AddressInfo).port], scrapeEvery, editRules)
  closers.push(() => prometheus.end('SIGKILL').then(() => server.close()))
  return { options, series }
}

async function expectParted(group: Awaited<ReturnType<typeof open>>) {
  expect(group.areTogether()).toBe(true)
  const start = Date.now()
  await until('that the busy partitions are parted', () => !group.areTogether(), minutes(12))
  say(`${group.topic}: parted after ${Math.round((Date.now() - start) / 1000)} s`)
  expect(await group.inspect()).toMatch(/Load +\d+% of a worker.*The group measures its weights/s)
  await group.expectEachRecordOnce()
}

test.concurrent(
  'two busy partitions that start with a lag are parted',
  async () => {
    const group = await open('backlog', 12, { weights: 'measured' })
    for (const _ of range(40)) await group.send(id => (isBusy(id) ? 500 : 0))
    await group.start(3, () => () => sleep(500))
    group.stream((id, tick) => (isBusy(id) ? 2 + Number(tick % 5 < 2) : Number(tick % 5 === 0)))
    await expectParted(group)
  },
  limitMs,
)

test.concurrent(
  'so are two whose pod applies back-pressure with pause()',
  async () => {
    const group = await open('rationed', 12, { weights: 'measured' })
    await group.start(3, consumer => {
      const topics = [{ topic: group.topic }]
      let calls = 0
      const refill = setInterval(() => {
        if (calls >= 16) consumer.resume(topics)
        calls = 0
      }, 1000)
      consumer.on(consumer.events.STOP, () => clearInterval(refill))
      return () => sleep(25).then(() => void (++calls === 16 && consumer.pause(topics)))
    })
    group.stream(id => (isBusy(id) ? 18 : 3))
    await expectParted(group)
  },
  limitMs,
)

test.concurrent(
  'the log and inspect name a partition that needs more than one worker',
  async () => {
    const group = await open('hot', 6, { weights: 'measured' })
    await group.start(3, () => () => sleep(520), 2)
    group.stream(id => (id === 0 ? 5 : 1))
    const advice = `${group.topic}-0 needs more than one worker, so no assignment helps: spread its keys`
    say(await until('the log line', () => group.lines.find(line => line.includes(advice)), minutes(15)))
    const report = await group.inspect()
    expect(report).toContain(`\n${advice}`)
    expect(report).not.toContain('partitionsConsumedConcurrently')
    await group.expectEachRecordOnce()
  },
  limitMs,
)

test.concurrent(
  'the log and inspect advise fixed weights to a pod that works in the background',
  async () => {
    const group = await open('background', 12, { weights: 'measured' })
    await group.start(3, consumer => {
      const topics = [{ topic: group.topic }]
      let queued = 0
      const worker = setInterval(() => {
        if (queued > 0 && --queued === 10) consumer.resume(topics)
      }, 100)
      consumer.on(consumer.events.STOP, () => clearInterval(worker))
      return async () => void (++queued >= 20 && consumer.pause(topics))
    })
    group.stream(id => (isBusy(id) ? 14 : 1))
    const advice = 'its work cannot be measured'
    say(await until('the log line', () => group.lines.find(line => line.includes(advice)), minutes(12)))
    const report = await until('the advice', () => group.inspect().then(text => text.includes(advice) && text))
    say(report)
    expect(report).toMatch(/in place of weights: 'measured':\n\n {2}weights: { 'lag-background': { 0: \d+, 3: \d+ } }/)
    expect(group.areTogether()).toBe(true)
    await group.expectEachRecordOnce()
  },
  limitMs,
)

test.concurrent(
  'the lag is that of kafka-consumer-groups (needs Java)',
  async () => {
    const group = await open('compared', 3)
    const { topic, admin } = group
    const producer = clientOf(sharedKafka).producer({ transactionalId: topic })
    closers.push(() => producer.disconnect())
    await producer.connect()
    async function transact(outcome: 'commit' | 'abort') {
      const transaction = await producer.transaction()
      await transaction.send({ topic, messages: range(5).map(() => ({ partition: 2, value: '' })) })
      await transaction[outcome]()
    }
    // Partition 0 has a backlog behind a call that waits, 1 is paused, and 2 is paused and has transactions.
    let [held, release] = [Promise.resolve(), () => {}]
    const tool = ['-cp', `${await fetchJars()}/*`, 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand']
    await group.send(id => (id === 2 ? 0 : 10))
    await transact('commit')
    await group.start(1, () => () => held, 3)
    const { assignor, consumer } = group.pods[0]!
    const lags = () => String(Object.values(assignor.status().lag[topic]!))
    /** Only the broker knows the ends, because a retried send() can write twice. A marker comes after `commit()`. */
    async function endsAfter(transactions: number) {
      const ends = (await admin.fetchTopicOffsets(topic)).sort((a, b) => a.partition - b.partition)
      return Number(ends[2]!.high) === 6 * transactions && ends.map(({ high }) => Number(high))
    }
    const starts = await until('the first marker', () => endsAfter(1))
    await until('that all records are committed', async () => {
      const [committed] = await admin.fetchOffsets({ groupId: topic, topics: [topic] })
      return committed!.partitions.every(({ partition, offset }) => Number(offset) === starts[partition])
    })
    try {
      held = new Promise(resolve => (release = resolve))
      consumer.pause([{ topic, partitions: [1, 2] }])
      for (const _ of range(60)) await group.send(id => [500, 7, 0][id]!)
      for (const outcome of ['commit', 'abort', 'commit'] as const) await transact(outcome)
      const ends = await until('the last marker', () => endsAfter(4))
      const expected = String(ends.map((end, id) => end - starts[id]!))
      await until(`the lags ${expected}`, () => lags() === expected, { explain: lags })
      const flags = ['--bootstrap-server', brokers, '--describe', '--group', topic]
      const { stdout } = await run('java', [...shortLivedJvm, ...tool, ...flags])
      const rows = stdout.split('\n').flatMap(line => (line.startsWith(topic) ? [line.split(/ +/)] : []))
      expect(Object.fromEntries(rows.map(row => [row[2], Number(row[5])]))).toEqual(assignor.status().lag[topic])
      expect(assignor.status().paused[topic]).toEqual([1, 2])
    } finally {
      release()
    }
  },
  limitMs,
)

test.concurrent(
  'only a pod that falls behind raises an alert (needs Prometheus)',
  async () => {
    const { options, series } = await monitor('15s')
    const spare = await open('spare', 3, options)
    await spare.start(4, () => () => sleep(1800))
    spare.stream(() => 1)
    const delayed = await open('delayed', 1, options)
    await delayed.start(
      1,
      () =>
        ({ message }) =>
          sleep(Math.max(0, Number(message.timestamp) + 90_000 - Date.now())),
    )
    delayed.stream(() => 4)
    const shrinking = await open('shrinking', 1, options)
    await shrinking.send(() => 3000)
    await shrinking.start(1, () => () => sleep(500))
    shrinking.stream(() => 2)
    const behind = await open('behind', 2, options)
    await behind.start(1, () => () => sleep(500))
    behind.stream(() => 3)

    const alerts = 'ALERTS{alertname=~"ConsumerFallsBehind|ConsumerBusierThanGroup"}'
    const fires = async () => (await series(alerts)).some(({ labels }) => labels.alertstate === 'firing')
    await until('an alert', fires, minutes(15)).catch(async error => {
      // The gauge should change once, and `up` never.
      for (const name of ['kafka_consumer_falling_behind_partitions', 'up'])
        say(`changes of ${name}: ${JSON.stringify(await series(`changes(${name}[1h])`))}`)
      throw error
    })
    const raised = await series(`count by (alertname, group_id) (count_over_time(${alerts}[1h]))`)
    expect(raised.map(({ labels }) => labels)).toEqual([{ alertname: 'ConsumerFallsBehind', group_id: behind.topic }])
  },
  limitMs,
)

test.concurrent(
  'a forgotten pause and an open transaction raise the alert on waits, and a group that keeps up does not (needs Prometheus)',
  async () => {
    const { options, series } = await monitor('5s', rules => rules.replace('> 900', '> 60'))
    const names = ['keeps-up', 'paused', 'in-transaction', 'paused-in-transaction']
    const groups = await Promise.all(names.map(name => open(name, 2, options)))
    for (const group of groups) await group.start(1, () => () => sleep(100))
    const topicsWith = (word: string) => groups.filter(({ topic }) => topic.includes(word))
    for (const { topic, pods } of topicsWith('paused')) pods[0]!.consumer.pause([{ topic, partitions: [0] }])
    const producer = clientOf(sharedKafka).producer({ transactionalId: 'left-open', transactionTimeout: 900_000 })
    closers.push(() => producer.disconnect())
    await producer.connect()
    const transaction = await producer.transaction()
    for (const { topic } of topicsWith('transaction'))
      await transaction.send({ topic, messages: [{ partition: 0, value: '' }] })
    for (const group of groups) group.stream(() => 2)

    const alerts = 'ALERTS{alertname="ConsumerRecordsWait"}'
    await until('three alerts', async () => (await series(alerts)).length >= 3, minutes(5))
    say(JSON.stringify(await series('max by (topic) (kafka_consumer_wait_seconds)')))
    for (const { topic, pods } of topicsWith('transaction')) expect(pods[0]!.assignor.status().lag[topic]![0]).toBe(0)
    await transaction.commit()
    for (const { topic, pods } of topicsWith('paused')) pods[0]!.consumer.resume([{ topic }])
    await until('that the alerts end', async () => (await series(alerts)).length === 0, minutes(5))
    const raised = await series('count by (alertname, group_id) (count_over_time(ALERTS[1h]))')
    expect(raised.map(({ labels }) => `${labels.alertname} ${labels.group_id}`).sort()).toEqual(
      groups
        .slice(1)
        .map(({ topic }) => `ConsumerRecordsWait ${topic}`)
        .sort(),
    )
  },
  limitMs,
)
