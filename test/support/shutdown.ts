/** Checks how the examples end, above all those of docs/frameworks.md, which have a pool. */
import { expect } from '@jest/globals'
import { compile } from './compile'
import type { Moment } from './early-signal'
import type { Program } from './program'
import { connectAdmin } from './shared-kafka'
import { createTopics } from './topics'
import { Unrecoverable, until } from './wait'

export const linesOf = ({ output }: Program, pattern: RegExp) => output.filter(line => pattern.test(line))

export const storedBy = (program: Program) => linesOf(program, /Stored order \d+/).length

const explain = (program: Program) => () => program.output.slice(-40).join('\n')

/** Waits for a condition that the output of `program` decides. Fails at once if the program has exited before. */
function untilOutput(program: Program, what: string, condition: () => boolean) {
  const probe = () => {
    if (!condition() && program.child.stdout!.readableEnded) throw new Unrecoverable('The process has exited.')
    return condition()
  }
  return until(what, probe, { explain: explain(program) })
}

export const prints = (program: Program, pattern: RegExp) =>
  untilOutput(program, `a line that matches ${pattern}`, () => linesOf(program, pattern).length > 0)

/** Waits until `program` has exited and its output is read. Returns its exit status. */
async function exits(program: Program) {
  await until('that the process exits', () => program.child.stdout!.readableEnded, { explain: explain(program) })
  return program.exited
}

/** Waits until `program` has stored `count` more orders. */
export async function storesOrders(program: Program, count = 1): Promise<void> {
  const wanted = storedBy(program) + count
  await untilOutput(program, `that ${count} more orders are stored`, () => storedBy(program) >= wanted)
}

/** Waits until `program` has exited. It must have closed its pool, and must not have called a handler after that. */
export async function expectCleanExit(program: Program): Promise<void> {
  await exits(program)
  expect(linesOf(program, /Cannot use the pool/)).toEqual([])
  expect(linesOf(program, /The pool has closed/)).toHaveLength(1)
}

/** Lets `start` run an example with a handler that crashes the consumer for good. The process must exit with 1. */
export async function expectFailureAtCrash(start: (env: Record<string, string>) => Program): Promise<void> {
  const program = start({ NODE_OPTIONS: `--require "${compile('test/support/failing-handler.ts')}"`, PORT: '0' })
  expect(await exits(program)).toBe(1)
  expect(linesOf(program, /Crash: .*JSON/)).not.toEqual([])
}

export const beforeTheJoin: Moment[] = ['during a slow connect()', 'during subscribe()']

export const stopsDuringStart = 'a SIGTERM during the start ends the process, and leaves no member'

/** Lets `start` run an example once for each of the `moments` of early-signal.ts. Any exit status will do. */
export async function expectStopDuringStart(
  start: (env: Record<string, string>) => Program,
  moments: Moment[] = [...beforeTheJoin, 'during the first join'],
): Promise<void> {
  const OWN_TOPIC = 'early-signal'
  const admin = await connectAdmin()
  await createTopics(admin, { [OWN_TOPIC]: 1 })
  const NODE_OPTIONS = `--require "${compile('test/support/early-signal.ts')}"`
  const ports = { PORT: '0', METRICS_PORT: '0', FIRST_METRICS_PORT: '0' }
  async function outcomeAt(MOMENT: Moment) {
    const program = start({ NODE_OPTIONS, NODE_ENV: 'production', MOMENT, OWN_TOPIC, ...ports })
    await prints(program, /Sending SIGTERM/)
    await exits(program)
    const groupIds = linesOf(program, /^Own group/).map(line => line.split(': ')[1]!)
    expect(groupIds).not.toEqual([])
    const { groups } = await admin.describeGroups(groupIds)
    return { moment: MOMENT, members: groups.flatMap(({ members }) => members).length }
  }
  expect(await Promise.all(moments.map(outcomeAt))).toEqual(moments.map(moment => ({ moment, members: 0 })))
}

/**
 * Replaces `old`, the only member of its group, with the process that `startNext` starts, and returns that process.
 * `old` must go on handling records while it waits for its successor, hand its partitions over, and exit cleanly.
 */
export async function expectHandOver(groupId: string, old: Program, startNext: () => Program): Promise<Program> {
  const admin = await connectAdmin()
  await storesOrders(old)
  const next = startNext()
  await prints(next, /Waiting for a member of another version/)
  // A hand-over to a waiting process is so fast that a wrong shutdown could go unnoticed. So the successor is frozen
  // while the old process handles some records. Starting it late instead would race with the timeout of handOver().
  next.child.kill('SIGSTOP')
  old.child.kill('SIGTERM')
  await storesOrders(old, 12)
  next.child.kill('SIGCONT')
  await expectCleanExit(old)
  expect(linesOf(old, /hand-over-timeout/)).toEqual([])
  await prints(next, RegExp(`took over \\d+ partitions from \\S+-${old.child.pid}\\b`))
  // The old process has left the group. A process that had only exited would remain a member until its session ends.
  const { members } = (await admin.describeGroups([groupId])).groups[0]!
  expect(members.map(({ clientId }) => clientId)).toEqual([expect.stringContaining(`-${next.child.pid}`)])
  await storesOrders(next)
  return next
}
