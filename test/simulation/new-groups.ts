// Prints the table in docs/maintainers/offsets.md of new groups that skip records. It takes too long for the suite,
// which has a few of these groups in differential/scripts/first-commits.ts.
import markdownTable from 'markdown-table'
import { root } from '../support/root'
import { sum } from './differential/helpers'
import { skippedByNewGroup } from './differential/new-group'
import { Testbed } from './differential/testbed'
import type { Assigner } from './driver/service'
import { modulesOf } from './runner/execute'

const assigners = {
  kafkajs: 'stock',
  '`cooperativeStickyAssignor()`': 'cooperative',
  '`stickyAssignor({ keepKafkaJSLoop: false })`': 'sticky',
} as const
/** Pods that start within the initial delay of each other share the first round, so each delay has its own gaps. */
const brokers = [
  { initialDelay: 3000, gapsMs: [0, 3500, 4000] },
  { initialDelay: 0, gapsMs: [100, 1000, 2000, 4000] },
]
const loads = { none: [0], '0.2 s or 1 s': [200, 1000], '3 s': [3000] }

async function measure(assigner: Assigner, { initialDelay, gapsMs }: (typeof brokers)[number], loadsMs: number[]) {
  const skipped: number[] = []
  for (const loadMs of loadsMs)
    for (const apartMs of gapsMs)
      for (const pods of [2, 8]) {
        const setup = { brokers: 3, partitions: 12, records: 10, initialDelay }
        const sim = new Testbed(setup, { seed: 1, assigner, modules: modulesOf(root) })
        skipped.push(await sim.run(skippedByNewGroup(sim, { pods, apartMs, loadMs })))
      }
  const groups = `${skipped.filter(count => count > 0).length} of ${skipped.length}`
  return sum(skipped) > 0 ? `${groups}, up to ${Math.max(...skipped)} records` : groups
}

async function main() {
  const rows = [['Initial delay', 'Load', ...Object.keys(assigners)]]
  for (const broker of brokers)
    for (const [load, loadsMs] of Object.entries(loads)) {
      const row = [`${broker.initialDelay / 1000} s`, load]
      for (const assigner of Object.values(assigners)) row.push(await measure(assigner, broker, loadsMs))
      rows.push(row)
    }
  console.log(markdownTable(rows, { alignDelimiters: false }))
}

void main()
