import { writeFile } from 'node:fs/promises'
import { namesOf } from '../../planner/partition-lists'
import { StickyAssignorError } from '../../support/errors'
import { printableJson } from '../../support/printable'
import { GroupConnection } from '../cluster/connection'
import { type LiveGroup, readGroup } from '../cluster/live-group'
import { sampleTraffic } from '../cluster/offsets'
import { type Command, CommandError, integerFlag, oneOf, parseFlags, UsageError, write } from '../command'
import { connectionFlags, connectionHelp, connectionSettings } from '../connection-flags'
import { errorName } from '../error-names'
import { isObject } from '../fields'
import { readInputFile } from '../input'
import { maxRequestBytes, parseRequest } from '../plan/parse-request'
import { readRequest } from '../plan/read-request'
import { strategies } from '../strategies'
import { limitsOf, predictDeploy } from './deploy'
import { type Load, loadOf } from './load'
import { idleIn } from './measured'
import { type GroupReport, type Report, readersOf, reportOn } from './report'
import { requestOf, strategyOf } from './request'
import { renderText } from './text'
import { changesOf, whatIf } from './what-if'

const help = `Usage: kafkajs-sticky-assignor inspect --brokers host:port,… --group ID [options]
       kafkajs-sticky-assignor inspect --replay FILE [options]

Shows each member's subscription, assignment, claims and lag, whatever client it uses, and whether the members have even
numbers of partitions, or are balanced by the group's weights. It is read-only.

Find busy partitions:
  --load                    watch the ends of the logs, show the records a second that arrive for each member, and
                            print the option "weights" if it would relieve the heaviest. Each record counts the same,
                            so it also names members that are behind at an ordinary rate
  --seconds N               for how long to watch; default: 10

Predict a rebalance, without changing the group:
  --add N[=topic,…]         N members join, by default with the most common subscription; repeatable
  --remove MEMBER           the member with this id leaves; a prefix will do if only one id has it; repeatable
  --partitions topic=N,…    a topic grows to N partitions, or is deleted if N is 0; repeatable
  --strategy NAME           one of ${strategies.join(', ')};
                            kafkajs is the assigner of a stock group, and roundrobin is Kafka's. Default: the group's
                            strategy if it is one of these, otherwise cooperative-sticky
  --claims current|joined   start from the current assignment (default), or from the claims in the last JoinGroup
  --even-topics true|false  pass false if the group runs with evenTopics: false, to balance totals only; default: true
  --reasons                 explain each moved partition

Predict a rolling deploy:
  --deploy                  count its moves: as the group runs now, with stickyAssignor(), and with hand-overs
  --max-surge N[%]          the Deployment's maxSurge; default: 25%
  --max-unavailable N[%]    its maxUnavailable; default: 25%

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

const detailFlags = { seconds: 'load', 'max-surge': 'deploy', 'max-unavailable': 'deploy' } as const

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
    load: { type: 'boolean', default: false },
    seconds: { type: 'string' },
    deploy: { type: 'boolean', default: false },
    'max-surge': { type: 'string' },
    'max-unavailable': { type: 'string' },
    save: { type: 'string' },
    replay: { type: 'string' },
    format: { type: 'string', default: 'text' },
  })
  const { strategy, claims, format, 'even-topics': even } = values
  const changes = changesOf(values)
  const hasChanges = changes.add.length + changes.remove.length + changes.partitions.size > 0
  for (const [flag, needed] of Object.entries(detailFlags))
    if (flag in values && !values[needed]) throw new UsageError(`--${flag} needs --${needed}`)
  return {
    ...values,
    changes,
    wantsPlan: hasChanges || values.reasons || (!values.deploy && (strategy !== undefined || claims === 'joined')),
    limits: limitsOf(values),
    seconds: integerFlag('--seconds', 'seconds', values.seconds ?? '10', 1, 3600),
    strategy: strategy === undefined ? undefined : oneOf('--strategy', strategies, strategy),
    claims: claims === undefined ? undefined : oneOf('--claims', ['current', 'joined'], claims),
    evenTopics: even === undefined ? undefined : oneOf('--even-topics', ['true', 'false'], even) === 'true',
    format: oneOf('--format', ['text', 'json'], format),
  }
}

async function inspect(flags: Flags): Promise<Report> {
  const connection = new GroupConnection(await connectionSettings(flags))
  return inspectWith(connection, flags).finally(() => connection.close())
}

async function inspectWith(connection: GroupConnection, flags: Flags): Promise<Report> {
  const { changes, wantsPlan, evenTopics, reasons, save } = flags
  const named = [...changes.add.flatMap(({ topics }) => topics ?? []), ...changes.partitions.keys()]
  const group = await readGroup(connection, named)
  const report = { group: reportOn(group, evenTopics), load: null, whatIf: null, deploy: null }
  const wantsRequest = wantsPlan || flags.deploy || save !== undefined
  if (!wantsRequest && !flags.load) return report
  const advice = 'perhaps waiting for running handlers: try again, or raise --timeout'
  if (!['Stable', 'Empty'].includes(group.state))
    throw new CommandError('STICKY_ERR_TIMEOUT', `the group is still rebalancing (${group.state}), ${advice}`)
  const load = flags.load ? await measure(connection, group, report.group, flags.seconds) : null
  if (!wantsRequest) return { ...report, load }
  const request = requestOf(group, flags)
  if (save !== undefined)
    await writeFile(save, `${JSON.stringify(request)}\n`).catch(error => {
      throw new CommandError('STICKY_ERR_FILE', `--save: cannot write the file: ${errorName(error)}`)
    })
  const read = readRequest({ ...request, reasons })
  const basis = flags.strategy ? 'given' : strategyOf(group) ? 'own' : 'unknown'
  return {
    ...report,
    load,
    whatIf: wantsPlan ? whatIf(read, changes) : null,
    deploy: flags.deploy ? predictDeploy(read, flags.limits, basis) : null,
  }
}

async function measure(
  connection: GroupConnection,
  group: LiveGroup,
  shown: GroupReport,
  seconds: number,
): Promise<Load> {
  if (group.members.length === 0) throw new CommandError('STICKY_ERR_EMPTY_GROUP', '--load: the group has no members')
  const topics = Object.keys(group.topics).filter(topic => group.topics[topic]! > 0)
  const sample = await sampleTraffic(connection, topics, seconds)
  const situation = {
    lags: group.lags,
    unnoticed: namesOf(shown.verdict?.unnoticed ?? {}),
    isMeasured: shown.isMeasured,
    wereTooBusy: shown.tooBusy,
    wereIdle: idleIn(group),
  }
  return loadOf({ topics: group.specs, members: readersOf(group) }, sample, situation)
}

async function replay({ changes, strategy, evenTopics, reasons, ...flags }: Flags, file: string): Promise<Report> {
  for (const other of ['group', 'brokers', 'config', 'save', 'claims', 'load'] as const)
    if (flags[other] !== undefined && flags[other] !== false)
      throw new UsageError(`--${other} cannot be combined with --replay`)
  const saved = parseRequest(await readInputFile(file, '--replay', maxRequestBytes))
  const overrides = { reasons, ...(strategy && { strategy }), ...(evenTopics !== undefined && { evenTopics }) }
  const request = readRequest(isObject(saved) ? { ...saved, ...overrides } : saved)
  return {
    group: null,
    load: null,
    whatIf: flags.wantsPlan || !flags.deploy ? whatIf(request, changes) : null,
    deploy: flags.deploy ? predictDeploy(request, flags.limits, 'given') : null,
  }
}
