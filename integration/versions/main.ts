/** npx tsx integration/versions/main.ts: runs each scenario on several brokers, and prints a table. */
import { deepEqual } from 'node:assert/strict'
import { parseArgs } from 'node:util'
import markdownTable from 'markdown-table'
import { GroupDriver } from '../../test/support/driver'
import { cleanEnvironment } from '../../test/support/environment.cjs'
import { type KafkaAddress, startKafka } from '../../test/support/kafka'
import { type RunningBroker, startKfake } from '../../test/support/kafka/other-brokers'
import { needsZooKeeper } from '../../test/support/kafka/process'
import { runMain } from '../../test/support/run-main'
import { scenarios } from './scenarios'

interface Broker {
  readonly name: string
  start(): Promise<RunningBroker>
}

const versions = ['2.4.1', '2.8.2', '3.4.1', '3.9.1', '4.0.2', '4.4.0']

const apacheKafka = (version: string): Broker => ({
  name: `Kafka ${version}, ${needsZooKeeper(version) ? 'ZooKeeper' : 'KRaft'}`,
  start: () => startKafka({ version, asProcesses: true }),
})

/** Returns the brokers that `--only` names: `kafka` for all its releases, one release, or `kfake`. */
function brokersOf(only: string): Broker[] {
  if (only === 'kafka') return versions.map(apacheKafka)
  if (only === 'kfake') return [{ name: 'kfake', start: startKfake }]
  return [apacheKafka(versions.find(version => version.startsWith(`${only}.`)) ?? only)]
}

/** @returns the exit status: 1 if a scenario has failed. */
async function main(args: string[]): Promise<number> {
  const { only } = parseArgs({ args, options: { only: { type: 'string' } } }).values
  const rows: string[][] = []
  for (const broker of (only?.split(',') ?? ['kafka', 'kfake']).flatMap(brokersOf))
    rows.push([broker.name, ...(await runOn(broker))])
  console.log(markdownTable([['Broker', ...Object.keys(scenarios)], ...rows]))
  return rows.flat().includes('failed') ? 1 : 0
}

async function runOn(broker: Broker): Promise<string[]> {
  console.log(broker.name)
  const running = await broker.start()
  try {
    return await Promise.all(Object.keys(scenarios).map(name => outcomeOf(running, name)))
  } finally {
    await running.remove()
  }
}

async function outcomeOf(kafka: KafkaAddress, name: string): Promise<string> {
  const topic = name.replaceAll(' ', '-')
  // `transactions` gets no background traffic, because it produces its own records and checks their offsets.
  const traffic = name === 'transactions' ? 0 : 24
  const group = await GroupDriver.start(kafka, { topics: { [topic]: 12 }, traffic, assigner: 'cooperative-sticky' })
  try {
    const remark = await scenarios[name as keyof typeof scenarios](group, topic)
    await group.everyRecordOnce({ plainAsStock: true })
    for (const { config, crashes } of group.members) if (config.assigner !== 'stock') deepEqual(crashes, [])
    return remark ? `passed, ${remark}` : 'passed'
  } catch (error) {
    console.error(`${name}:`, error, `\n${group.describe()}`)
    return 'failed'
  } finally {
    await group.close()
  }
}

cleanEnvironment()
runMain(main)
