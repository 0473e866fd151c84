import { fewestMoves, movedBetween, type Owners } from '../../test/support/broker-view'
import { now, say, sleep, until } from '../../test/support/wait'
import type { Broker } from '../live/broker'
import { Child } from '../live/child'

export interface Size {
  members: number
  processes: number
  topics: string[]
  /** The partition count of all topics together. */
  partitions: number
  /** The minimum time between group changes. It makes all runs equally long, so that their CPU times can be compared. */
  stepSeconds: number
}

/** A member's latest GROUP_JOIN event. */
interface Join {
  name: string
  at: number
  partitions: string[]
}

export type Usage = Record<'stallMs' | 'megabytes' | 'cpuSeconds' | 'records' | 'crashes', number>
type Change = Record<'seconds' | 'moved' | 'fewest', number>

export interface Result {
  leave: Change
  back: Change
  /** One entry for each consumer process, covering the whole run. */
  usage: Usage[]
}

/** Starts a group, lets the members of one process leave, and starts them again. */
export async function measure(broker: Broker, contender: 'stock' | 'ours', size: Size): Promise<Result> {
  const children = Array.from({ length: size.processes }, () => new Child('bench/scale/members.cjs'))
  const names = Array.from({ length: size.members }, (_, i) => `member-${i}`)
  const namesIn = (process: number) => names.filter((_, i) => i % size.processes === process)
  const start = (process: number) =>
    children[process]!.call('start', {
      contender,
      brokers: [broker.address],
      topics: size.topics,
      names: namesIn(process),
    })
  const askAll = <T>(command: string) => Promise.all(children.map(child => child.call<T>(command)))
  let owners: Owners = new Map()

  async function step(what: string, members: string[], change: () => Promise<unknown>): Promise<Change> {
    say(`${contender}: ${what}`)
    const before = owners
    const from = now()
    await Promise.all([change(), sleep(size.stepSeconds * 1000)])
    const stableJoins = async () => {
      const joins = (await askAll<Join[]>('joins')).flat().filter(({ at }) => at > from)
      if (joins.length < members.length || !isComplete(joins, size.partitions)) return false
      const { groups } = await broker.admin.describeGroups([contender])
      return groups[0]!.state === 'Stable' && joins
    }
    const joins = await until('that the group is stable', stableJoins, { everyMs: 1000 })
    owners = new Map(joins.flatMap(({ name, partitions }) => partitions.map(partition => [partition, name])))
    return {
      seconds: (Math.max(...joins.map(({ at }) => at)) - from) / 1000,
      moved: movedBetween(before, owners).length,
      fewest: fewestMoves(before, members),
    }
  }

  try {
    await step('all start', names, () => Promise.all(children.map((_, process) => start(process))))
    const staying = names.filter(name => !namesIn(0).includes(name))
    const leave = await step('a process leaves', staying, () => children[0]!.call('leave'))
    const back = await step('it returns', names, () => start(0))
    return { leave, back, usage: await askAll<Usage>('usage') }
  } finally {
    await Promise.all(children.map(child => child.kill()))
  }
}

/** Whether every partition has one owner and the members' shares differ by one at most. */
function isComplete(joins: Join[], total: number): boolean {
  const owned = joins.flatMap(({ partitions }) => partitions)
  const shares = joins.map(({ partitions }) => partitions.length)
  return owned.length === total && new Set(owned).size === total && Math.max(...shares) - Math.min(...shares) <= 1
}
