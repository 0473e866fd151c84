import { randomUUID } from 'node:crypto'
import { movedBetween, type Owners } from '../../test/support/broker-view'
import { now, sleep, until } from '../../test/support/wait'
import type { Broker } from '../live/broker'
import { startChild } from '../live/child'
import type { Contender } from '../live/measured'
import type { MembersCommands } from './members'

export interface Size {
  members: number
  processes: number
  topics: string[]
  /** The partition count of all topics together. */
  partitions: number
  /** The minimum length of a step, and half that of the start. Equal lengths make the CPU times comparable. */
  stepSeconds: number
}

/** `megabytes` and `stallMs` are the highest of any process since its start. The others cover one step of the group. */
export type Step = Record<'seconds' | 'moved' | 'cpuSeconds' | 'crashes' | 'megabytes' | 'stallMs', number>

/**
 * Starts a group, lets the members of one process leave, and starts them again. Returns those of the three steps that
 * are in `wanted`. If `creating` is, the group starts as if the broker were still creating the partitions.
 */
export async function measure(broker: Broker, contender: Contender, size: Size, wanted: string[]) {
  const groupId = randomUUID()
  const children = Array.from({ length: size.processes }, () => startChild<MembersCommands>('bench/scale/members.ts'))
  const names = Array.from({ length: size.members }, (_, i) => `member-${i}`)
  const namesIn = (process: number) => names.filter((_, i) => i % size.processes === process)
  const target = { contender, broker: broker.address, groupId, topics: size.topics }
  const start = (process: number) => children[process]!.call('start', { ...target, names: namesIn(process) })
  const usage = () => Promise.all(children.map(child => child.call('usage')))
  let owners: Owners = new Map()

  async function stableJoins(members: number) {
    const joins = (await Promise.all(children.map(child => child.call('joins')))).flat()
    const owned = joins.flatMap(({ partitions }) => partitions)
    const shares = joins.map(({ partitions }) => partitions.length)
    const isOwnedOnce = owned.length === size.partitions && new Set(owned).size === size.partitions
    if (joins.length < members || !isOwnedOnce || Math.max(...shares) - Math.min(...shares) > 1) return false
    const { groups } = await broker.admin.describeGroups([groupId])
    return groups[0]!.state === 'Stable' && joins
  }

  async function step(members: number, seconds: number, change: () => Promise<unknown>): Promise<Step> {
    const [ownersBefore, before, from] = [owners, await usage(), now()]
    await Promise.all([change(), sleep(seconds * 1000)])
    const joins = await until('that the group is stable', () => stableJoins(members), { everyMs: 500 })
    owners = new Map(joins.flatMap(({ name, partitions }) => partitions.map(partition => [partition, name])))
    const after = await usage()
    const added = (key: 'cpuSeconds' | 'crashes') =>
      after.reduce((sum, each, i) => sum + each[key] - before[i]![key], 0)
    return {
      seconds: (Math.max(...joins.map(({ at }) => at)) - from) / 1000,
      moved: movedBetween(ownersBefore, owners).length,
      cpuSeconds: added('cpuSeconds'),
      crashes: added('crashes'),
      megabytes: Math.max(...after.map(each => each.megabytes)),
      stallMs: Math.max(...after.map(each => each.stallMs)),
    }
  }

  try {
    const steps: Record<string, Step> = {}
    steps.creating = await step(size.members, 2 * size.stepSeconds, async () => {
      const failsUntil = wanted.includes('creating') ? now() + 2000 * size.stepSeconds : 0
      await Promise.all(children.map(child => child.call('failLookupsUntil', failsUntil)))
      await Promise.all(children.map((_, process) => start(process)))
    })
    if (wanted.every(name => name === 'creating')) return steps
    steps.leave = await step(size.members - namesIn(0).length, size.stepSeconds, () => children[0]!.call('leave'))
    steps.return = await step(size.members, size.stepSeconds, () => start(0))
    return steps
  } finally {
    await Promise.all(children.map(child => child.kill()))
  }
}
