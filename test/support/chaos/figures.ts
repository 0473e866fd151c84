/** Turns the result of a chaos run into a list of problems, and into a table of figures. */
import markdownTable from 'markdown-table'
import { rules } from '../checker'
import { percentile, waitsOf } from '../figures'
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
  const columns = result.groups.map(group => figures(result, group))
  const heads = ['', 'this package', "kafkajs' default"].slice(0, columns.length + 1)
  const rows = Object.keys(columns[0]!).map(name => [name, ...columns.map(column => String(column[name]))])
  return markdownTable([heads, ...rows], { align: ['l', 'r', 'r'] })
}

function figures({ longFreezes }: ChaosResult, group: GroupResult): Record<string, string | number> {
  const { service, violations, recoveries } = group
  const { ledger, members } = service.group
  const recordsOf = (from?: number, to?: number) => waitsOf(ledger, from, to).filter(({ topic }) => topic === mainTopic)
  const wait = (share: number, from?: number, to?: number) => {
    const ms = percentile(
      recordsOf(from, to).map(({ waitMs }) => waitMs),
      share,
    )
    return Number.isNaN(ms) ? '–' : ms === Infinity ? 'never' : seconds(ms)
  }
  const lateRounds = (key: 'stableMs' | 'caughtUpMs') => recoveries.filter(each => each[key] > stableLimitMs).length
  const broken = Object.entries(rules).map(([rule, name]) => [
    name,
    violations.filter(each => each.rule === rule).length,
  ])
  return {
    'records acknowledged': recordsOf().length,
    'records handled more than once': recordsOf().filter(({ isRepeated }) => isRepeated).length,
    'CRASH events': members.flatMap(({ crashes }) => crashes).length,
    'processes that gave up and were restarted': service.restarts,
    'wait of a record: median, p99, longest': [0.5, 0.99, 1].map(share => wait(share)).join(', '),
    [`longest wait in each broker freeze of ${longFreezeMs / 1000} s`]:
      longFreezes.map(({ from, to }) => wait(1, from, to)).join(', ') || '–',
    [`rounds: not stable and balanced ${stableLimitMs / 1000} s later`]: lateRounds('stableMs'),
    [`rounds: not caught up ${stableLimitMs / 1000} s later`]: lateRounds('caughtUpMs'),
    ...Object.fromEntries(broken),
  }
}
