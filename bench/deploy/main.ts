/** `npm run bench:deploy`: Kubernetes' own controllers deploy and scale a consumer group. See bench/README.md. */
import { delimiter, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { percentile } from '../../test/support/figures'
import { startKafka } from '../../test/support/kafka'
import { runMain } from '../../test/support/run-main'
import { seconds } from '../../test/support/wait'
import { comparisonOptions } from '../live/compare'
import { origin, select, table, whole } from '../live/page'
import { howToInstall, isInstalled, startControlPlane } from './control-plane'
import { type Figures, measure, partitions, pods, scenarios } from './measure'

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
    options: { ...comparisonOptions, bin: { type: 'string' }, 'state-seconds': { type: 'string', default: '3' } },
  })
  if (values.bin) process.env.PATH = resolve(values.bin) + delimiter + process.env.PATH
  if (!isInstalled()) {
    console.error(howToInstall)
    return 1
  }
  const chosen = select(scenarios, values.only?.split(','))
  const [kafka, api] = await Promise.all([startKafka({ asProcesses: true }), startControlPlane()])
  const cells: string[][] = []
  for (const loadMs of values['state-seconds'].split(',').map(state => Number(state) * 1000))
    for (const [name, scenario] of chosen) {
      const row = { ...scenario, name, loadMs, runs: Number(values.runs) }
      const stock = await measure(kafka, api, row, 'stock')
      const ours = await measure(kafka, api, row, 'ours')
      const pairs = columns.map(([, key, format]) => `${format(median(stock, key))} / ${format(median(ours, key))}`)
      cells.push([scenario.title, loadMs ? seconds(loadMs) : '–', whole(median(ours, 'least')), ...pairs])
    }
  console.log(`${origin('bench:deploy', argv)}
${pods} pods, ${partitions} partitions. Each cell reads kafkajs' default / this package, as the median of ${values.runs} runs. No record was lost.

${table(['', 'state loads in', 'least possible moves', ...columns.map(([head]) => head)], cells)}`)
  return 0
}

function median(runs: Figures[], key: keyof Figures): number {
  const values = runs.map(run => run[key])
  return percentile(values, 0.5)
}

runMain(main)
