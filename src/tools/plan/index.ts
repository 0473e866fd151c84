import { describeError, StickyAssignorError } from '../../support/errors'
import { type Command, type Io, parseFlags, write } from '../command'
import { printableJson } from '../printable'
import { planFromJson } from './plan-request'

const help = `Usage: kafkajs-sticky-assignor plan [--jsonl] < request.json

Reads a JSON request on standard input and prints the plan as JSON: the assignment, the number of moved partitions, and
the fewest moves that reach the best balance. It needs no broker.

Options:
  --jsonl    read one request per line and print each response at once, until the input ends
  --help     show this text

A request:
  {"strategy":"sticky","topics":{"orders":6,"audit":[["r1","r2"],["r2"]]},
   "members":[{"memberId":"X","topics":["orders"],"owned":{"orders":[3,4]},"generation":7,"rackId":"r1"},
              {"memberId":"Y","metadata":"AAMAAAAB..."}]}

  strategy       sticky, cooperative-sticky, range, roundrobin, or kafka-sticky (a model of Kafka's own sticky
                 assignor, only for equal subscriptions without racks or conflicting claims)
  topics         for each topic its partition count, or one list of replica racks for each partition
  members        each has a memberId and its topics, and optionally owned, generation, instanceId and rackId.
                 In place of topics, owned and generation, it can have metadata: the base64 of the subscription
                 that it sends in JoinGroup. Giving both is an error
  coPartitioned  lists of topics whose equal partition numbers the sticky strategies keep on one member
  evenTopics     false: the sticky strategies balance only the members' totals, not each topic
  reasons        true: explain each moved partition

A request that fails gets {"error":{"code","field","message"}}. The exit status is then 2 if the request was invalid,
and 1 after an internal error. --jsonl goes on with the next line, and exits with the status of the first failure.
`

export const planCommand: Command = {
  summary: 'plan a group from a JSON request on standard input',
  help,
  async run(args, { stdin, stdout }) {
    const values = parseFlags(args, { jsonl: { type: 'boolean', default: false } })
    let status = 0
    for await (const parts of requestsOf(stdin, values.jsonl)) {
      if (values.jsonl && !parts.some(part => part.trim())) continue
      const outcome = await respond(parts, stdout)
      status ||= outcome
    }
    return status
  },
}

/**
 * Yields each request: one per line if `byLine` is set, and otherwise the whole input. A request comes as a list of
 * chunks, because it may be too long for one string. Only line feeds end a line. node:readline would also split at
 * carriage returns, which JSON allows inside a request.
 */
async function* requestsOf(input: Io['stdin'], byLine: boolean): AsyncGenerator<string[]> {
  const parts: string[] = []
  for await (const chunk of input.setEncoding('utf8'))
    for (const [i, part] of (byLine ? String(chunk).split('\n') : [String(chunk)]).entries()) {
      if (i > 0) yield parts.splice(0)
      parts.push(part)
    }
  yield parts
}

/** Prints the response to one request as a line of JSON, and returns the exit status. */
async function respond(parts: string[], stdout: Io['stdout']): Promise<number> {
  let response: string
  try {
    response = printableJson(planFromJson(parts.join('')), 0)
  } catch (error) {
    // Every error is printed as a response, so that `--jsonl` continues with the next line. That includes unexpected
    // errors, from a bug in the planner or a request that is too large.
    const internal = { code: 'STICKY_ERR_INTERNAL', field: undefined, message: describeError(error) }
    const { code, field, message } = error instanceof StickyAssignorError ? error : internal
    await write(stdout, `${printableJson({ error: { code, field, message } }, 0)}\n`)
    return error instanceof StickyAssignorError ? 2 : 1
  }
  await write(stdout, `${response}\n`)
  return 0
}
