/** Turns the result of a chaos run into a list of problems, and into the figures that docs/faults.md shows. */
import markdownTable from 'markdown-table'
import { rules } from '../checker'
import { groupBy } from '../history'
import { recordKey } from '../ledger'
import { seconds } from '../wait'
import { mainTopic } from './cluster'
import { longFreezeMs } from './faults'
import { type ChaosResult, type GroupResult, stableLimitMs } from './run'

/**
 * Returns one message for each violation that checker.ts found, and for each late or failed recovery from a round of faults.
 * @param limitMs the time in which the group must become stable and balanced after each round.
 */
export function problems({ violations, recoveries }: GroupResult, limitMs = Infinity): string[] {
  const late = recoveries.flatMap(({ stableMs, stuck }, i) => {
    if (stuck) return `stuck after round ${i + 1}: ${stuck}`
    return stableMs > limitMs ? `stable and balanced only ${seconds(stableMs)} after round ${i + 1}` : []
  })
  return [...late, ...violations.map(({ rule, detail }) => `${rules[rule]}: ${detail}`)]
}

/** Returns the run's figures as a Markdown table, with one column for each consumer group. */
export function figureTable(result: ChaosResult): string {
  const columns = result.groups.map(group => Object.assign({}, ...Object.values(figures(result, group))))
  const rows = [
    ['', ...result.groups.map(({ service }) => (service.groupId === 'ours' ? 'this package' : 'stock kafkajs'))],
    ...Object.keys(columns[0]).map(name => [name, ...columns.map(column => String(column[name]))]),
  ]
  return markdownTable(rows, { align: ['l', 'r', 'r'] })
}

type Figures = Record<string, string | number>

/** Returns the figures of one group, keyed by the title of the table in docs/faults.md that shows them. */
export function figures({ longFreezes }: ChaosResult, group: GroupResult): Record<string, Figures> {
  const { service, history, violations, recoveries } = group
  const records = history.acknowledged
    .filter(({ topic }) => topic === mainTopic)
    .map(record => {
      const calls = (service.ledger.finished.get(recordKey(record)) ?? []).toSorted((a, b) => a.start - b.start)
      return { at: record.at, calls, waitMs: Math.max(0, (calls[0]?.start ?? Infinity) - record.at) }
    })
  const waits = records.map(({ waitMs }) => waitMs)
  const freezeWaits = longFreezes.map(({ from, to }) =>
    // Leave out the records that the pod `java` handled: it runs Kafka's Java client, whose waits say nothing about this package.
    records.filter(({ at, calls }) => at >= from && at <= to && calls[0]?.member !== 'java').map(each => each.waitMs),
  )
  const lateRounds = (key: 'stableMs' | 'caughtUpMs') => recoveries.filter(each => each[key] > stableLimitMs).length
  const broken = groupBy(violations, ({ rule }) => rule)
  return {
    'Records and crashes': {
      'records acknowledged': records.length,
      'records handled more than once': records.filter(({ calls }) => calls.length > 1).length,
      'CRASH events': service.pods.flatMap(({ members }) => members).flatMap(({ crashes }) => crashes).length,
      'processes that gave up and were restarted': service.pods.reduce((sum, { restarts }) => sum + restarts, 0),
    },
    'Waits and recovery': {
      'wait of a record: median, p99, longest': [0.5, 0.99, 1].map(share => percentile(waits, share)).join(', '),
      [`longest wait in each broker freeze of ${longFreezeMs / 1000} s`]:
        freezeWaits.map(each => percentile(each, 1)).join(', ') || '–',
      [`rounds: not stable and balanced ${stableLimitMs / 1000} s later`]: lateRounds('stableMs'),
      [`rounds: not caught up ${stableLimitMs / 1000} s later`]: lateRounds('caughtUpMs'),
    },
    'Broken rules': Object.fromEntries(
      Object.entries(rules).map(([rule, name]) => [name, broken.get(rule)?.length ?? 0]),
    ),
  }
}

function percentile(ms: number[], share: number): string {
  const value = ms.toSorted((a, b) => a - b)[Math.ceil(share * ms.length) - 1]
  return value === undefined ? '–' : value === Infinity ? 'never' : seconds(value)
}
