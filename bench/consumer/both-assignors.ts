/** `npm run bench:consumer -- --hard-loads` and `--start-up`: both assignors beside stock kafkajs, on Node 24. */
import { run } from '../../test/support/cache'
import { compile } from '../../test/support/compile'
import { percentile } from '../../test/support/figures'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { type Broker, ensureBacklog, startBroker } from '../live/broker'
import { inTurns } from '../live/compare'
import type { Target } from '../live/measured'
import { type Cell, figure, origin, select, table } from '../live/page'
import { measure, warmBroker } from './measure'
import { type Figures, hardRows, units } from './rows'

type Side = Target['contender']
const sides: Side[] = ['stock', 'ours', 'plain']

function lineOf(title: string, results: Record<Side, Figures[]>, metric: keyof Figures): Cell[] {
  const [stock, ...others] = sides.map(side =>
    percentile(
      results[side].map(each => each[metric]!),
      0.5,
    ),
  )
  return [title, figure(stock!), ...others.flatMap(value => [figure(value), figure(value / stock!)])]
}

function pageOf(argv: string[], runs: number, lines: Cell[][]): string {
  const heads = [
    `median of ${runs}`,
    'kafkajs',
    '`cooperativeStickyAssignor()`',
    'ratio',
    '`stickyAssignor()`',
    'ratio',
  ]
  return `${origin('bench:consumer', argv, nodeReleases[24])}\n\n${table(heads, lines)}`
}

export async function underHardLoads(argv: string[], only: string | undefined, runs: number): Promise<string> {
  const node = await installNodeRelease(nodeReleases[24])
  const lines: Cell[][] = []
  let broker: Broker | undefined
  for (const [name, row] of select(hardRows, only?.split(','))) {
    if (!broker || broker.cluster !== row.cluster) {
      await broker?.remove()
      broker = await warmBroker(row)
    }
    const results = await inTurns(name, sides, runs, side => measure(broker!, row, side, node))
    for (const metric of row.shows) lines.push(lineOf(`\`${name}\`: ${units[metric]}`, results, metric))
  }
  return pageOf(argv, runs, lines)
}

export async function atStartUp(argv: string[], runs: number): Promise<string> {
  const node = await installNodeRelease(nodeReleases[24])
  const broker = await startBroker()
  const topic = 'start-up'
  await ensureBacklog(broker, { topic, partitions: 12, records: 12, recordsPerBatch: 1, recordBytes: 100 })
  const start = async (side: Side): Promise<Figures> =>
    JSON.parse((await run(node, [compile('bench/consumer/start-up.ts'), side, broker.address, topic])).stdout)
  // Discarded runs warm up the broker's JVM and the file cache.
  await inTurns('warm-up', sides, 5, start)
  const results = await inTurns('start-up', sides, runs, start)
  const loading = lineOf(units.loadMs, results, 'loadMs').with(3, '').with(5, '')
  return pageOf(argv, runs, [loading, lineOf(units.firstRecordMs, results, 'firstRecordMs')])
}
