/** Checks that docs/report.md, metrics.md and operations.md name exactly the existing fields, metrics and log lines. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import * as client from 'prom-client'
import { ReportedGroup } from '../src/group/testing/reported-group'
import { prometheusMetrics } from '../src/report/prometheus'

const page = (name: string) => readFileSync(join(__dirname, '../docs', name), 'utf8')

/** Finds the Markdown table under `heading` in `text`, and returns the names in backticks in column `index` (from 0). */
function column(text: string, heading: string, index: number): string[] {
  const section = text.split(`## ${heading}`)[1]!.split('\n## ')[0]!
  const rows = section.split('\n').filter(line => line.startsWith('| `'))
  return rows.flatMap(row => [...row.split(' | ')[index]!.matchAll(/`([^`]+)`/g)].map(([, name]) => name!))
}

/** Returns a fake group that has produced the reports and log lines of three rebalances: `a` starts, `b` joins, `b` leaves. */
function observe(): ReportedGroup {
  const group = new ReportedGroup('sticky')
  group.round(['a'], { orders: 4 })
  group.round(['a', 'b'], { orders: 4 }, { stableAt: 1 })
  group.round(['a'], { orders: 4 }, { stableAt: 1 })
  return group
}

const headings = ['On every member', 'On the leader: `finished`', 'On the leader: `plan`']

test('every field of the report is in the tables, and every name of the tables is a field', () => {
  const { phasesMs, ...report } = observe().reports.at(-1)!
  const expected = [
    [...Object.keys(report), ...Object.keys(phasesMs).map(phase => `phasesMs.${phase}`)],
    Object.keys(report.finished!),
    Object.keys(report.plan!),
  ]
  const text = page('report.md')
  expect(headings.map(heading => column(text, heading, 0).sort())).toEqual(expected.map(names => names.sort()))
})

test('every field of the log lines is in the tables', () => {
  const text = page('report.md')
  const named = headings.flatMap(heading => [0, 2].flatMap(i => column(text, heading, i)))
  for (const { fields } of observe().lines)
    for (const field of Object.keys(fields)) if (field !== 'event') expect(named).toContain(field)
})

test('every event that is logged is in the table of docs/operations.md, and nothing else is', () => {
  const src = join(__dirname, '../src')
  const files = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter(file => /(?<!\.test)\.ts$/.test(file))
  const code = files.map(file => readFileSync(join(src, file), 'utf8')).join('\n')
  const events = code.matchAll(
    /(?:\bevent: |reporter\.(?:warn|warnOnce|error)\(\s*|this\.(?:warn|error)\(\s*)'([a-z-]+)'/g,
  )
  const logged = new Set([...events].map(([, name]) => name))
  const [, ...named] = column(page('operations.md'), 'Log lines', 0)
  expect(named.sort()).toEqual([...logged].sort())
})

test('alert rules and dashboard query only existing metrics', async () => {
  const registry = new client.Registry()
  prometheusMetrics({ client, registry })
  const known = (await registry.getMetricsAsJSON()).map(({ name }) => name)
  for (const file of ['prometheus/alerts.yml', 'grafana/dashboard.json'])
    for (const [name] of page(`../examples/monitoring/${file}`).matchAll(/kafka_\w+/g))
      expect(known).toContain(name!.replace(/_(bucket|count|sum)$/, ''))
})

test('every metric is in the tables of docs/metrics.md, with its labels, and nothing else is', async () => {
  const registry = new client.Registry()
  prometheusMetrics({ client, registry })
  const metrics = await registry.getMetricsAsJSON()
  const text = page('metrics.md')
  const named = ['Of every member', 'Of the leader'].flatMap(heading => column(text, heading, 0))
  expect(named.sort()).toEqual(metrics.map(({ name }) => name).sort())
  for (const { name } of metrics) {
    const { labelNames } = registry.getSingleMetric(name) as unknown as { labelNames: string[] }
    const row = text.split('\n').find(line => line.startsWith(`| \`${name}\``))!
    for (const label of labelNames.slice(2)) expect(row.split(' | ')[2]).toContain(`\`${label}\``)
  }
})

test('all counters exist after the first rebalance, even leader counters on a follower', async () => {
  const registry = new client.Registry()
  const group = new ReportedGroup('sticky', { metrics: prometheusMetrics({ client, registry }) })
  group.round(['a', 'b'], { orders: 4 }, { leaderId: 'b' })
  const counters = (await registry.getMetricsAsJSON()).filter(({ type }) => String(type) === 'counter')
  expect(counters.filter(({ values }) => values.length === 0).map(({ name }) => name)).toEqual([])
})
