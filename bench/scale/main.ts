/**
 * Measures a large group, with this package and with stock kafkajs, while the members of one process leave and come back.
 *
 *     npm run bench:scale -- [--members 200] [--processes 10] [--partitions 3000] [--topics 30]
 *                            [--settle-seconds 60] [--step-seconds 20] [--write]
 */
import { parseArgs } from 'node:util'
import { createTopics } from '../../test/support/topics'
import { sleep } from '../../test/support/wait'
import { withBroker, withTraffic } from '../live/broker'
import { comparison, comparisonHeads, type Goal, origin, table, writeResults } from '../live/page'
import { measure, type Result, type Size, type Usage } from './measure'

const perSecond = 50

export async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: {
      members: { type: 'string', default: '200' },
      processes: { type: 'string', default: '10' },
      partitions: { type: 'string', default: '3000' },
      topics: { type: 'string', default: '30' },
      'settle-seconds': { type: 'string', default: '60' },
      'step-seconds': { type: 'string', default: '20' },
      write: { type: 'boolean' },
    },
  })
  const topics = Array.from({ length: Number(values.topics) }, (_, i) => `scale-${i}`)
  const size: Size = {
    members: Number(values.members),
    processes: Number(values.processes),
    topics,
    partitions: Number(values.partitions),
    stepSeconds: Number(values['step-seconds']),
  }
  const partitions = size.partitions / topics.length
  if (!Number.isInteger(partitions)) throw new Error('--partitions must be a multiple of --topics')
  if (size.processes < 2) throw new Error('--processes must be 2 or more')

  const results = await withBroker(async broker => {
    for (const topic of topics) await createTopics(broker.admin, { [topic]: partitions })
    return withTraffic(broker, { topics, partitions, perSecond }, async () => {
      // Wait before measuring, because the broker stays busy with the new partitions long after it reports them as ready.
      await sleep(Number(values['settle-seconds']) * 1000)
      return resultTable(await measure(broker, 'stock', size), await measure(broker, 'ours', size))
    })
  })
  console.log(results)
  if (values.write) writeResults('bench-scale.md', `${origin('bench:scale', argv)}\n\n${results}`)
  return 0
}

function resultTable(stock: Result, ours: Result): string {
  const highest = (key: keyof Usage) => (result: Result) => Math.max(...result.usage.map(each => each[key]))
  const total = (key: keyof Usage) => (result: Result) => result.usage.reduce((sum, each) => sum + each[key], 0)
  const compared = (title: string, of: (result: Result) => number, goal: Goal) => [
    title,
    ...comparison(of(stock), of(ours), goal),
  ]
  const listed = (title: string, of: (result: Result) => number | string) => [title, of(stock), of(ours)]
  return table(
    ['', ...comparisonHeads],
    [
      compared('stable after a process leaves, s', ({ leave }) => leave.seconds, ['<', 1]),
      compared('stable after it returns, s', ({ back }) => back.seconds, ['<', 1]),
      compared('longest stall of an event loop, ms', highest('stallMs'), ['≤', 1.2]),
      compared('peak memory of a process, MB', highest('megabytes'), ['≤', 1.2]),
      compared('CPU of all processes, s', total('cpuSeconds'), ['≤', 1.2]),
      listed('moved when it leaves (fewest possible)', ({ leave }) => `${leave.moved} (${leave.fewest})`),
      listed('moved when it returns (fewest possible)', ({ back }) => `${back.moved} (${back.fewest})`),
      listed('records handled', total('records')),
      listed('crashes', total('crashes')),
    ],
  )
}
