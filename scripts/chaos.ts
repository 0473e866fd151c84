/** `npm run chaos`: makes members, network links and brokers fail at random, and checks the groups. See docs/faults.md. */
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import markdownTable from 'markdown-table'
import { clusterOptions } from '../test/support/chaos/cluster'
import { saveEvidence } from '../test/support/chaos/evidence'
import { faults } from '../test/support/chaos/faults'
import { figures, figureTable, problems } from '../test/support/chaos/figures'
import { type ChaosOptions, type ChaosResult, runChaos, stableLimitMs } from '../test/support/chaos/run'
import { javaMissing } from '../test/support/java-member'
import { startKafka } from '../test/support/kafka'
import { root } from '../test/support/root'
import { startSecuredKafka } from '../test/support/secured'

const kinds = [...Object.keys(faults), 'long-freeze']
const usage = `usage: npm run chaos -- [--minutes 20] [--seed 1] [--rate 40] [--secure] [--only ${kinds.join('|')}] [--write]`

/** @returns the exit status: 1 if the group that uses this package has broken a rule of docs/faults.md, 2 for wrong arguments. */
export async function main(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      minutes: { type: 'string', default: '20' },
      seed: { type: 'string', default: String(Date.now() % 1_000_000) },
      rate: { type: 'string' },
      only: { type: 'string' },
      secure: { type: 'boolean' },
      write: { type: 'boolean' },
    },
  })
  const minutes = Number(values.minutes)
  const seed = Number(values.seed)
  const rate = values.rate === undefined ? undefined : Number(values.rate)
  const only = values.only as ChaosOptions['only']
  if (!(minutes > 0) || !((rate ?? 1) > 0) || !Number.isInteger(seed) || (only && !kinds.includes(only))) {
    console.error(usage)
    return 2
  }
  const flags = [
    `--minutes ${minutes} --seed ${seed}`,
    rate && `--rate ${rate}`,
    values.secure && '--secure',
    only && `--only ${only}`,
  ]
  const runName = flags.filter(Boolean).join(' ')
  console.log(`npm run chaos -- ${runName}`)
  // Make Kafka give a restarted broker the leadership of its partitions back within 5 s instead of 5 minutes. Otherwise most
  // faults would hit brokers that lead no partition, and would not affect the consumers.
  const properties = { ...clusterOptions.properties, 'leader.imbalance.check.interval.seconds': '5' }
  const kafka = await (values.secure ? startSecuredKafka : startKafka)({ ...clusterOptions, properties })
  try {
    const result = await runChaos(kafka, { seed, minutes, rate, only, withStock: true, onEvent: console.log })
    const machine = `Node ${process.versions.node}, ${availableParallelism()} cores${javaMissing ? ', no Java member' : ''}`
    const setting = `${result.faults.length} faults; ${machine}`
    console.log(`\n${setting}.\n\n${figureTable(result)}`)
    console.log(`\nTimelines and broker logs: ${await saveEvidence(kafka, seed, result)}`)
    if (values.write) writeRun(`\`${runName}\``, setting, result)
    const found = problems(result.groups[0]!, stableLimitMs)
    console.log([`${found.length} violations`, ...found.slice(0, 20)].join('\n'))
    return found.length > 0 ? 1 : 0
  } finally {
    await kafka.remove()
    // A kafkajs client whose connections were broken can leave a timer behind that keeps this process alive, so force the exit.
    setTimeout(() => process.exit(), 1000).unref()
  }
}

/** Adds this run's figures as a row to each table of docs/faults.md. An earlier row with the same flags (`runName`) is replaced. */
function writeRun(runName: string, setting: string, result: ChaosResult): void {
  const file = join(root, 'docs/faults.md')
  const [text, ...oldTables] = readFileSync(file, 'utf8').split(/^(?=### )/m)
  const [ours, stock] = result.groups.map(group => figures(result, group))
  const tables = Object.keys(ours!).map((title, i) => {
    const names = Object.keys(ours![title]!)
    const heads = ['run', ...names]
    const row = [runName, ...names.map(name => `${ours![title]![name]} / ${stock![title]![name]}`)]
    if (i === 0) {
      heads.push('setting')
      row.push(setting)
    }
    const oldRows = oldTables[i]!.match(/(?<=^\| )`.*(?= \|$)/gm)!.map(line => line.trimEnd().split(/ +\| /))
    return `### ${title}\n\n${markdownTable([heads, ...oldRows.filter(([name]) => name !== runName), row])}\n`
  })
  writeFileSync(file, text + tables.join('\n'))
}
