/** `npm run bench:planner` compares this package's planner with Java's and franz-go's. See docs/benchmarks.md. */
import { deepEqual, ok } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { run } from '../../test/support/cache'
import { compile } from '../../test/support/compile'
import { percentile } from '../../test/support/figures'
import { compileJava } from '../../test/support/kafka/java'
import { partitionKeys } from '../../test/support/ledger'
import { root } from '../../test/support/root'
import { runMain } from '../../test/support/run-main'
import { now, say } from '../../test/support/wait'
import { spawnWatched, temporaryDirectory } from '../../test/support/watchdog'
import { figure, origin, select, table, whole } from '../live/page'
import { awkwardTable } from './awkward'
import { buildGroup, cases, type Group } from './cases'
import { weightedTable } from './weighted'

type Assignment = Record<string, Record<string, number[]>>
/** What a planner's process prints in each mode. */
type Line = { time: number; assignment: Assignment; leader: { times: number[]; stalls: number[] } }

const runs = 3
const timeoutSeconds = 30
const median = (values: number[]) => percentile(values, 0.5)!
const scratch = temporaryDirectory('bench-planner')
const groupFile = join(scratch, 'group.json')

/** Each function builds a contender (one of the planners that are compared) and returns its command line. */
const builders = {
  ours: async () => [process.execPath, '--expose-gc', '--max-old-space-size=6000', compile('bench/planner/ours.ts')],
  async 'franz-go'() {
    await run('go', ['build', '-o', join(scratch, 'franz-go')], { cwd: join(root, 'bench/planner/go') })
    return [join(scratch, 'franz-go')]
  },
  Java: async () => ['java', '-Xms1g', '-Xmx6g', ...(await compileJava('bench/planner/java')), 'PlannerPeer'],
}

async function main(args: string[]) {
  const { positionals } = parseArgs({ args, allowPositionals: true })
  const names = select(
    { ...cases, awkward: null, weights: null },
    positionals.length > 0 ? positionals : undefined,
  ).map(([name]) => name)
  const chosen = names.filter(name => name in cases)
  const page = [origin('bench:planner', args), ...(chosen.length > 0 ? await compare(chosen) : [])]
  if (names.includes('awkward'))
    page.push(`## Awkward groups: the first plan of a process, median of ${runs} runs`, await awkwardTable(runs))
  if (names.includes('weights')) page.push('## Weights: median of 9 plans', weightedTable(9))
  console.log(page.join('\n\n'))
  return 0
}

/** Returns the sections that compare the planners on the chosen cases. */
async function compare(chosen: string[]) {
  const commands = new Map<string, string[]>()
  for (const [name, build] of Object.entries(builders))
    await build().then(
      command => commands.set(name, command),
      error => say(`${name} is left out: ${error.message}`),
    )
  const names = [...commands.keys()]

  const rows: Record<'times' | 'plans' | 'leader', string[][]> = { times: [], plans: [], leader: [] }
  for (const [name, [about]] of select(cases, chosen)) {
    say(name)
    const group = buildGroup(name)
    writeFileSync(groupFile, JSON.stringify(group))
    // For a large group, tell each planner process to collect garbage before it starts the clock. Otherwise the garbage
    // from preparing the input could be collected during the plan, and would count as planning time.
    process.env.COLLECT_GARBAGE = group.members.flatMap(({ owned }) => partitionKeys(owned)).length > 5000 ? '1' : ''
    const timings = await timeAll([...commands.values()])
    rows.times.push([name, about, ...timings.map(({ warm }) => warm), ...timings.map(({ first }) => first)])
    const qualities = []
    for (const command of commands.values()) qualities.push(...qualityOf(group, await firstLine(command, 'assignment')))
    rows.plans.push([name, ...qualities])
    const { times, stalls } = (await firstLine(commands.get('ours')!, 'leader'))!
    rows.leader.push([name, ...[median(times), median(stalls), Math.max(...stalls)].map(figure)])
  }

  return [
    `## Time of a plan, median of ${runs} runs`,
    table(['case', 'group', ...names, ...names.with(0, 'first call: ours')], rows.times),
    '## Plans',
    table(['case', ...names.flatMap(name => [`moved: ${name}`, 'load', 'spread'])], rows.plans),
    '## A leader at work',
    table(['case', 'time', 'event loop blocked', 'worst of 7'], rows.leader),
  ]
}

