/** What the demo does to a group, on a real broker or on a simulated one. */
import type { Owners } from '../../test/support/broker-view'
import { countMoves, type Holding } from '../../test/support/figures'

export const partitions = 12
export const groupNames = { stock: "kafkajs' default", ours: 'this package' }

export interface LogLine {
  member: string
  event: unknown
  message: string
}

/** A consumer group that reads the topic `orders`. */
export interface Group {
  readonly name: string
  add(member: string, version: string): Promise<unknown>
  kill(member: string): Promise<unknown>
  /** Shuts a consumer down as at SIGTERM. With this package, that begins with `handOver()`. */
  terminate(member: string): Promise<unknown>
  /** Waits until the group is stable with exactly the running consumers. */
  settled(): Promise<unknown>
  /** Waits until the group is balanced and has caught up, and returns who reads which partition. */
  readers(): Promise<Owners>
  /** All assignments and log lines so far. The lines are in the order of their times. */
  history(): { assignments: Holding[]; lines: LogLine[] }
  /** Stops the traffic, and waits until all records are handled. Rejects if one is lost. */
  finish(): Promise<Totals>
}

export interface Totals {
  group: string
  records: number
  duplicates: number
}

/** What one step has done to one group. */
export interface Outcome {
  group: string
  owners: Owners
  moved: number
  lines: LogLine[]
}

interface Step {
  title: string
  change(group: Group): Promise<unknown>
}

export const steps: Step[] = [
  { title: 'A, B and C start', change: group => Promise.all([...'ABC'].map(member => group.add(member, '1'))) },
  { title: 'D is added', change: group => group.add('D', '1') },
  { title: 'B is killed', change: group => group.kill('B') },
  { title: 'Deploy: E, F and G replace A, C and D, one by one; this package uses handOver()', change: deploy },
]

/** As Kubernetes does with `maxUnavailable: 0`: a new consumer joins, and only then an old one gets SIGTERM. */
async function deploy(group: Group): Promise<void> {
  for (const [old, next] of Object.entries({ A: 'E', C: 'F', D: 'G' })) {
    await group.add(next, '2')
    await group.settled()
    await group.terminate(old)
    await group.settled()
  }
}

export async function play(step: Step, group: Group): Promise<Outcome> {
  const before = group.history()
  await step.change(group)
  await group.settled()
  const owners = await group.readers()
  const { assignments, lines } = group.history()
  const moved = countMoves(assignments, 0) - countMoves(before.assignments, 0)
  return { group: group.name, owners, moved, lines: lines.slice(before.lines.length) }
}
