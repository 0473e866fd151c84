/** A real Prometheus scrapes a live group. Its metrics must match the log, and every dashboard query must have data. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { stableOwners } from '../test/support/broker-view'
import { run } from '../test/support/cache'
import { freePort } from '../test/support/kafka/ports'
import { type LogRecord, startProgram } from '../test/support/program'
import { root } from '../test/support/root'
import { sharedAdmin, sharedKafka } from '../test/support/shared-kafka'
import { createTopics } from '../test/support/topics'
import { until } from '../test/support/wait'
import { spawnWatched, temporaryDirectory, type WatchedProcess } from '../test/support/watchdog'

/** The folder with `prometheus` and `promtool`: in `.cache/` if `npm run verify` put them there, else the system's. */
const bin = [join(root, '.cache/prometheus/usr/bin'), '/usr/bin'].find(folder => existsSync(`${folder}/prometheus`))
const testWithPrometheus = bin ? test : test.skip
const groupId = 'monitored'
const topic = 'monitored'

const processes: WatchedProcess[] = []
afterAll(() => Promise.all(processes.map(each => each.end('SIGKILL'))))

const settled = (size: number) => stableOwners(sharedAdmin, groupId, size, [topic])

async function addConsumer(name: string, groupSize: number) {
  const port = String(await freePort())
  const lines: LogRecord[] = []
  const BROKERS = sharedKafka.brokers.join(',')
  const env = { NAME: name, BROKERS, TOPIC: topic, GROUP: groupId, ASSIGNOR: 'sticky', METRICS_PORT: port }
  processes.push(startProgram('orders/consumer.js', env, line => lines.push(line)))
  await settled(groupSize)
  return { name, address: `127.0.0.1:${port}`, lines }
}

/** Starts Prometheus to scrape `targets` (host:port). Returns a function that gives a PromQL query's first value. */
async function startPrometheus(targets: string[]) {
  const cwd = temporaryDirectory('prometheus')
  const job = { job_name: 'consumers', scrape_interval: '1s', static_configs: [{ targets }] }
  // Prometheus expects YAML, and JSON is valid YAML.
  writeFileSync(join(cwd, 'config.yml'), JSON.stringify({ scrape_configs: [job] }))
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=config.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`]
  processes.push(spawnWatched(`${bin}/prometheus`, flags, { cwd, stdio: 'ignore' }))
  return async (query: string): Promise<string | undefined> => {
    const response = await fetch(`http://${address}/api/v1/query?${new URLSearchParams({ query })}`)
    if (!response.ok) throw new Error(await response.text())
    return JSON.parse(await response.text()).data.result[0]?.value[1]
  }
}

function metricsFromLog(lines: readonly LogRecord[]): Record<string, number> {
  const rebalances = lines.filter(({ event }) => event === 'rebalance')
  const assignments = lines.filter(({ event }) => event === 'assignment')
  const sum = (records: readonly LogRecord[], field: string) =>
    records.reduce((total, record) => total + Number(record[field] ?? 0), 0)
  // For a group's first assignment, the log says `moved: 0, kept: 0`, but the metrics count all partitions as moved.
  const firsts = rebalances.filter(({ moved, kept }) => moved === 0 && kept === 0)
  const first = sum(firsts, 'partitions')
  const losses = lines.filter(({ event }) => event === 'partitions-lost')
  return {
    kafka_consumer_assigned_partitions: Number(assignments.at(-1)?.assigned ?? 0),
    kafka_consumer_partitions_assigned_total: sum(assignments, 'gained'),
    kafka_consumer_partitions_revoked_total: sum(assignments, 'gaveUp'),
    kafka_consumer_partitions_lost_total: sum(losses, 'partitions'),
    kafka_consumer_rebalance_storms_total: lines.filter(({ event }) => event === 'rebalance-storm').length,
    kafka_assignor_plan_duration_seconds_count: rebalances.length,
    kafka_assignor_partitions_moved_total: first + sum(rebalances, 'moved'),
    kafka_assignor_partitions_kept_total: sum(rebalances, 'kept'),
    kafka_assignor_minimum_moves_total: first + sum(rebalances, 'minimumMoves'),
  }
}

testWithPrometheus('metrics match the log, and every dashboard query has data (needs Prometheus)', async () => {
  await createTopics(sharedAdmin, { [topic]: 12 })
  const consumers = [await addConsumer('A', 1), await addConsumer('B', 2)]
  await addConsumer('leaves', 3)
  await processes.pop()!.end('SIGTERM')
  await settled(2)
  expect(metricsFromLog(consumers[0]!.lines).kafka_assignor_partitions_moved_total).toBeGreaterThan(12)

  const query = await startPrometheus(consumers.map(({ address }) => address))
  for (const { name, lines } of consumers)
    await until(`that the metrics of ${name} match its log`, async () => {
      for (const [metric, value] of Object.entries(metricsFromLog(lines)))
        expect([metric, await query(`sum(${metric}{client_id="${name}"}) or vector(0)`)]).toEqual([metric, `${value}`])
      return true
    })

  const panels: { targets?: { expr: string }[] }[] = require('../examples/monitoring/grafana/dashboard.json').panels
  const targets = panels.flatMap(panel => panel.targets ?? [])
  expect(targets).not.toEqual([])
  for (const { expr } of targets) {
    const expression = expr.replaceAll(/\$__(rate_interval|range)/g, '1m').replaceAll('$group', groupId)
    await until(`a value of ${expression}`, () => query(expression))
  }
})

testWithPrometheus('the alerts fire as expected, and the configuration is valid (needs Prometheus)', async () => {
  // No assertion is needed: promtool exits with a non-zero status if a check fails, and `run` then rejects.
  await run(`${bin}/promtool`, ['test', 'rules', 'test/cases/alerts.yml'], { cwd: root })
  await run(`${bin}/promtool`, ['check', 'config', 'examples/monitoring/prometheus/prometheus.yml'], { cwd: root })
})
