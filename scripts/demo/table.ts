import { styleText } from 'node:util'
import type { Owners } from '../../test/support/broker-view'
import { fewestMoves } from '../../test/support/figures'
import { useColour } from '../run'
import { type LogLine, type Outcome, partitions, type Totals } from './steps'

/** Prints the demo's table, step by step. */
export class Table {
  /** Each group's owners after the previous step. */
  private readonly previous = new Map<string, Owners>()

  printHeader(aboutConsumers: string): void {
    console.log(`\nTwo groups read the ${partitions} partitions of a topic. ${aboutConsumers}\n`)
    console.log(row('', 'moved', 'least possible', 'who reads partition 0, 1, …'))
  }

  printStep(title: string, outcomes: Outcome[]): void {
    console.log(title)
    for (const { group, owners, moved, lines } of outcomes) {
      const before = this.previous.get(group)
      this.previous.set(group, owners)
      const names = Array.from({ length: partitions }, (_, id) => cell(owners.get(`orders-${id}`)!)).join(' ')
      const least = before ? fewestMoves(before, [...new Set(owners.values())]) : ''
      console.log(row(group, before ? moved : '', least, names))
      if (before) printLog(lines)
    }
    console.log()
  }

  printTotals({ group, records, duplicates }: Totals): void {
    console.log(`${group}: all ${records} records handled, ${duplicates} of them twice.`)
  }
}

function printLog(lines: LogLine[]): void {
  const shown = lines.some(({ event }) => event === 'hand-over') ? 'hand-over' : 'rebalance'
  for (const { member, message, event } of lines) if (event === shown) console.log(`    ${member} logs "${message}"`)
}

const row = (group: string, moved: string | number, least: string | number, names: string) =>
  `  ${group.padEnd(18)}${String(moved).padStart(7)}${String(least).padStart(16)}   ${names}`

const backgrounds = ['bgBlue', 'bgGreen', 'bgMagenta', 'bgYellow', 'bgCyan', 'bgRed', 'bgWhite'] as const
const cell = (name: string) =>
  useColour ? styleText(['black', backgrounds['ABCDEFG'.indexOf(name)]!], ` ${name} `) : name
