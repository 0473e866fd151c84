/** npx tsx integration/versions/main.ts: runs each scenario on several brokers, and prints a table. */
import { deepEqual } from 'node:assert/strict'
import { parseArgs } from 'node:util'
import markdownTable from 'markdown-table'
import { GroupDriver } from '../../test/support/driver'
import { type KafkaAddress, startKafka } from '../../test/support/kafka'
import { type RunningBroker, startKfake, startTansu, tansuVersion } from '../../test/support/kafka/other-brokers'
import { needsZooKeeper } from '../../test/support/kafka/process'
import { runMain } from '../../test/support/run-main'
import { scenarios } from './scenarios'

interface Broker {
  readonly name: string
  /** Whether a scenario is first run with stock kafkajs, and left out if that fails. On Apache Kafka all must pass. */
  readonly triesStock?: boolean
  /** The scenarios that fail for a cause that docs/operations.md names. They still must not lose a record. */
  readonly knownFailures?: readonly string[]
  start(): Promise<RunningBroker>
}

const versions = ['2.4.1', '2.8.2', '3.4.1', '3.9.1', '4.0.2', '4.4.0']

const apacheKafka = (version: string): Broker => ({
  name: `Kafka ${version}, ${needsZooKeeper(version) ? 'ZooKeeper' : 'KRaft'}`,
  start: () => startKafka({ version, asProcesses: true }),
})

const otherBrokers: Record<string, Broker> = {
  kfake: { name: 'kfake', triesStock: true, start: startKfake },
  tansu: { name: `Tansu ${tansuVersion}`, triesStock: true, knownFailures: ['join', 'leave'], start: startTansu },
}

/** Returns the brokers that `--only` names: `kafka` for all its releases, one release, `kfake` or `tansu`. */
function brokersOf(only: string): Broker[] {
  if (only === 'kafka') return versions.map(apacheKafka)
  return [otherBrokers[only] ?? apacheKafka(versions.find(version => version.startsWith(`${only}.`)) ?? only)]
}

/** @returns the exit status: 1 if a scenario has failed, other than a known failure. */
async function main(args: string[]): Promise<number> {
  const { only } = parseArgs({ args, options: { only: { type: 'string' } } }).values
  const rows: string[][] = []
  for (const broker of (only?.split(',') ?? ['kafka', ...Object.keys(otherBrokers)]).flatMap(brokersOf))
    rows.push([broker.name, ...(await runOn(broker))])
  console.log(markdownTable([['Broker', ...Object.keys(scenarios)], ...rows]))
  return rows.flat().includes('failed') ? 1 : 0
}

async function runOn(broker: Broker): Promise<string[]> {
  console.log(broker.name)
  const running = await broker.start()
  try {
    const outcomes = Object.keys(scenarios).map(async name => {
      if (broker.triesStock && (await outcomeOf(running, name, 'stock')) === 'failed') return 'stock fails'
      return outcomeOf(running, name, 'cooperative-sticky', broker.knownFailures?.includes(name))
    })
    return await Promise.all(outcomes)
  } finally {
    await running.remove()
  }
}

async function outcomeOf(
  kafka: KafkaAddress,
  name: string,
  assigner: 'stock' | 'cooperative-sticky',
  mayFail = false,
): Promise<string> {
  const topic = `${name.replaceAll(' ', '-')}-${assigner}`
  // `transactions` gets no background traffic, because it produces its own records and checks their offsets.
  const traffic = name === 'transactions' ? 0 : 24
  const group = await GroupDriver.start(kafka, { topics: { [topic]: 12 }, traffic, assigner })
  try {
    const remark = await scenarios[name as keyof typeof scenarios](group, topic)
    await group.everyRecordOnce()
    for (const { config, crashes } of group.members) if (config.assigner !== 'stock') deepEqual(crashes, [])
    return remark ? `passed, ${remark}` : 'passed'
  } catch (error) {
    console.error(`${name}, with ${assigner}:`, error, `\n${group.describe()}`)
    const losesNothing = () => group.producer.stop().then(() => group.ledger.nothingLost())
    return mayFail
      ? await losesNothing().then(
          () => 'failed, nothing lost',
          () => 'failed',
        )
      : 'failed'
  } finally {
    await group.close()
  }
}

runMain(main)
