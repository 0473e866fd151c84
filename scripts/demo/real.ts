/** The demo on a real broker, with both groups at once. At the exit, watchdog.ts removes broker and consumers. */
import { GroupDriver } from '../../test/support/driver'
import type { KafkaAddress } from '../../test/support/kafka'
import { withProgress } from '../../test/support/wait'
import { type Group, groupNames, partitions, play, steps } from './steps'
import { Table } from './table'

export async function playOnRealKafka(kafka: KafkaAddress): Promise<void> {
  const ours = await GroupDriver.start(kafka, {
    topics: { orders: partitions },
    groupId: groupNames.ours,
    handOver: true,
  })
  const groups = [await ours.beside({ groupId: groupNames.stock, assigner: 'stock' }), ours].map(groupOf)
  const table = new Table()
  table.printHeader('Each consumer is a process.')
  for (const step of steps) {
    const outcomes = Promise.all(groups.map(group => play(step, group)))
    table.printStep(step.title, await withProgress(step.title.split(':')[0]!, outcomes))
  }
  for (const group of groups) table.printTotals(await group.finish())
}

const groupOf = (driver: GroupDriver): Group => ({
  name: driver.groupId,
  add: (member, version) => driver.addWith(member, { options: { version } }),
  kill: member => driver.member(member).kill(),
  terminate: member => driver.member(member).terminate(),
  settled: () => driver.settled({ quiet: true }),
  readers: () => driver.caughtUp(250).then(() => driver.balanced()),
  history() {
    const lines = driver.members.flatMap(({ name, logs }) =>
      logs.map(({ at, message, fields }) => ({ at, member: name, message, event: fields.event })),
    )
    return { assignments: driver.assignments, lines: lines.sort((a, b) => a.at - b.at) }
  },
  async finish() {
    const { groupId, producer, ledger } = driver
    await producer.stop()
    await ledger.nothingLost()
    return { group: groupId, records: ledger.produced, duplicates: ledger.duplicates().length }
  },
})
