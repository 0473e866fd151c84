import { type Excuse, type ExcuseCounts, excuses } from '../../support/excuses'
import { isOurs, type Result, type Task } from './tasks'

/** Adds up the results of many runs. `toString()` lists each kind of violation, with the seeds that reproduce it. */
export class Summary {
  runs = 0
  total = { hours: 0, events: 0, records: 0, removals: 0, joinsInFetches: 0, moves: 0 }
  /** `violations[kind][seed]` is the message of the first violation of that kind in the run with that seed. */
  violations: Record<string, Record<string, string>> = {}
  /** How many runs showed each allowed difference from stock kafkajs. */
  allowed: Record<string, number> = {}

  add({ seed }: Task, result: Result) {
    this.runs++
    for (const key of Object.keys(this.total) as (keyof Summary['total'])[]) this.total[key] += result[key] ?? 0
    for (const name of result.allowed ?? []) this.allowed[name] = (this.allowed[name] ?? 0) + 1
    for (const { kind, text } of result.violations) (this.violations[kind] ??= {})[seed] ??= text
  }

  get failed() {
    return Object.keys(this.violations).some(isOurs)
  }

  toString() {
    const { hours, events, records, removals, joinsInFetches, moves } = this.total
    const lines = [`${this.runs} runs, ${hours.toFixed(2)} virtual hours, ${events} events, ${records} records`]
    if (moves > 0) lines[0] += `, ${moves} moves`
    if (removals > 0) lines[0] += `, ${removals} dead members removed`
    if (joinsInFetches > 0) lines[0] += `, ${joinsInFetches} joins from within a fetch`
    const allowed = Object.entries(this.allowed).map(([name, runs]) => `${name} ${runs}`)
    if (allowed.length > 0) lines.push(`  allowed differences: ${allowed.sort().join(', ')}`)
    for (const [kind, texts] of Object.entries(this.violations)) {
      const seeds = Object.keys(texts)
      lines.push(`  ${kind}: ${seeds.length} seeds: ${seeds.slice(0, 12).join(' ')}`)
      lines.push(`    e.g. seed ${seeds[0]}: ${Object.values(texts)[0]}`)
    }
    return lines.join('\n')
  }
}

/** Adds up how often each excuse was used. */
export class ExcuseSummary {
  private readonly totals = new Map(Object.keys(excuses).map(name => [name as Excuse, { uses: 0, runs: 0 }]))

  add(counts: ExcuseCounts = {}) {
    for (const [name, total] of this.totals) {
      total.uses += counts[name] ?? 0
      if (counts[name]) total.runs++
    }
  }

  table({ withUnused = false }: { withUnused?: boolean | undefined }) {
    const column = (value: number | string) => String(value).padStart(8)
    const rows = [...this.totals]
      .filter(([, { uses }]) => withUnused || uses > 0)
      .map(([name, { uses, runs }]) => `${column(uses)}${column(runs)}  ${name}`)
    const heading = `${column('uses')}${column('runs')}  of the ${this.totals.size} excuses in test/support/excuses.ts`
    return rows.length > 0 ? [heading, ...rows] : []
  }
}
