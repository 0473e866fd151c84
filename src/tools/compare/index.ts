import { readFile } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { type Command, type Io, integerFlag, invalidFlag, oneOf, UsageError, write } from '../command'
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
  --ids LIST         the consumers' member ids in the order of joining; c1,c2,… by default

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

/**
 * Builds the JSON of a scenario from the flags. All consumers subscribe to all topics, and each step changes the
 * group's size: `--consumers 6,8,4` starts with six consumers, adds two, and then removes the last four.
 */
function uniformScenario({ topics, partitions, consumers, ids }: Flags): unknown {
  if (topics === undefined || consumers === undefined)
    throw new UsageError('expected --topics and --consumers, or --scenario')
  const items = /^\d+$/.test(topics) ? range(0, readCount('--topics', topics)).map(i => `t${i + 1}`) : topics.split(',')
  const counts = new Map<string, number>()
  for (const item of items) {
    const [, topic, count] = /^([^=]+)(?:=(.*))?$/s.exec(item) ?? []
    if (topic === undefined || counts.has(topic)) throw invalidFlag('--topics', 'distinct, non-empty names', topics)
    if (count !== undefined) counts.set(topic, readCount('--topics', count))
    else if (partitions !== undefined) counts.set(topic, readCount('--partitions', partitions))
    else throw new UsageError(`--partitions is missing: topic ${topic} has no partition count`)
  }
  const sizes = consumers.split(',').map(text => readCount('--consumers', text.trim()))
  const names = ids?.split(',') ?? []
  const nameOf = (i: number) => names[i] ?? `c${i + 1}`
  const steps = sizes.slice(1).map((to, i) => {
    const from = sizes[i]!
    return to >= from ? { join: range(from, to).map(nameOf) } : { leave: range(to, from).map(nameOf) }
  })
  return { topics: Object.fromEntries(counts), consumers: range(0, sizes[0]!).map(nameOf), steps }
}

const readCount = (flag: string, text: string): number => integerFlag(flag, 'a count', text, 0, 1_000_000)

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i)
