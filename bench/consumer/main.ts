/**
 * Measures one consumer in a stable group, beside stock kafkajs and two other clients.
 *
 *     npm run bench:consumer -- [--only ROW,ROW] [--no-others] [--runs 1] [--write]
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { confluent, platformatic } from '../../integration/long/leaving/clients'
import { root } from '../../testkit/root'
import { say } from '../../testkit/wait'
import { type Broker, withBroker } from '../live/broker'
import { type Cell, comparison, comparisonHeads, figure, origin, table } from '../live/page'
import { type Contender, type Figures, measure } from './measure'
import { type Metric, type Row, rows, units } from './rows'

export async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: {
      only: { type: 'string' },
      'no-others': { type: 'boolean' },
      runs: { type: 'string', default: '1' },
      write: { type: 'boolean' },
    },
  })
  if (values.write && values.only) throw new Error('--write needs all rows')
  const chosen = values.only?.split(',').map(rowNamed) ?? rows
  const runs = Number(values.runs)
  const others = values['no-others'] ? [] : await installOthers()
  const lines: Cell[][] = []
  await withBroker(async broker => {
    // Without this the first contender would be measured against a broker whose JVM has not warmed up.
    await measure(broker, chosen[0]!, { id: 'stock' })
    for (const row of chosen) lines.push(...(await compare(broker, row, runs, others)))
  })
  const results = table(['', ...comparisonHeads, ...others.map(({ id }) => id)], lines)
  console.log(results)
  if (values.write) writeFileSync(join(root, 'docs/bench-consumer.md'), page(argv, results, runs, others))
  return 0
}

function rowNamed(name: string): Row {
  const row = rows.find(each => each.name === name)
  if (!row) throw new Error(`no row ${name}; there are ${rows.map(each => each.name)}`)
  return row
}

async function installOthers(): Promise<Contender[]> {
  const others: Contender[] = []
  for (const id of ['platformatic', 'confluent'] as const) {
    try {
      const [execPath, , packagePath] = await { platformatic, confluent }[id]()
      others.push({ id, execPath, packagePath })
    } catch (error) {
      say(`${id} does not install and is left out: ${String(error).split('\n')[0]}`)
    }
  }
  return others
}

/** Measures a row with every contender. Returns a line of the table for each of its goals. */
async function compare(broker: Broker, row: Row, runs: number, others: Contender[]): Promise<Cell[][]> {
  const measured: Record<Contender['id'], Figures[]> = { stock: [], ours: [], platformatic: [], confluent: [] }
  const pairs = Array.from({ length: runs }, (): Contender[] => [{ id: 'stock' }, { id: 'ours' }])
  const able = others.filter(({ id }) => id !== 'platformatic' || !(row.service.eachBatch || row.service.workers))
  for (const contender of [...pairs.flat(), ...able]) {
    say(`${row.name}: ${contender.id}`)
    measured[contender.id].push(await measure(broker, row, contender))
  }
  return (Object.keys(row.goals) as Metric[]).map(metric => {
    const of = (id: Contender['id']) => median(measured[id].map(figures => figures[metric]!))
    return [
      `\`${row.name}\`: ${units[metric]}`,
      ...comparison(of('stock'), of('ours'), row.goals[metric]!),
      ...others.map(other => (able.includes(other) ? figure(of(other.id)) : '–')),
    ]
  })
}

const median = (values: number[]) => values.sort((a, b) => a - b)[Math.floor(values.length / 2)]!

const describe = ({ name, about, load }: Row) =>
  typeof load === 'string'
    ? `- \`${name}\`: ${about}.`
    : `- \`${name}\`: ${about}. Backlog: ${figure(load.records)} records of ${figure(load.recordBytes)} bytes; partitions: ${figure(load.partitions)}.`

const aboutOthers = `
The other clients, @platformatic/kafka and @confluentinc/kafka-javascript, run once, on Node 22, and commit by their own defaults.
The first has neither batch handlers nor workers. The second gets batches of unlimited size and a \`fetch.queue.backoff.ms\` of 10.
`

const page = (argv: string[], results: string, runs: number, others: Contender[]) => `# One consumer, measured

${origin('bench:consumer', argv)}

${results}

Each figure is ${runs === 1 ? 'from one run' : `the median of ${runs} runs`} of a new process with one consumer, with default options unless the row names others.
A backlog is timed from \`run()\` to its last record. A wait lasts from the producer's \`send()\` to the start of the handler.
CPU and resident memory are those of the whole process.

${rows.map(describe).join('\n')}
${others.length > 0 ? aboutOthers : ''}`
