/** `npm run bench:deploy`: Kubernetes' own controllers deploy and scale a consumer group. See bench/README.md. */
import { parseArgs } from 'node:util'
import { percentile } from '../../test/support/figures'
import { startKafka } from '../../test/support/kafka'
import { runMain } from '../../test/support/run-main'
import { seconds } from '../../test/support/wait'
import { origin, select, table, whole } from '../live/page'
import { ControlPlane, findPrograms, howToInstall } from './control-plane'
import { type Figures, measure, partitions, pods, type Row, scenarios } from './measure'

const columns: [head: string, figure: keyof Figures, format: (value: number) => string][] = [
  ['partitions moved', 'moves', whole],
  ['most on one pod', 'mostOnPod', whole],
  ['longest wait of a record', 'longestWaitMs', seconds],
  ['records that waited over 1 s', 'late', whole],
  ['records handled twice', 'repeated', whole],
  ['duration', 'durationMs', seconds],
]

async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: {
      bin: { type: 'string' },
      only: { type: 'string' },
      'state-seconds': { type: 'string', default: '3' },
      runs: { type: 'string', default: '3' },
    },
  })
  const programs = findPrograms(values.bin)
  if (!programs) {
    console.error(howToInstall)
    return 1
  }
  const rows = values['state-seconds'].split(',').flatMap(state =>
    select(scenarios, values.only?.split(',')).map(([name, scenario]): Row => {
      return { name: `${name}-${Number(state) * 1000}`, scenario, loadMs: Number(state) * 1000 }
    }),
  )
  const [kafka, kubernetes] = await Promise.all([
    startKafka({}, { kind: 'process', why: 'a container would be measured too' }),
    ControlPlane.start(programs),
  ])
  const cells: string[][] = []
  try {
    for (const row of rows) {
      const runsOf = (side: 'stock' | 'ours') => measure(kafka, kubernetes, row, side, Number(values.runs))
      cells.push(cellsOf(row, [await runsOf('stock'), await runsOf('ours')]))
    }
  } finally {
    await Promise.all([kafka.remove(), kubernetes.stop()])
  }
  console.log(`${origin('bench:deploy', argv)}
${pods} pods, ${partitions} partitions. Each cell reads kafkajs' default / this package, as the median of ${values.runs} runs. No record was lost.

${table(['', 'state loads in', 'least possible moves', ...columns.map(([head]) => head)], cells)}`)
  return 0
}

function cellsOf({ scenario, loadMs }: Row, sides: Figures[][]): string[] {
  const median = (side: number, figure: keyof Figures) =>
    percentile(
      sides[side]!.map(run => run[figure]),
      0.5,
    )
  const pairs = columns.map(([, figure, format]) => `${format(median(0, figure))} / ${format(median(1, figure))}`)
  return [scenario.title, loadMs ? seconds(loadMs) : '–', whole(median(1, 'least')), ...pairs]
}

runMain(main)
