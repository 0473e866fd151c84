/**
 * Measures throughput, CPU, latency and memory of a single consumer, with this package and with stock kafkajs.
 *
 *     npm run bench:consumer -- [--only ROW,ROW] [--runs 3]
 *         [--backlogs | --hard-loads | --start-up | --low-traffic | --other-clients [--sides SIDE,SIDE]]
 */
import { parseArgs } from 'node:util'
import { installNode, versions } from '../../test/support/other-clients'
import { runMain } from '../../test/support/run-main'
import { compare, comparisonOptions, comparisonTable, inTurns, otherClientsOptions } from '../live/compare'
import { type Cell, figure, medianAndRange, origin, select, table } from '../live/page'
import { inBacklogs } from './backlogs'
import { atStartUp, underHardLoads } from './both-assignors'
import { atLowTraffic } from './low-traffic'
import { measure, warmBroker } from './measure'
import { rows, rowsOfAllClients, units } from './rows'
import { allSides, type Client } from './sides'

const parse = (args: string[]) =>
  parseArgs({
    args,
    options: {
      ...comparisonOptions,
      ...otherClientsOptions,
      backlogs: { type: 'boolean' },
      'hard-loads': { type: 'boolean' },
      'start-up': { type: 'boolean' },
      'low-traffic': { type: 'boolean' },
    },
  }).values
type Options = ReturnType<typeof parse>

async function main(argv: string[]): Promise<number> {
  const options = parse(argv)
  const { only } = options
  const runs = Number(options.runs)
  if (options.backlogs) console.log(await inBacklogs(argv, only, runs))
  else if (options['hard-loads']) console.log(await underHardLoads(argv, only, runs))
  else if (options['start-up']) console.log(await atStartUp(argv, runs))
  else if (options['low-traffic']) console.log(await atLowTraffic(argv, only, runs))
  else console.log(await (options['other-clients'] ? besideOtherClients : besideStock)(argv, options))
  return 0
}

async function besideStock(argv: string[], { only, runs }: Options): Promise<string> {
  const chosen = select(rows, only?.split(','))
  const lines: Cell[][] = []
  const broker = await warmBroker(chosen[0]![1])
  for (const [name, row] of chosen) {
    const cells = await compare(name, Number(runs), contender => measure(broker, row, contender))
    for (const metric of row.shows) lines.push([`\`${name}\`: ${units[metric]}`, ...cells(each => each[metric]!)])
  }
  return `${origin('bench:consumer', argv)}\n\n${comparisonTable(runs, lines)}`
}

async function besideOtherClients(argv: string[], { only, runs, sides: names }: Options): Promise<string> {
  const chosen = select(rowsOfAllClients, only?.split(','))
  const node = await installNode()
  const sides = Object.fromEntries(select(allSides, names?.split(',')))
  const clients: Record<string, Client> = {}
  for (const [side, { client }] of Object.entries(sides)) clients[side] = await client()
  const lines: Cell[][] = []
  const broker = await warmBroker(chosen[0]![1])
  for (const [name, row] of chosen) {
    const measureSide = (side: string) => {
      const { consumer, run } = sides[side]!
      const options = { consumer: { ...row.consumer, ...consumer }, run: { ...row.run, ...run } }
      return measure(broker, { ...row, ...options }, clients[side]!, node)
    }
    const results = Object.values(await inTurns(name, Object.keys(sides), Number(runs), measureSide))
    for (const metric of row.shows) {
      const values = results.map(side => side.map(run => run[metric]!))
      lines.push([`\`${name}\`: ${units[metric]}`, ...values.map(side => medianAndRange(side, figure))])
    }
  }
  return `${origin('bench:consumer', argv, versions.node)}
@confluentinc/kafka-javascript ${versions.confluent}, @platformatic/kafka ${versions.platformatic}, kafka-ts ${versions.kafkaTs}.

${table([`median (range) of ${runs}`, ...Object.values(sides).map(({ title }) => title)], lines)}`
}

runMain(main)
