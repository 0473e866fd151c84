import { describeError, StickyAssignorError } from '../../support/errors'
import { printableJson } from '../../support/printable'
import { type Command, type Io, parseArguments, UnknownOption, UsageError, write } from '../command'
import { connectionFlags } from '../connection-flags'
import { chunksOfFile, type Input, mebibyte, readInputs, tooLong } from '../input'
import { maxDepth, maxRequestBytes, parseRequest } from './parse-request'
import { responseTo } from './plan-request'
import { readRequest } from './read-request'

const help = `Usage: kafkajs-sticky-assignor plan [--jsonl] [FILE]

Reads a JSON request from FILE, or else from standard input, and prints the plan as JSON: the assignment, the number of
moved partitions, and the fewest moves that reach the best balance. It needs no broker. For a live group, use inspect.

Options:
  --jsonl    read one request per line and print each response at once, until the input ends
  --help     show this text

A request:
  {"strategy":"sticky","topics":{"orders":6,"audit":[["r1","r2"],["r2"]]},
   "members":[{"memberId":"X","topics":["orders"],"owned":{"orders":[3,4]},"generation":7,"rackId":"r1"},
              {"memberId":"Y","metadata":"AAMAAAAB..."}]}

  strategy       sticky, cooperative-sticky, range, roundrobin, kafka-sticky (a model of Kafka's own sticky
                 assignor, only for equal subscriptions without racks or conflicting claims), or kafkajs (a model of
                 its default assigner: the first member leads, and partitionOrder can list each topic's partition ids
                 in the broker's order)
  topics         for each topic its partition count, or one list of replica racks for each partition
  members        each has a memberId and its topics, and optionally owned, generation, instanceId and rackId.
                 In place of topics, owned and generation, it can have metadata: the base64 of the subscription
                 that it sends in JoinGroup. Giving both is an error
  coPartitioned  lists of topics whose equal partition numbers the sticky strategies keep on one member
  evenTopics     false: the sticky strategies balance only the members' totals, not each topic
  weights        such as {"orders":{"0":10,"default":2},"audit":0.2}: the sticky strategies balance the sums of these
                 weights, and the response has the heaviest and the mean load. Whatever is not named weighs 1
  reasons        true: explain each moved partition

Any other field is an error. A request is UTF-8 text of at most ${maxRequestBytes / mebibyte} MiB, nested at most ${maxDepth} levels deep.

A request that fails gets {"error":{"code","field","message"}}. The exit status is then 2 if the request was invalid,
and 1 after an internal error. --jsonl goes on with the next line, and exits with the status of the first failure.
`

export const planCommand: Command = {
  summary: 'plan a group from a JSON request',
  help,
  async run(args, { stdin, stdout }) {
    const { jsonl, file } = readArguments(args)
    let status = 0
    for await (const input of readInputs(file === '-' ? stdin : chunksOfFile(file), maxRequestBytes, jsonl)) {
      if (jsonl && input !== tooLong && input.every(byte => blanks.includes(byte))) continue
      const outcome = await respond(input, stdout)
      status ||= outcome
    }
    return status
  },
}

const blanks = [...Buffer.from('\ufeff \t\r')]

/** The flags of `inspect` that are fields of a request. */
const fieldsByFlag = new Map([
  ['--strategy', 'strategy'],
  ['--reasons', 'reasons'],
  ['--even-topics', 'evenTopics'],
])

function readArguments(args: string[]) {
  try {
    const { values, positionals } = parseArguments(args, { jsonl: { type: 'boolean', default: false } }, 1)
    return { jsonl: values.jsonl, file: positionals[0] ?? '-' }
  } catch (error) {
    if (!(error instanceof UnknownOption)) throw error
    const field = fieldsByFlag.get(error.flag)
    if (field) throw new UsageError(`plan takes no ${error.flag}; set the field "${field}" in the request`)
    if (!Object.hasOwn(connectionFlags, error.flag.slice(2))) throw error
    const instead = 'kafkajs-sticky-assignor inspect --brokers host:port,… --group ID --reasons'
    throw new UsageError(`plan takes no ${error.flag}, as it reads no cluster. For a live group, use: ${instead}`)
  }
}

/** Prints the response to one request as a line of JSON, and returns the exit status. */
async function respond(input: Input, stdout: Io['stdout']): Promise<number> {
  let response: string
  try {
    response = printableJson(responseTo(readRequest(parseRequest(input))), 0)
  } catch (error) {
    // Every error is printed as a response, so that `--jsonl` continues with the next line. That includes unexpected
    // errors, such as from a bug in the planner.
    const internal = { code: 'STICKY_ERR_INTERNAL', field: undefined, message: describeError(error) }
    const { code, field, message } = error instanceof StickyAssignorError ? error : internal
    await write(stdout, `${printableJson({ error: { code, field, message } }, 0)}\n`)
    return error instanceof StickyAssignorError ? 2 : 1
  }
  await write(stdout, `${response}\n`)
  return 0
}
