/** Kills the only broker. A real Prometheus must raise the example's alert, and the exit recipe must end its process. */
import { afterAll, expect, test } from '@jest/globals'
import { adminOf } from '../../test/support/broker-view'
import { type RunningKafka, startKafka } from '../../test/support/kafka'
import { freePort } from '../../test/support/kafka/ports'
import { type Program, startProgram } from '../../test/support/program'
import { spawnPrometheus } from '../../test/support/prometheus'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'
import type { WatchedProcess } from '../../test/support/watchdog'

let kafka: RunningKafka
const processes: WatchedProcess[] = []
afterAll(async () => {
  await Promise.all(processes.map(each => each.end('SIGKILL')))
  await kafka?.remove()
})

/** Starts a broker with the topics `orders` and `idle`, once for both tests. */
async function broker(): Promise<RunningKafka> {
  if (kafka) return kafka
  kafka = await startKafka()
  const admin = adminOf(kafka)
  await admin.connect()
  await createTopics(admin, { orders: 2, idle: 1 }).finally(() => admin.disconnect())
  return kafka
}

function start(file: string, env: Record<string, string>): Program {
  const program = startProgram(file, { BROKERS: kafka.brokers.join(','), ...env })
  processes.push(program)
  return program
}

test('an outage raises the alert, also on an idle topic, and it clears (needs Prometheus)', async () => {
  const [node] = (await broker()).nodes
  const ports = [await freePort(), await freePort()]
  const groups = ['idle', 'orders']
  start('orders/producer.js', { TOPIC: 'orders' })
  for (const [i, name] of groups.entries())
    start('orders/consumer.js', { NAME: name, GROUP: name, TOPIC: name, METRICS_PORT: String(ports[i]) })
  const { prometheus, series } = await spawnPrometheus(ports)
  processes.push(prometheus)
  const shows = (what: string, query: string, expected: string[]) =>
    until(what, async () => {
      expect((await series(query)).map(({ labels }) => labels.group_id).sort()).toEqual(expected)
      return true
    })
  const alerts = 'ALERTS{alertname="ConsumerStalled",alertstate="firing"}'

  await shows('that both groups consume', 'kafka_consumer_assigned_partitions > 0', groups)
  await shows('that neither is stalled', 'kafka_consumer_longest_stall_seconds == 0', groups)
  await node!.kill()
  await shows('an alert for each group', alerts, groups)
  await node!.start()
  await shows('that the stalls end', 'kafka_consumer_longest_stall_seconds == 0', groups)
  await shows('that the alerts clear', alerts, [])
  await Promise.all(processes.splice(0).map(each => each.end('SIGKILL')))
})

test('exit-on-stall.js ends by itself when it is done, and with status 1 in an outage', async () => {
  const [node] = (await broker()).nodes
  const joined = async (maxStallMs: number) => {
    const program = start('exit-on-stall.js', { MAX_STALL_MS: String(maxStallMs) })
    await until('that it joins its group', () => program.output.some(line => line.includes('has joined the group')))
    return program
  }
  const finished = await joined(300_000)
  finished.child.kill('SIGTERM')
  expect(await finished.exited).toBe(0)

  const stalled = await joined(40_000)
  await node!.kill()
  expect(await stalled.exited).toBe(1)
  await until('the reason', () => stalled.output.some(line => /^The consumer has been stalled for \d+ ms/.test(line)))
})
