/** npx tsx integration/versions/main.ts: runs each scenario on several Kafka releases, and prints a table. */
import { deepEqual } from 'node:assert/strict'
import { parseArgs } from 'node:util'
import markdownTable from 'markdown-table'
import { GroupDriver } from '../../test/support/driver'
import { startKafka } from '../../test/support/kafka'
import { needsZooKeeper } from '../../test/support/kafka/process'
import { runMain } from '../../test/support/run-main'
import { scenarios } from './scenarios'

const versions = ['2.4.1', '2.8.2', '3.4.1', '3.9.1', '4.0.2', '4.4.0']

/** @returns the exit status: 1 if a scenario has failed. */
async function main(args: string[]): Promise<number> {
  const { only } = parseArgs({ args, options: { only: { type: 'string' } } }).values
  const chosen = only ? [versions.find(version => version.startsWith(`${only}.`)) ?? only] : versions
  const rows: string[][] = []
  for (const version of chosen)
    rows.push([version, needsZooKeeper(version) ? 'ZooKeeper' : 'KRaft', ...(await runOn(version))])
  const heads = ['Kafka', 'with', ...Object.keys(scenarios)]
  console.log(markdownTable([heads, ...rows]))
  return rows.flat().includes('failed') ? 1 : 0
}

async function runOn(version: string): Promise<string[]> {
  console.log(`Kafka ${version}`)
  const kafka = await startKafka({ version, asProcesses: true })
  try {
    const outcomes = Object.entries(scenarios).map(async ([name, scenario]) => {
      const topic = name.replaceAll(' ', '-')
      // `transactions` gets no background traffic, because it produces its own records and checks their offsets.
      const traffic = name === 'transactions' ? 0 : 24
      const group = await GroupDriver.start(kafka, { topics: { [topic]: 12 }, traffic })
      try {
        await scenario(group, topic)
        await group.everyRecordOnce()
        for (const { config, crashes } of group.members) if (config.assigner !== 'stock') deepEqual(crashes, [])
        return 'passed'
      } catch (error) {
        console.error(`Kafka ${version}, ${name}:`, error, `\n${group.describe()}`)
        return 'failed'
      } finally {
        await group.close()
      }
    })
    return await Promise.all(outcomes)
  } finally {
    await kafka.remove()
  }
}

runMain(main)
