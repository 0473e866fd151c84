import { buffer } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { describeError, StickyAssignorError } from '../../errors'
import { type Command, type Io, write } from '../command'
import { planFromJson } from './plan-request'

const help = `Usage: kafkajs-sticky-assignor plan [--jsonl] < request.json

Reads a JSON request on standard input and prints the plan as JSON: the assignment, the number of moved partitions and
the minimum possible. It needs no broker.

Options:
  --jsonl    read one request per line and print each response at once, until the input ends
  --help     show this text

A request:
  {"strategy":"sticky","topics":{"orders":6,"audit":[["r1","r2"],["r2"]]},
   "members":[{"memberId":"X","topics":["orders"],"owned":{"orders":[3,4]},"generation":7,"rackId":"r1"},
              {"memberId":"Y","metadata":"AAMAAAAB..."}]}

  strategy   sticky, cooperative-sticky, range, roundrobin, or kafka-sticky (a model of Kafka's own sticky
             assignor, for equal subscriptions without racks)
  topics     for each topic its partition count, or one list of replica racks for each partition
  members    each with its topics, what it owned and in which generation, instanceId and rackId where it has them;
             or with metadata: the base64 of the subscription bytes that it sends in JoinGroup
  reasons    true: explain each moved partition

An invalid request gets {"error":{"code","field","message"}}, without --jsonl also with exit status 2.
`

export const planCommand: Command = {
  summary: 'plan a group from a JSON request on standard input',
  help,
  async run(args, { stdin, stdout }) {
    const { values } = parseArgs({ args, options: { jsonl: { type: 'boolean', default: false } } })
    if (values.jsonl) {
      for await (const line of linesOf(stdin)) if (!isBlank(line)) await write(stdout, respond(line).text)
      return 0
    }
    const { text, failed } = respond(await buffer(stdin))
    await write(stdout, text)
    return failed ? 2 : 0
  },
}

const lineFeed = 10

/** Splits at line feeds. node:readline would also split at carriage returns, which JSON allows inside a request. */
async function* linesOf(input: Io['stdin']): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = []
  for await (const given of input) {
    let chunk = typeof given === 'string' ? Buffer.from(given) : given
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed)) {
      yield Buffer.concat([...parts, chunk.subarray(0, end)])
      parts = []
      chunk = chunk.subarray(end + 1)
    }
    if (chunk.length > 0) parts.push(chunk)
  }
  if (parts.length > 0) yield Buffer.concat(parts)
}

/** Whether a line contains nothing but spaces (byte 32), tabs (9) and carriage returns (13). */
const isBlank = (line: Uint8Array): boolean => line.every(byte => byte === 32 || byte === 9 || byte === 13)

/** Plans one JSON request. Returns the response as a line of JSON, which describes the error if `failed` is true. */
function respond(bytes: Uint8Array): { text: string; failed: boolean } {
  try {
    const request = new TextDecoder().decode(bytes)
    return { text: `${JSON.stringify(planFromJson(request))}\n`, failed: false }
  } catch (error) {
    return { text: `${JSON.stringify({ error: errorFields(error) })}\n`, failed: true }
  }
}

function errorFields(error: unknown): { code: string; field?: string; message: string } {
  if (error instanceof StickyAssignorError) return { code: error.code, field: error.field, message: error.message }
  // A bug in the planner, or a request that is too large. The error is not thrown, so that `--jsonl` goes on with the next line.
  return { code: 'STICKY_ERR_INTERNAL', message: describeError(error) }
}
