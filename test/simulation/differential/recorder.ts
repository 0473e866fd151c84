// Writes down the `History` of one run, for the checker: what the handlers, the services and the coordinator have done.
import type { EachBatchPayload, EachMessagePayload, KafkaMessage, Offsets } from 'kafkajs'
import {
  type Handling,
  type History,
  type LogEntry,
  partitionKey,
  type RecordAt,
  uniqueTimes,
} from '../../support/history'
import type { Observer } from '../kafka/membership'
import type { Commit } from '../kafka/offsets'
import { partitionsOf } from '../kafka/protocol'
import type { Simulation } from '../kafka/simulation'

export const outsider = 'outsider'

type Untimed<Entry> = Entry extends unknown ? Omit<Entry, 'at'> : never
type Partition = Omit<RecordAt, 'offset'>

/** A running call of eachMessage or eachBatch. The handler is taken to work on one of its records at a time. */
interface Call {
  current: Handling | undefined
  waiting: number[]
}

export class Recorder implements Observer {
  /** The members that may hand over a partition without a commit. */
  readonly mayLeaveUncommitted = new Set<string>()
  private readonly log: LogEntry[] = []
  private readonly handlings: Handling[] = []
  private readonly calls = new Set<Call>()
  private readonly now: () => number

  constructor(private readonly sim: Simulation) {
    this.now = uniqueTimes(() => sim.clock.now)
    sim.group.observer = this
  }

  saved(): void {
    const { all } = this.sim.group
    const assigned = new Map(all.map(({ id, assignment }) => [this.memberOf(id), [...partitionsOf(assignment)]]))
    for (const member of new Set(this.sim.group.clientIds.values()))
      this.add({ type: 'assigned', member, partitions: assigned.get(member) ?? [] })
  }
  expelled(memberId: string): void {
    this.add({ type: 'expelled', member: this.memberOf(memberId) })
  }
  commitLost(key: string): void {
    this.add({ type: 'reset', ...this.partitionOf(key), offset: this.sim.group.offsets.get(key) })
  }
  generationLost(): void {
    for (const member of new Set(this.sim.group.clientIds.values())) this.add({ type: 'expelled', member })
  }
  /** A commit by `outsider` is the test's own. */
  committed({ key, offset, memberId }: Commit): void {
    const record = { ...this.partitionOf(key), offset }
    if (memberId === outsider) this.add({ type: 'reset', ...record })
    else this.add({ type: 'commit', ...record, member: this.memberOf(memberId) })
  }

  add(entry: Untimed<LogEntry>): void {
    this.log.push({ ...entry, at: this.now() })
  }

  /** A transaction commits under its transactional id, which begins with the member's name. */
  private memberOf(memberId: string): string {
    return this.sim.group.clientIds.get(memberId) ?? memberId.split('-')[0]!
  }
  private partitionOf(key: string): Partition {
    const { topic, id } = this.sim.cluster.partitions.find(log => log.key === key)!
    return { topic, partition: id }
  }

  /** Notes that the member's running handler is done with the records up to `offset`. */
  finish(member: string, { offset, ...partition }: RecordAt): void {
    for (const call of this.calls) {
      if (call.current?.member !== member || partitionKey(call.current) !== partitionKey(partition)) continue
      while (call.current && call.current.offset <= offset) this.next(call)
    }
  }

  /** Notes that the member asks for a commit. A running handler thereby says that it is done with those records. */
  commits(member: string, { topics }: Offsets): void {
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions)
        this.finish(member, { topic, partition, offset: Number(offset) - 1 })
  }

  async eachMessage(member: string, { topic, partition, message }: EachMessagePayload, handle: () => unknown) {
    await this.call(member, { topic, partition }, [message], handle, () => true)
  }

  /** Calls `handle` with a payload that notes which records are resolved, by the handler or by `eachBatchAutoResolve`. */
  async eachBatch(
    member: string,
    payload: EachBatchPayload,
    autoResolve: boolean,
    handle: (payload: EachBatchPayload) => unknown,
  ) {
    const { topic, partition, messages } = payload.batch
    let isLeftEarly = false
    const leavesIf = (leaves: boolean) => {
      isLeftEarly ||= leaves
      return leaves
    }
    const watched: EachBatchPayload = {
      ...payload,
      isRunning: () => !leavesIf(!payload.isRunning()),
      isStale: () => leavesIf(payload.isStale()),
      resolveOffset: offset => {
        this.finish(member, { topic, partition, offset: Number(offset) })
        payload.resolveOffset(offset)
      },
      commitOffsetsIfNecessary: offsets => {
        if (offsets?.topics) this.commits(member, offsets)
        return payload.commitOffsetsIfNecessary(offsets)
      },
    }
    await this.call(
      member,
      { topic, partition },
      messages,
      () => handle(watched),
      () => autoResolve && !isLeftEarly,
    )
  }

  private async call(
    member: string,
    partition: Partition,
    messages: KafkaMessage[],
    handle: () => unknown,
    resolvesAll: () => boolean,
  ) {
    const [offset, ...waiting] = messages.map(message => Number(message.offset))
    const start = this.now()
    const call: Call = {
      current: offset === undefined ? undefined : { member, ...partition, offset, start, calledAt: start },
      waiting: waiting.reverse(),
    }
    if (call.current) this.handlings.push(call.current)
    this.calls.add(call)
    try {
      await handle()
      if (resolvesAll()) while (call.current) this.next(call)
    } finally {
      if (call.current) Object.assign(call.current, { end: this.now(), failed: true })
      this.calls.delete(call)
    }
  }

  private next(call: Call): void {
    const [done, offset] = [call.current!, call.waiting.pop()]
    call.current = offset === undefined ? undefined : { ...done, offset, start: this.now() }
    done.end = call.current?.start ?? this.now()
    if (call.current) this.handlings.push(call.current)
  }

  /**
   * With `readsAll`, the group has to handle all records. Otherwise it may have stopped anywhere, and has to handle
   * those before the last one that it has finished or committed.
   */
  history({ readsAll = false, readUncommitted = false }): History {
    const { handlings, log } = this
    const reached = new Map<string, number>()
    for (const record of [...handlings, ...log.filter(entry => entry.type === 'commit')])
      reached.set(partitionKey(record), Math.max(record.offset, reached.get(partitionKey(record)) ?? 0))
    const acknowledged: History['acknowledged'] = []
    const aborted: RecordAt[] = []
    for (const partition of this.sim.cluster.partitions)
      for (const { offsets, at } of partition.batches)
        for (const offset of offsets.filter(each => each >= partition.start)) {
          const record = { topic: partition.topic, partition: partition.id, offset, at }
          if (partition.nextRecord(offset, readUncommitted) !== offset) aborted.push(record)
          else if (readsAll || offset < (reached.get(partition.key) ?? 0)) acknowledged.push(record)
        }
    return {
      acknowledged,
      aborted,
      handlings,
      log,
      mayLeaveUncommitted: member => this.mayLeaveUncommitted.has(member),
    }
  }
}
