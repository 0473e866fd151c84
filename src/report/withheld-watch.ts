import { sizeOf, subtract } from '../planner/partition-lists'
import type { PartitionList } from '../protocol'
import { Alarm } from '../support/alarm'
import { now } from '../support/timing'
import type { LogLine } from './log-lines'
import { counted, describePartitions } from './wording'

/** A member that still claims `partitions`, which a plan has therefore assigned to nobody. */
export interface Holder {
  readonly memberId: string
  readonly partitions: readonly PartitionList[]
  /** Whether the member says that it is giving partitions up, and only waits for its handlers. */
  readonly isRevoking: boolean
}

export type Holders = readonly Holder[]

/** A holder is named after this time, or after this many plans in a row unless it `isRevoking`. */
export const maxWithheldMs = 10_000
export const maxWithheldPlans = 3

interface Watched extends Holder {
  readonly since: number
  readonly plans: number
  isNamed: boolean
}

/** On the leader, warns once of each member that does not give up what it has to. It may never join again. */
export class WithheldWatch {
  private watched = new Map<string, Watched>()
  private readonly alarm = new Alarm(() => this.check())

  constructor(private readonly warn: (line: LogLine) => void) {}

  /** Called after each round. A follower passes no holders. */
  planned(holders: Holders): void {
    this.watched = new Map(holders.map(holder => [holder.memberId, this.continued(holder)]))
    this.check()
  }

  /** While a round waits for any member, nobody knows whether the holders have given up their partitions. */
  pause(): void {
    this.alarm.clear()
  }

  private continued(holder: Holder): Watched {
    const before = this.watched.get(holder.memberId)
    const hasKeptAny = before && sizeOf(subtract(before.partitions, holder.partitions)) < sizeOf(before.partitions)
    if (hasKeptAny) return { ...before, ...holder, plans: before.plans + 1 }
    return { ...holder, since: now(), plans: 1, isNamed: false }
  }

  private check(): void {
    this.pause()
    for (const holder of this.watched.values()) {
      if (holder.isNamed) continue
      const dueAt = holder.since + maxWithheldMs
      holder.isNamed = now() >= dueAt || (holder.plans >= maxWithheldPlans && !holder.isRevoking)
      if (holder.isNamed) this.warn(withheldLine(holder))
      else this.alarm.ringBy(dueAt)
    }
  }
}

function withheldLine({ memberId, partitions, since }: Watched): LogLine {
  const count = sizeOf(partitions)
  return {
    event: 'partitions-withheld',
    memberId,
    partitions: count,
    withheldMs: Math.round(now() - since),
    message: `Member ${memberId} still claims ${counted(count, 'partition')} that it has to give up (${describePartitions(partitions, 60)}). No other member can read them until it does. If none of its handlers is that slow, its client is faulty: restart or remove that member`,
  }
}
