/** Turns the result of a chaos run into a list of problems, a table of figures, and files to investigate a failure. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import markdownTable from 'markdown-table'
import { rules, type Violation } from '../checker'
import { percentile, waitsOf } from '../figures'
import { type History, recordKey } from '../history'
import type { RunningKafka } from '../kafka'
import { root } from '../root'
import { seconds } from '../wait'
import { longFreezeMs, mainTopic } from './faults'
import { type Service, sessionTimeout } from './service'

/** How soon after a minute of faults a group must be stable and balanced: the session timeout + 10 s to rebalance. */
export const stableLimitMs = sessionTimeout + 10_000

export interface Timeline {
  start: number
  faults: { at: number; text: string }[]
  longFreezes: { from: number; to: number }[]
}

export interface GroupResult {
  service: Service
  history: History
  violations: Violation[]
}

/**
 * Returns one message for each violation that checker.ts found, each late or failed recovery, and each warning of Node.
 * @param limitMs the time in which the group must become stable and balanced after each round.
 */
export function problems({ violations, service }: GroupResult, limitMs = Infinity): string[] {
  const late = service.recoveries.flatMap(({ stableMs, stuck }, i) => {
    if (stuck) return `stuck after round ${i + 1}: ${stuck}`
    return stableMs > limitMs ? `stable and balanced only ${seconds(stableMs)} after round ${i + 1}` : []
  })
  const warnings = service.group.members.flatMap(({ name, warnings }) => warnings.map(({ text }) => `${name}: ${text}`))
  return [...late, ...warnings, ...violations.map(({ rule, detail }) => `${rules[rule]}: ${detail}`)]
}

/** Returns the run's figures as a Markdown table, with one column for each group, and why processes were restarted. */
export function figureTable(timeline: Timeline, groups: GroupResult[]): string {
  const columns = groups.map(group => figures(timeline, group))
  const heads = ['', 'this package', "kafkajs' default"].slice(0, columns.length + 1)
  const rows = Object.keys(columns[0]!).map(name => [name, ...columns.map(column => String(column[name]))])
  const restarts = groups.flatMap(({ service }, i) => service.restarts.map(why => `- ${heads[i + 1]}: the pod ${why}`))
  return [markdownTable([heads, ...rows], { align: ['l', 'r', 'r'] }), '', ...restarts].join('\n').trim()
}

function figures({ longFreezes }: Timeline, { service, violations }: GroupResult): Record<string, string | number> {
  const { ledger, members } = service.group
  const recordsOf = (from?: number, to?: number) => waitsOf(ledger, from, to).filter(({ topic }) => topic === mainTopic)
  const wait = (share: number, from?: number, to?: number) => {
    const waits = recordsOf(from, to).map(({ waitMs }) => waitMs)
    const ms = percentile(waits, share)
    return Number.isNaN(ms) ? '–' : ms === Infinity ? 'never' : seconds(ms)
  }
  const lateRounds = (key: 'stableMs' | 'caughtUpMs') =>
    service.recoveries.filter(each => each[key] > stableLimitMs).length
  const broken = Object.entries(rules).map(([rule, name]) => [
    name,
    violations.filter(each => each.rule === rule).length,
  ])
  return {
    'records acknowledged': recordsOf().length,
    'records handled more than once': recordsOf().filter(({ isRepeated }) => isRepeated).length,
    'CRASH events': members.flatMap(({ crashes }) => crashes).length,
    'processes that gave up and were restarted': service.restarts.length,
    'wait of a record: median, p99, longest': [0.5, 0.99, 1].map(share => wait(share)).join(', '),
    [`longest wait in each broker freeze of ${longFreezeMs / 1000} s`]:
      longFreezes.map(({ from, to }) => wait(1, from, to)).join(', ') || '–',
    [`rounds: not stable and balanced ${stableLimitMs / 1000} s later`]: lateRounds('stableMs'),
    [`rounds: not caught up ${stableLimitMs / 1000} s later`]: lateRounds('caughtUpMs'),
    ...Object.fromEntries(broken),
  }
}

/** Writes one file per consumer group, with its events in time order, and one per broker log. Returns the folder. */
export async function saveEvidence(kafka: RunningKafka, seed: number, timeline: Timeline, groups: GroupResult[]) {
  const directory = join(root, 'build/chaos', String(seed))
  mkdirSync(directory, { recursive: true })
  for (const node of kafka.nodes) writeFileSync(join(directory, `broker-${node.id}.log`), await node.log())
  for (const group of groups) {
    const lines = [...events(timeline, group)]
      .sort(([a], [b]) => a - b)
      .map(([at, text]) => `${((at - timeline.start) / 1000).toFixed(3)} ${text}\n`)
    writeFileSync(join(directory, `${group.service.group.groupId}.log`), lines.join(''))
  }
  return directory
}

function* events({ faults }: Timeline, { service, history, violations }: GroupResult): Iterable<[number, string]> {
  for (const { at, text } of faults) yield [at, `FAULT ${text}`]
  for (const { at, rule, detail } of violations) yield [at, `VIOLATION ${rule}: ${detail}`]
  for (const record of history.acknowledged) yield [record.at, `acknowledged ${recordKey(record)}`]
  for (const call of history.handlings) {
    const took = call.end === undefined ? 'unfinished' : `${Math.round(call.end - call.start)} ms`
    yield [call.start, `handled ${recordKey(call)} by ${call.member}, ${took}`]
  }
  for (const { at, ...entry } of history.log) yield [at, JSON.stringify(entry)]
  for (const { name, logs, crashes, failures, warnings } of service.group.members) {
    for (const { at, text } of warnings) yield [at, `NODE WARNING ${name}: ${text}`]
    for (const { at, level, message, fields } of logs)
      yield [at, `${level} ${name}: ${message} ${JSON.stringify(fields)}`]
    for (const { at, error } of failures) yield [at, `START FAILED ${name}: ${error}`]
    for (const { at, error, restart } of crashes) yield [at, `CRASH ${name}: ${JSON.stringify({ restart, error })}`]
  }
}
