import { writeFile } from 'node:fs/promises'
import { StickyAssignorError } from '../../support/errors'
import { printableJson } from '../../support/printable'
import { GroupConnection } from '../cluster/connection'
import { readGroup } from '../cluster/live-group'
import { type Command, CommandError, oneOf, parseFlags, UsageError, write } from '../command'
import { connectionFlags, connectionHelp, connectionSettings } from '../connection-flags'
import { errorName } from '../error-names'
import { isObject } from '../fields'
import { readInputFile } from '../input'
import { maxRequestBytes, parseRequest } from '../plan/parse-request'
import { formatVersion, readRequest } from '../plan/read-request'
import { strategies } from '../strategies'
import { type Report, reportOn } from './report'
import { renderText } from './text'
import { changesOf, currentMembers, joinedMembers, whatIf } from './what-if'

const help = `Usage: kafkajs-sticky-assignor inspect --brokers host:port,… --group ID [options]
       kafkajs-sticky-assignor inspect --replay FILE [options]

Shows each member's subscription, assignment, claims and lag, whatever client it uses, and whether the assignment is
balanced. It is read-only.

Predict a rebalance, without changing the group:
  --add N[=topic,…]         N members join, by default with the most common subscription; repeatable
  --remove MEMBER           the member with this id leaves; a prefix will do if only one id has it; repeatable
  --partitions topic=N,…    a topic grows to N partitions, or is deleted if N is 0; repeatable
  --strategy NAME           one of ${strategies.join(', ')}; default: the
                            group's strategy if it is one of these, otherwise cooperative-sticky
  --claims current|joined   start from the current assignment (default), or from the claims in the last JoinGroup
  --even-topics true|false  pass false if the group runs with evenTopics: false, to balance totals only; default: true
  --reasons                 explain each moved partition

Input and output:
  --save FILE               save the group as a request for the command "plan". --strategy, --claims and --even-topics
                            apply to it; --add, --remove and --partitions do not
  --replay FILE             read a request that --save wrote, instead of a live group; needs no broker
  --format text|json        default: text

${connectionHelp}`

export const inspectCommand: Command = {
  summary: 'show a live group, and what would move if it changed',
  help,
  async run(args, io) {
    const flags = readFlags(args)
    const isJson = flags.format === 'json'
    const reading = flags.replay === undefined ? inspect(flags) : replay(flags, flags.replay)
    const report = await reading.catch(async error => {
      if (isJson && (error instanceof CommandError || error instanceof StickyAssignorError))
        await write(io.stdout, `${printableJson({ error: { code: error.code, message: error.message } })}\n`)
      throw error
    })
    await write(io.stdout, isJson ? `${printableJson(report)}\n` : renderText(report))
    return 0
  },
}

type Flags = ReturnType<typeof readFlags>

function readFlags(args: string[]) {
  const values = parseFlags(args, {
    ...connectionFlags,
    add: { type: 'string', multiple: true, default: [] },
    remove: { type: 'string', multiple: true, default: [] },
    partitions: { type: 'string', multiple: true, default: [] },
    strategy: { type: 'string' },
    claims: { type: 'string' },
    'even-topics': { type: 'string' },
    reasons: { type: 'boolean', default: false },
    save: { type: 'string' },
    replay: { type: 'string' },
    format: { type: 'string', default: 'text' },
  })
  const { strategy, claims, format, 'even-topics': even } = values
  return {
    ...values,
    changes: changesOf(values),
    strategy: strategy === undefined ? undefined : oneOf('--strategy', strategies, strategy),
    claims: claims === undefined ? undefined : oneOf('--claims', ['current', 'joined'], claims),
    evenTopics: even === undefined ? undefined : oneOf('--even-topics', ['true', 'false'], even) === 'true',
    format: oneOf('--format', ['text', 'json'], format),
  }
}

async function inspect(flags: Flags): Promise<Report> {
  const { changes, strategy, claims, evenTopics, reasons, save } = flags
  const connection = new GroupConnection(await connectionSettings(flags))
  const named = [...changes.add.flatMap(({ topics }) => topics ?? []), ...changes.partitions.keys()]
  const group = await readGroup(connection, named).finally(() => connection.close())
  const hasChanges = changes.add.length + changes.remove.length + changes.partitions.size > 0
  const wantsPlan = hasChanges || strategy !== undefined || claims === 'joined' || reasons
  if (!wantsPlan && save === undefined) return { group: reportOn(group, evenTopics), whatIf: null }
  const advice = 'perhaps waiting for running handlers: try again, or raise --timeout'
  if (!['Stable', 'Empty'].includes(group.state))
    throw new CommandError('STICKY_ERR_TIMEOUT', `the group is still rebalancing (${group.state}), ${advice}`)
  // Without --strategy, the prediction uses the group's own assignor if the planner has it, or else cooperative-sticky.
  const planned = strategy ?? strategies.find(each => each === group.protocol) ?? 'cooperative-sticky'
  const members = claims === 'joined' ? joinedMembers(group.members) : currentMembers(group.members)
  const request = { formatVersion, strategy: planned, topics: group.specs, members, evenTopics }
  if (save !== undefined)
    await writeFile(save, `${JSON.stringify(request)}\n`).catch(error => {
      throw new CommandError('STICKY_ERR_FILE', `--save: cannot write the file: ${errorName(error)}`)
    })
  return {
    group: reportOn(group, evenTopics),
    whatIf: wantsPlan ? whatIf(readRequest({ ...request, reasons }), changes) : null,
  }
}

async function replay({ changes, strategy, evenTopics, reasons, ...flags }: Flags, file: string): Promise<Report> {
  for (const other of ['group', 'brokers', 'config', 'save', 'claims'] as const)
    if (flags[other] !== undefined) throw new UsageError(`--${other} cannot be combined with --replay`)
  const saved = parseRequest(await readInputFile(file, '--replay', maxRequestBytes))
  const overrides = { reasons, ...(strategy && { strategy }), ...(evenTopics !== undefined && { evenTopics }) }
  const request = isObject(saved) ? { ...saved, ...overrides } : saved
  return { group: null, whatIf: whatIf(readRequest(request), changes) }
}