/**
 * Starts the process of one planner with the arguments GROUP_FILE MODE, and yields each JSON line that the process
 * prints. The process is killed if it prints nothing for `timeoutSeconds`. In the mode `time`, the process computes
 * cooperative-sticky plans until it is killed, and prints the milliseconds of each. In the mode `assignment`, it prints
 * one sticky plan, in the form `{ memberId: { topic: [partition ids] } }`.
 */
async function* linesOf<Mode extends keyof Line>([program, ...args]: string[], mode: Mode): AsyncGenerator<Line[Mode]> {
  const { child, end } = spawnWatched(program!, [...args, groupFile, mode], { stdio: ['ignore', 'pipe', 'inherit'] })
  const timeout = setTimeout(end, timeoutSeconds * 1000, 'SIGKILL')
  try {
    for await (const line of createInterface({ input: child.stdout! })) {
      timeout.refresh()
      yield JSON.parse(line)
    }
    ok(child.killed, `${program} has failed`)
  } finally {
    clearTimeout(timeout)
    await end('SIGKILL')
  }
}

async function firstLine<Mode extends keyof Line>(command: string[], mode: Mode) {
  for await (const line of linesOf(command, mode)) return line
  return undefined
}

/** Returns each planner's median times. The planners take turns, so that a busy machine does not slow only one. */
async function timeAll(commands: string[][]) {
  const results = commands.map(command => ({ command, first: [] as number[], warm: [] as number[] }))
  for (let run = 0; run < runs; run++)
    for (const { command, first, warm } of results) {
      const times = await timePlans(command)
      first.push(times[0] ?? Number.POSITIVE_INFINITY)
      warm.push(times.length > 0 ? median(times.slice(times.length / 2)) : Number.POSITIVE_INFINITY)
    }
  const cell = (times: number[]) => (Number.isFinite(median(times)) ? figure(median(times)) : `> ${timeoutSeconds} s`)
  return results.map(({ first, warm }) => ({ first: cell(first), warm: cell(warm) }))
}

/** Returns the times of a new process's plans. Their first half warms up the JIT compiler. */
async function timePlans(command: string[]) {
  const times = []
  let start: number | undefined
  for await (const ms of linesOf(command, 'time')) {
    start ??= now()
    times.push(ms)
    // Stop after at least seven plans and 2 s, or at once if a plan takes over 4 s, as warming up changes little then.
    if (ms > 4000 || (times.length > 6 && now() - start > 2000)) break
  }
  return times
}

/**
 * Checks that the assignment is valid, and returns three table cells: the number of moved partitions, the lowest and
 * highest partition count of a member, and the spread (the sum of the squared partition counts of each member in each
 * topic, which is lowest when every topic is shared evenly).
 */
function qualityOf({ topics, members }: Group, assignment: Assignment | undefined) {
  if (!assignment) return ['', '', '']
  const shares = members.map(({ memberId }) => partitionKeys(assignment[memberId]!))
  const subscribed = [...new Set(members.flatMap(member => member.topics))]
  const expected = Object.fromEntries(subscribed.map(topic => [topic, [...Array(topics[topic]).keys()]]))
  deepEqual(shares.flat().sort(), partitionKeys(expected), 'every partition must be assigned once')
  let moved = 0
  let spread = 0
  for (const member of members)
    for (const [topic, partitions] of Object.entries(assignment[member.memberId]!)) {
      ok(member.topics.includes(topic), `${member.memberId} does not subscribe to ${topic}`)
      moved += partitions.filter(partition => !member.owned[topic]?.includes(partition)).length
      spread += partitions.length ** 2
    }
  const loads = shares.map(share => share.length)
  return [whole(moved), `${Math.min(...loads)}–${Math.max(...loads)}`, whole(spread)]
}

runMain(main)
