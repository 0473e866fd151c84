/** npm run versions: runs each scenario on several Kafka releases, and writes docs/versions.md. */
import { deepEqual } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import markdownTable from 'markdown-table'
import { Group } from '../../testkit/group'
import { startKafka } from '../../testkit/kafka'
import { needsZooKeeper } from '../../testkit/kafka/process'
import { root } from '../../testkit/root'
import { scenarios } from './scenarios'

const versions = ['2.4.1', '2.8.2', '3.4.1', '3.9.1', '4.0.2', '4.4.0']

/** @returns the exit status: 1 if a scenario has failed. */
export async function main(args: string[]): Promise<number> {
  const { only } = parseArgs({ args, options: { only: { type: 'string' } } }).values
  const chosen = only ? [versions.find(version => version.startsWith(`${only}.`)) ?? only] : versions
  const rows: string[][] = []
  for (const version of chosen)
    rows.push([version, needsZooKeeper(version) ? 'ZooKeeper' : 'KRaft', ...(await runOn(version))])
  const heads = ['Kafka', 'with', ...scenarios.map(({ name }) => name)]
  const table = markdownTable([heads, ...rows])
  console.log(table)
  if (!only) writeFileSync(join(root, 'docs/versions.md'), page(table))
  return rows.flat().includes('failed') ? 1 : 0
}

/** The scenarios run side by side, since they mostly wait. */
async function runOn(version: string): Promise<string[]> {
  console.log(`Kafka ${version}`)
  const kafka = await startKafka({ version }, { kind: 'process', why: 'old releases have no official image' })
  try {
    const outcomes = scenarios.map(async ({ name, run, traffic = 24 }) => {
      const topic = name.replaceAll(' ', '-')
      const group = await Group.start(kafka, { topics: { [topic]: 12 }, traffic, trafficEveryMs: 250 })
      try {
        await run(group, topic)
        await group.everyRecordOnce()
        const ours = [...group.members.values()].filter(({ config }) => config.assigners[0] !== 'kafkajs-roundrobin')
        const crashes = ours.flatMap(member => member.crashes)
        deepEqual(crashes, [])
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

const page = (table: string): string => `# Kafka versions

Written by \`npm run versions\`, with kafkajs ${require('kafkajs/package.json').version} on Node ${process.versions.node}.
Each row is one Apache Kafka broker, started from the jars on Maven Central. That needs Java 17 and Maven.
\`npm run versions -- --only 3.7.2\` tries one release, listed or not, and leaves this page as it is.

${table}

${scenarios.map(({ name, expects }) => `- **${name}**: ${expects}.`).join('\n')}

In all scenarios no record may be lost, handled by two members at once, or repeated by a new owner after its commit.
No member with this package may crash.

Managed services and other implementations of the protocol are not tested.
`
