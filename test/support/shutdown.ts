/** Checks how the examples end, above all those of docs/frameworks.md, which have a pool. */
import { expect } from '@jest/globals'
import { compile } from './compile'
import type { Moment } from './early-signal'
import type { Program } from './program'
import { sharedAdmin } from './shared-kafka'
import { createTopics } from './topics'
import { sleep, Unrecoverable, until } from './wait'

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

const prints = (program: Program, pattern: RegExp) =>
  untilOutput(program, `a line that matches ${pattern}`, () => linesOf(program, pattern).length > 0)

/** Waits until `program` has stored `count` more orders. */
export async function storesOrders(program: Program, count = 1): Promise<void> {
  const wanted = storedBy(program) + count
  await untilOutput(program, `that ${count} more orders are stored`, () => storedBy(program) >= wanted)
}

/** Waits until `program` has exited. It must have closed its pool, and must not have called a handler after that. */
export async function expectCleanExit(program: Program): Promise<void> {
  await until('that the process exits', () => program.child.stdout!.readableEnded, { explain: explain(program) })
  await program.exited
  expect(linesOf(program, /Cannot use the pool/)).toEqual([])
  expect(linesOf(program, /The pool has closed/)).toHaveLength(1)
}

/** Lets `start` run an example with a handler that crashes the consumer for good. The process must exit with 1. */
export async function expectFailureAtCrash(start: (env: Record<string, string>) => Program): Promise<void> {
  const program = start({ NODE_OPTIONS: `--require "${compile('test/support/failing-handler.ts')}"`, PORT: '0' })
  await until('that the process exits', () => program.child.stdout!.readableEnded, { explain: explain(program) })
  expect(await program.exited).toBe(1)
  expect(linesOf(program, /Crash: .*JSON/)).not.toEqual([])
}

/** For each moment of early-signal.ts, whether the consumer has finished its join, and so logs `left-group`. */
const hasJoinedAt: Record<Moment, boolean> = {
  'before connect() has a socket': false,
  'during a slow connect()': false,
  'during a connect() that gets no response': false,
  'during subscribe()': false,
  'during the first join': false,
  'after the join, with a full pipe': true,
}

export const stopsAtAnyMoment = 'a SIGTERM during the start ends the process, leaves no member, and cuts no log off'

/**
 * Lets `start` run an example once for each moment of early-signal.ts. The process must end with the status or signal
 * `end`, as in any shutdown.
 */
export async function expectStopAtAnyMoment(
  start: (env: Record<string, string>) => Program,
  { end = 0 as number | string, hasPool = false } = {},
): Promise<void> {
  const OWN_TOPIC = 'early-signal'
  await createTopics(sharedAdmin, { [OWN_TOPIC]: 1 })
  const NODE_OPTIONS = `--require "${compile('test/support/early-signal.ts')}"`
  const ports = { PORT: '0', METRICS_PORT: '0', FIRST_METRICS_PORT: '0' }
  async function outcomeAt(MOMENT: string) {
    const program = start({ NODE_OPTIONS, NODE_ENV: 'production', MOMENT, OWN_TOPIC, ...ports })
    const { child } = program
    // The reader of the log falls behind, for longer than a shutdown usually takes.
    child.stdout!.pause()
    await prints(program, /Sending SIGTERM/)
    await Promise.race([sleep(1000), program.exited])
    child.stdout!.resume()
    await until('that the process exits', () => child.stdout!.readableEnded).catch(() => child.kill('SIGKILL'))
    await program.exited
    const { groups } = await sharedAdmin.describeGroups(
      linesOf(program, /^Own group/).map(line => line.split(': ')[1]!),
    )
    return {
      moment: MOMENT,
      end: child.signalCode ?? child.exitCode,
      members: groups.flatMap(({ members }) => members).length,
      logsLeave: linesOf(program, /left-group/).length > 0,
      closesPool: linesOf(program, /The pool has closed/).length > 0,
    }
  }
  expect(await Promise.all(Object.keys(hasJoinedAt).map(outcomeAt))).toEqual(
    Object.entries(hasJoinedAt).map(([moment, logsLeave]) => ({
      moment,
      end,
      members: 0,
      logsLeave,
      closesPool: hasPool,
    })),
  )
}

/**
 * Replaces `old`, the only member of its group, with the process that `startNext` starts, and returns that process.
 * `old` must go on handling records while it waits for its successor, hand its partitions over, and exit cleanly.
 */
export async function expectHandOver(groupId: string, old: Program, startNext: () => Program): Promise<Program> {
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
  const { members } = (await sharedAdmin.describeGroups([groupId])).groups[0]!
  expect(members.map(({ clientId }) => clientId)).toEqual([expect.stringContaining(`-${next.child.pid}`)])
  await storesOrders(next)
  return next
}
