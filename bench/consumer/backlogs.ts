/** `npm run bench:consumer -- --backlogs`: backlogs on Node 24, beside the two fastest other clients and two limits. */
import { percentile } from '../../test/support/figures'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { versions } from '../../test/support/other-clients'
import { inTurns } from '../live/compare'
import { type Cell, figure, medianAndRange, origin, select, table } from '../live/page'
import { measure, warmBroker } from './measure'
import { backlogRows, units } from './rows'
import { allSides, type Client } from './sides'

const names = ['ours', 'platformatic-tuned', 'kafka-ts']
const limits = { bare: 'bare socket', memory: 'from memory' }

export async function inBacklogs(argv: string[], only: string | undefined, runs: number): Promise<string> {
  const chosen = select(backlogRows, only?.split(','))
  const node = await installNodeRelease(nodeReleases[24])
  const clients: Record<string, Client> = { bare: 'bare', memory: 'memory' }
  for (const name of names) clients[name] = await allSides[name]!.client()
  const lines = { recordsPerSecond: [] as Cell[][], cpuPerRecord: [] as Cell[][], peakMemory: [] as Cell[][] }
  const broker = await warmBroker(chosen[0]![1])
  for (const [name, row] of chosen) {
    const results = await inTurns(name, [...names, ...Object.keys(limits)], runs, side =>
      measure(broker, row, clients[side]!, node),
    )
    for (const metric of ['recordsPerSecond', 'cpuPerRecord', 'peakMemory'] as const) {
      const valuesOf = (side: string) => results[side]!.map(run => run[metric]!)
      const [ours, ...others] = names.map(side => percentile(valuesOf(side), 0.5))
      const isRate = metric === 'recordsPerSecond'
      const cells = [medianAndRange(valuesOf('ours'), figure), ...others.map(figure)]
      cells.push(figure(ours! / (isRate ? Math.max : Math.min)(...others)))
      if (isRate) cells.push(...Object.keys(limits).map(side => figure(percentile(valuesOf(side), 0.5))))
      lines[metric].push([`\`${name}\``, ...cells])
    }
  }
  const heads = [...names.map(name => allSides[name]!.title), 'ratio to the better one']
  const tables = Object.entries(lines).map(([metric, rows]) => {
    const title = `${units[metric as keyof typeof lines]}: median (range) of ${runs}`
    return table([title, ...heads, ...(metric === 'recordsPerSecond' ? Object.values(limits) : [])], rows)
  })
  return `${origin('bench:consumer', argv, nodeReleases[24])}
@platformatic/kafka ${versions.platformatic}, kafka-ts ${versions.kafkaTs}.

${tables.join('\n\n')}`
}
