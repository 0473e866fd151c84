import { readFile } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { type Command, type Io, oneOf, UsageError, write } from '../command'
import { fieldError, parseJson } from '../fields'
import { strategies } from '../kafka-sticky'
import { readScenario } from '../scenario/json'
import { simulate } from '../scenario/simulate'
import { compareStrategies } from './comparison'
import { renderers } from './render'

const help = `Usage: kafkajs-sticky-assignor compare --topics LIST [--partitions N] --consumers LIST [options]
       kafkajs-sticky-assignor compare --scenario FILE [options]

Runs a scenario with several strategies. For every step it prints the assignment, the idle consumers, the number of
moved partitions and the minimum possible. It needs no broker.

A group in which all consumers subscribe to all topics:
  --topics LIST      a number, or names such as orders=12,audit=3
  --partitions N     partitions of the topics that LIST gives no count for
  --consumers LIST   sizes of the group, in order: 6,8,4 begins with six, two join, the last four leave
  --ids LIST         their member ids in the order of joining; c1,c2,… by default

Any other group:
  --scenario FILE    JSON with joins, leaves, crashes and changed subscriptions; - reads standard input
                     {"topics":{"orders":12},"consumers":["c1",{"id":"c2","topics":["orders"]}],
                      "steps":[{"join":["c3"]},{"crash":"c1"},{"subscribe":{"c2":[]}},{"leave":"c3","restart":"c1"}]}

Options:
  --strategies LIST  some of ${strategies.join(', ')}
                     (default: all; kafka-sticky is Kafka's own algorithm)
  --format FORMAT    text (default), markdown or json
  --help             show this text
`

export const compareCommand: Command = {
  summary: 'compare strategies on a scenario',
  help,
  async run(args, io) {
    const { values } = parseArgs({
      args,
      options: {
        topics: { type: 'string' },
        partitions: { type: 'string' },
        consumers: { type: 'string' },
        ids: { type: 'string' },
        scenario: { type: 'string' },
        strategies: { type: 'string', default: strategies.join() },
        format: { type: 'string', default: 'text' },
      },
    })
    const format = oneOf('--format', ['text', 'markdown', 'json'], values.format)
    const chosen = values.strategies.split(',').map(name => oneOf('--strategies', strategies, name.trim()))
    const scenario = readScenario(await loadScenarioJson(values, io))
    await write(io.stdout, renderers[format](compareStrategies(simulate(scenario, chosen))))
    return 0
  },
}

type Flags = Readonly<Record<string, string | undefined>>

async function loadScenarioJson(flags: Flags, { stdin }: Io): Promise<unknown> {
  const { scenario: file } = flags
  if (file === undefined) return uniformScenario(flags)
  for (const flag of ['topics', 'partitions', 'consumers', 'ids'] as const) {
    if (flags[flag] !== undefined) throw new UsageError(`--${flag} cannot be combined with --scenario`)
  }
  const bytes = await (file === '-' ? buffer(stdin) : readFile(file)).catch((error: Error) => {
    throw fieldError('scenario', `cannot be read: ${error.message}`)
  })
  return parseJson(bytes, 'scenario')
}

/** Builds scenario JSON from the flags: all consumers subscribe to all topics, and the group takes each given size. */
function uniformScenario({ topics, partitions, consumers, ids }: Flags): unknown {
  if (topics === undefined || consumers === undefined)
    throw new UsageError('expected --topics and --consumers, or --scenario')
  const shapes = (isNumber(topics) ? range(0, Number(topics)).map(i => `t${i + 1}`) : topics.split(',')).map(item => {
    const [, topic, count = partitions] = /^([^=]*)(?:=(.*))?$/s.exec(item)!
    if (count === undefined) throw new UsageError(`--partitions: expected the partition count of ${topic}`)
    return [topic!, isNumber(count) ? Number(count) : count] as const
  })
  if (new Set(shapes.map(([topic]) => topic)).size < shapes.length)
    throw new UsageError('--topics: expected different names')

  const sizes = consumers.split(',').map(text => text.trim())
  if (!sizes.every(isNumber)) throw new UsageError('--consumers: expected numbers of consumers, such as 6,8,4')
  const [first = 0, ...later] = sizes.map(Number)
  const names = ids?.split(',') ?? []
  const nameOf = (i: number) => names[i] ?? `c${i + 1}`
  let size = first
  const steps = later.map(next => {
    const from = size
    size = next
    return next >= from ? { join: range(from, next).map(nameOf) } : { leave: range(next, from).map(nameOf) }
  })
  return { topics: Object.fromEntries(shapes), consumers: range(0, first).map(nameOf), steps }
}

const isNumber = (text: string): boolean => /^\d{1,7}$/.test(text)

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i)
