// Checks what checker.ts cannot, because it knows records only by offset: after a truncation, the group has to handle
// the new records that have got the offsets of lost ones.
import type { KafkaMessage } from 'kafkajs'
import { type LogEntry, partitionKey } from '../../../support/history'
import type { Simulation } from '../../driver/simulation'
import type { Partition } from '../../kafka/cluster'

interface Truncation {
  readonly partition: Partition
  /** The epoch of the new leader, and the offsets that were cut off. */
  readonly epoch: number
  readonly from: number
  readonly to: number
  readonly hasSameLeader: boolean
  /** The offsets whose new record a handler has finished. */
  readonly handled: Set<number>
  /** By member: when it last began a call of its handler before the truncation. */
  readonly calledAt: ReadonlyMap<string, number>
}

export class LogInvariants {
  private readonly truncations = new Map<string, Truncation>()
  private readonly calledAt = new Map<string, Map<string, number>>()
  /** Each committed offset that the coordinator has told a member. */
  private readonly starts: Omit<Extract<LogEntry, { type: 'seek' }>, 'type'>[] = []

  constructor(private readonly sim: Simulation) {
    sim.group.offsets.onFetch = (record, member) => this.starts.push({ ...record, member, at: sim.recorder.now() })
  }

  /** Has `leader` take over without the last `records`. A partition is truncated only once. */
  truncate(partition: Partition, records: number, leader: number) {
    const { cluster } = this.sim
    const { key, end: to } = partition
    const hasSameLeader = partition.leader === leader
    if (this.truncations.has(key) || !cluster.mayLead(partition, leader)) return
    cluster.truncate(partition, Math.max(0, to - records), leader)
    const { epoch, end: from } = partition
    const calledAt = new Map(this.calledAt.get(key))
    this.truncations.set(key, { partition, epoch, from, to, hasSameLeader, handled: new Set(), calledAt })
  }

  finished(call: { topic: string; partition: number; member: string; calledAt: number }, message: KafkaMessage) {
    const key = partitionKey(call)
    this.calledAt.set(key, (this.calledAt.get(key) ?? new Map()).set(call.member, call.calledAt))
    const truncation = this.truncations.get(key)
    if (truncation && Object(message).batchContext.partitionLeaderEpoch >= truncation.epoch)
      truncation.handled.add(Number(message.offset))
  }

  /** The first new record of each truncated partition that had to be handled, and was not. */
  skipped(isRead: (partition: Partition) => boolean): string[] {
    return [...this.truncations.values()].flatMap(truncation => {
      const { partition, from, to, hasSameLeader, handled } = truncation
      if (!isRead(partition) || this.couldGoUnnoticed(truncation)) return []
      // With the same leader and the same end, no response differs from before until one more record is produced.
      if (hasSameLeader && partition.end === to) return []
      for (let offset = from; offset < Math.min(to, partition.end); offset++)
        if (!handled.has(offset)) return [`${partition.key}@${offset}`]
      return []
    })
  }

  /** Whether a member has started behind the cut without having seen the old log. Nothing tells it of the truncation. */
  private couldGoUnnoticed({ partition, from, calledAt }: Truncation) {
    const seeks = this.sim.recorder.log.filter(entry => entry.type === 'seek')
    return [...this.starts, ...seeks].some(
      start =>
        partitionKey(start) === partition.key && start.offset > from && start.at > (calledAt.get(start.member) ?? -1),
    )
  }
}
