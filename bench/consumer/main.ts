/**
 * Measures throughput, CPU, latency and memory of a single consumer: with this package, stock kafkajs and two other clients.
 *
 *     npm run bench:consumer -- [--only ROW,ROW] [--no-others] [--runs 1] [--write]
 */
import { parseArgs } from 'node:util'
import { confluent, platformatic } from '../../integration/long/leaving/clients'
import { say } from '../../test/support/wait'
import { type Broker, withBroker } from '../live/broker'
import { type Cell, comparison, comparisonHeads, figure, origin, select, table, writeResults } from '../live/page'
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
  const chosen = select(rows, values.only?.split(','))
  const runs = Number(values.runs)
  const others = values['no-others'] ? [] : await installOthers()
  const lines: Cell[][] = []
  await withBroker(async broker => {
    // A discarded run warms up the broker's JVM, because a cold broker would slow down the first client.
    await measure(broker, chosen[0]![1], { id: 'stock' })
    for (const [name, row] of chosen) lines.push(...(await compare(broker, name, row, runs, others)))
  })
  const results = table(['', ...comparisonHeads, ...others.map(({ id }) => id)], lines)
  console.log(results)
  if (values.write) writeResults('bench-consumer.md', `${origin('bench:consumer', argv)}\n\n${results}`)
  return 0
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

/** Measures one scenario of rows.ts with every Kafka client. Returns one table row for each metric in the scenario's `goals`. */
async function compare(broker: Broker, name: string, row: Row, runs: number, others: Contender[]): Promise<Cell[][]> {
  const measured: Record<Contender['id'], Figures[]> = { stock: [], ours: [], platformatic: [], confluent: [] }
  const pairs = Array.from({ length: runs }, (): Contender[] => [{ id: 'stock' }, { id: 'ours' }])
  const able = others.filter(({ id }) => id !== 'platformatic' || !(row.service.eachBatch || row.service.workers))
  for (const contender of [...pairs.flat(), ...able]) {
    say(`${name}: ${contender.id}`)
    measured[contender.id].push(await measure(broker, row, contender))
  }
  return (Object.keys(row.goals) as Metric[]).map(metric => {
    const of = (id: Contender['id']) => median(measured[id].map(figures => figures[metric]!))
    return [
      `\`${name}\`: ${units[metric]}`,
      ...comparison(of('stock'), of('ours'), row.goals[metric]!),
      ...others.map(other => (able.includes(other) ? figure(of(other.id)) : '–')),
    ]
  })
}

const median = (values: number[]) => values.sort((a, b) => a - b)[Math.floor(values.length / 2)]!
