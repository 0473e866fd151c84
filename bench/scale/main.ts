/**
 * Measures a large group, with this package and with stock kafkajs. It starts while the broker is `creating` its
 * partitions, then the members of one process `leave` and `return`.
 *
 *     npm run bench:scale -- [--only creating,leave,return] [--runs 3] [--members 200] [--processes 10]
 *                            [--partitions 3000] [--topics 30] [--settle-seconds 30] [--step-seconds 6]
 */
import { parseArgs } from 'node:util'
import { runMain } from '../../test/support/run-main'
import { createTopics } from '../../test/support/topics'
import { sleep } from '../../test/support/wait'
import { startBroker, withTraffic } from '../live/broker'
import { compare, comparisonOptions, comparisonTable } from '../live/compare'
import { origin, select } from '../live/page'
import { measure, type Size, type Step } from './measure'

const units: Record<keyof Step, string> = {
  seconds: 'stable after, s',
  moved: 'partitions moved',
  cpuSeconds: 'CPU of all processes, s',
  crashes: 'crashes',
  megabytes: 'peak memory of a process, MB',
  stallMs: 'longest stall of an event loop, ms',
}

const rows: Record<string, (keyof Step)[]> = {
  creating: ['seconds', 'cpuSeconds', 'megabytes', 'stallMs', 'crashes'],
  leave: ['seconds', 'moved', 'cpuSeconds'],
  return: ['seconds', 'moved', 'cpuSeconds'],
}

async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: {
      ...comparisonOptions,
      members: { type: 'string', default: '200' },
      processes: { type: 'string', default: '10' },
      partitions: { type: 'string', default: '3000' },
      topics: { type: 'string', default: '30' },
      'settle-seconds': { type: 'string', default: '30' },
      'step-seconds': { type: 'string', default: '6' },
    },
  })
  const chosen = select(rows, values.only?.split(','))
  const wanted = chosen.map(([name]) => name)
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

  const broker = await startBroker()
  for (const topic of topics) await createTopics(broker.admin, { [topic]: partitions })
  const cells = await withTraffic(broker, { topics, partitions, perSecond: 50 }, async () => {
    // Wait before measuring, because the broker stays busy with the new partitions long after it reports them as ready.
    await sleep(Number(values['settle-seconds']) * 1000)
    return compare('scale', Number(values.runs), contender => measure(broker, contender, size, wanted))
  })
  const lines = chosen.flatMap(([name, shown]) =>
    shown.map(key => [`\`${name}\`: ${units[key]}`, ...cells(steps => steps[name]![key])]),
  )
  console.log(`${origin('bench:scale', argv)}\n\n${comparisonTable(values.runs, lines)}`)
  return 0
}

runMain(main)
