/** `npm run bench:planner` compares this package's planner with Java's and franz-go's. See docs/benchmarks.md. */
import { deepEqual, ok } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { run } from '../../test/support/cache'
import { compile } from '../../test/support/compile'
import { compileJava } from '../../test/support/kafka/java'
import { partitionKeys } from '../../test/support/ledger'
import { root } from '../../test/support/root'
import { runMain } from '../../test/support/run-main'
import { now, say } from '../../test/support/wait'
import { spawnWatched, temporaryDirectory } from '../../test/support/watchdog'
import { figure, origin, select, table, whole } from '../live/page'
import { buildGroup, cases, type Group } from './cases'

type Assignment = Record<string, Record<string, number[]>>
/** What a planner's process prints in each mode. */
type Line = { time: number; assignment: Assignment; leader: { times: number[]; stalls: number[] } }

const timeoutSeconds = 30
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
  const chosen = select(cases, positionals.length > 0 ? positionals : undefined)
  const commands = new Map<string, string[]>()
  for (const [name, build] of Object.entries(builders))
    await build().then(
      command => commands.set(name, command),
      error => say(`${name} is left out: ${error.message}`),
    )
  const names = [...commands.keys()]

  const rows: Record<'times' | 'plans' | 'leader', string[][]> = { times: [], plans: [], leader: [] }
  for (const [name, [about]] of chosen) {
    say(name)
    const group = buildGroup(name)
    writeFileSync(groupFile, JSON.stringify(group))
    // For a large group, tell each planner process to collect garbage before it starts the clock. Otherwise the garbage from
    // preparing the input could be collected during the plan, and would count as planning time.
    process.env.COLLECT_GARBAGE = group.members.flatMap(({ owned }) => partitionKeys(owned)).length > 5000 ? '1' : ''
    const results = []
    for (const command of commands.values()) results.push(await measure(command, group))
    rows.times.push([name, about, ...results.map(({ warm }) => warm), ...results.map(({ first }) => first)])
    rows.plans.push([name, ...results.flatMap(({ quality = ['', '', ''] }) => quality)])
    const { times, stalls } = (await firstLine(commands.get('ours')!, 'leader'))!
    rows.leader.push([name, ...[Math.min(...times), Math.min(...stalls), Math.max(...stalls)].map(figure)])
  }

  const page = [
    origin('bench:planner', args),
    '## Time of a plan',
    table(['case', 'group', ...names, ...names.with(0, 'first call: ours')], rows.times),
    '## Plans',
    table(['case', ...names.flatMap(name => [`moved: ${name}`, 'load', 'spread'])], rows.plans),
    '## A leader at work',
    table(['case', 'time', 'event loop blocked', 'worst of 7'], rows.leader),
  ].join('\n\n')
  console.log(page)
  return 0
}

/**
 * Starts the process of one planner with the arguments GROUP_FILE MODE, and yields each JSON line that the process prints.
 * The process is killed if it prints nothing for `timeoutSeconds`. In the mode `time`, the process computes
 * cooperative-sticky plans until it is killed, and prints the milliseconds of each. In the mode `assignment`, it prints one
 * sticky plan, in the form `{ memberId: { topic: [partition ids] } }`.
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

async function measure(command: string[], group: Group) {
  const times = []
  let start: number | undefined
  for await (const ms of linesOf(command, 'time')) {
    start ??= now()
    times.push(ms)
    // Plans are repeated to warm up the JIT compiler. Stop after 4,000 plans, or after at least seven plans and 2 s. Stop at
    // once if a plan takes over 4 s, because warming up changes little then.
    if (ms > 4000 || times.length > 4000 || (times.length > 6 && now() - start > 2000)) break
  }
  if (times.length === 0) return { warm: `> ${timeoutSeconds} s`, first: `> ${timeoutSeconds} s` }
  let first = times[0]!
  for (let i = 1; i < 5 && first < 1000; i++) first = Math.min(first, (await firstLine(command, 'time')) ?? first)
  const assignment = await firstLine(command, 'assignment')
  return { warm: figure(Math.min(...times)), first: figure(first), quality: assignment && qualityOf(group, assignment) }
}

/**
 * Checks that the assignment is valid, and returns three table cells: the number of moved partitions, the lowest and highest
 * partition count of a member, and the spread (the sum of the squared partition counts of each member in each topic, which is
 * lowest when every topic is shared evenly).
 */
function qualityOf({ topics, members }: Group, assignment: Assignment) {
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
