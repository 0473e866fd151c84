/** Prints the demo's table, in colour on a terminal. Honours NO_COLOR and FORCE_COLOR. */
import type { StepResult } from './group'

const useColour = !process.env.NO_COLOR && Boolean(process.env.FORCE_COLOR || process.stdout.isTTY)
/** The ANSI code of the background colour in which the table shows each consumer's name. */
const backgrounds: Record<string, number> = { A: 44, B: 42, C: 45, D: 43 }

export function printHeader(): void {
  printRow('', 'moved', 'least possible', 'who reads partition 0, 1, …')
}

export function printStep(title: string, results: StepResult[]): void {
  console.log(title)
  for (const { group, moved, leastPossible, readers, log } of results) {
    printRow(group, String(moved), String(leastPossible), readers.map(cell).join(' '))
    for (const line of log) console.log(`    ${line}`)
  }
  console.log()
}

function printRow(group: string, moved: string, leastPossible: string, readers: string): void {
  console.log(`  ${group.padEnd(18)}${moved.padStart(7)}${leastPossible.padStart(16)}   ${readers}`)
}

const cell = (name: string): string => (useColour ? `\u001b[30;${backgrounds[name]}m ${name} \u001b[0m` : name)
