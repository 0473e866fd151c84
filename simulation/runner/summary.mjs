/** Sums up many runs: each kind of violation, with the seeds that reproduce it. */
export class Summary {
  runs = 0
  total = { hours: 0, events: 0, records: 0 }
  /** The text of the first violation, by kind and then by seed. */
  violations = {}
  /** By row of docs/differences.md: the number of runs that showed this documented difference. */
  documented = {}

  add({ seed }, result) {
    this.runs++
    for (const key in this.total) this.total[key] += result[key]
    for (const row of result.rows ?? []) this.documented[row] = (this.documented[row] ?? 0) + 1
    for (const { kind, text } of result.violations) (this.violations[kind] ??= {})[seed] ??= text
  }

  /** Whether any run failed. Violations by members that run stock kafkajs (without this package) are only printed. */
  get failed() {
    return Object.keys(this.violations).some(kind => !kind.startsWith('stock kafkajs'))
  }

  toString() {
    const { hours, events, records } = this.total
    const lines = [`${this.runs} runs, ${hours.toFixed(2)} virtual hours, ${events} events, ${records} records`]
    const documented = Object.entries(this.documented).map(([row, runs]) => `${row} ${runs}`)
    if (documented.length > 0) lines.push(`  documented differences: ${documented.sort().join(', ')}`)
    for (const [kind, texts] of Object.entries(this.violations)) {
      const seeds = Object.keys(texts)
      lines.push(`  ${kind}: ${seeds.length} seeds: ${seeds.slice(0, 12).join(' ')}`)
      lines.push(`    e.g. seed ${seeds[0]}: ${texts[seeds[0]]}`)
    }
    return lines.join('\n')
  }
}
