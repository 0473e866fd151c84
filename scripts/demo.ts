/**
 * The demo: a stock kafkajs group and a group with this package read the same topic on a real Kafka. Both gain a
 * consumer, lose one, and go through a rolling deploy. It fails if a record is lost. At its exit, watchdog.ts removes
 * the broker and the consumers.
 */
import { styleText } from 'node:util'
import { fewestMoves, type Owners } from '../test/support/broker-view'
import { GroupDriver } from '../test/support/driver'
import { cleanEnvironment } from '../test/support/environment.cjs'
import { countMoves } from '../test/support/figures'
import { startKafka } from '../test/support/kafka'
import { runMain } from '../test/support/run-main'
import { now, withProgress } from '../test/support/wait'
import { useColour } from './run'

const partitions = 12

const steps: [title: string, change: (group: GroupDriver) => Promise<unknown>][] = [
  ['A, B and C start', group => group.add('A', 'B', 'C')],
  ['D is added', group => group.add('D')],
  ['B is killed', group => group.member('B').kill()],
  ['Deploy: E, F and G replace A, C and D, one by one; this package uses handOver()', deploy],
]

/** As Kubernetes does with `maxUnavailable: 0`: a new consumer joins, and only then an old one gets SIGTERM. */
async function deploy(group: GroupDriver): Promise<void> {
  for (const [i, old] of group.running.entries()) {
    await group.addWith('EFG'[i]!, { options: { version: '2' } })
    await group.settled({ quiet: true })
    await old.terminate()
    await group.settled({ quiet: true })
  }
}

async function main(): Promise<number> {
  const kafka = await startKafka({ announce: true })
  const ours = await GroupDriver.start(kafka, {
    topics: { orders: partitions },
    groupId: 'this package',
    handOver: true,
    options: { version: '1' },
  })
  const groups = [await ours.beside({ groupId: "kafkajs' default", assigner: 'stock' }), ours]
  console.log(`\nTwo groups read the ${partitions} partitions of a topic. Each consumer is a process.\n`)
  console.log(row('', 'moved', 'least possible', 'who reads partition 0, 1, …'))
  let before: Owners[] = []
  for (const [title, change] of steps) {
    const start = now()
    const changed = Promise.all(groups.map(group => change(group).then(() => readers(group))))
    const after = await withProgress(title.split(':')[0]!, changed)
    console.log(title)
    for (const [i, group] of groups.entries()) printStep(group, start, before[i], after[i]!)
    console.log()
    before = after
  }
  for (const { groupId, producer, ledger } of groups) {
    await producer.stop()
    await ledger.nothingLost()
    console.log(`${groupId}: all ${ledger.produced} records handled, ${ledger.duplicates().length} of them twice.`)
  }
  return 0
}

/** Waits until the group is stable and has caught up, and returns who reads which partition. */
async function readers(group: GroupDriver): Promise<Owners> {
  await group.settled({ quiet: true })
  await group.caughtUp(250)
  return group.balanced()
}

function printStep(group: GroupDriver, start: number, before: Owners | undefined, after: Owners): void {
  const names = Array.from({ length: partitions }, (_, id) => cell(after.get(`orders-${id}`)!)).join(' ')
  const least = before ? fewestMoves(before, [...new Set(after.values())]) : ''
  console.log(row(group.groupId, before ? countMoves(group.assignments, start) : '', least, names))
  if (!before) return
  const logs = group.members.flatMap(({ name, logs }) => logs.map(log => ({ name, ...log })))
  const lines = logs.filter(({ at }) => at > start).sort((a, b) => a.at - b.at)
  const event = lines.some(({ fields }) => fields.event === 'hand-over') ? 'hand-over' : 'rebalance'
  for (const { name, message, fields } of lines)
    if (fields.event === event) console.log(`    ${name} logs "${message}"`)
}

const row = (group: string, moved: string | number, least: string | number, names: string) =>
  `  ${group.padEnd(18)}${String(moved).padStart(7)}${String(least).padStart(16)}   ${names}`

const backgrounds = ['bgBlue', 'bgGreen', 'bgMagenta', 'bgYellow', 'bgCyan', 'bgRed', 'bgWhite'] as const
const cell = (name: string) =>
  useColour ? styleText(['black', backgrounds['ABCDEFG'.indexOf(name)]!], ` ${name} `) : name

cleanEnvironment()
runMain(main)
