// Writes down the `History` of a run for test/support/checker.ts. A `key` is a name such as `orders-3`.
import { type Handling, type History, type LogEntry, partitionKey, type RecordAt } from '../../support/history'
import type { Cluster, Partition } from '../kafka/cluster'
import type { Observer } from '../kafka/membership'
import { partitionsOf } from '../kafka/protocol'

type Untimed<Entry> = Entry extends unknown ? Omit<Entry, 'at'> : never
type Named = { name: string }
export type Call = Handling & { calledAt: number }

export class Recorder implements Observer {
  /** The records that handlers are working on. */
  readonly running = new Set<Call>()
  /** How many records were finished, and how many different ones. */
  count = 0
  distinct = 0
  /** The members that may hand over a partition without a commit. */
  readonly mayLeaveUncommitted = new Set<string>()
  readonly log: LogEntry[] = []
  /** Is called whenever a handler begins a record. */
  onStarted: ((call: Call) => void) | undefined
  /** By partition and offset: the name of the member that last finished the record. */
  private readonly finishers = new Map<string, string[]>()
  private readonly handlings: Handling[] = []
  private readonly deleted: Partition[] = []
  private lastTime = -Infinity

  constructor(private readonly cluster: Cluster) {
    cluster.group.observer = this
    cluster.onTruncate = ({ topic, id, end }) => this.add({ type: 'truncated', topic, partition: id, offset: end })
    cluster.group.offsets.onChange = (record, id) =>
      this.add(
        id === undefined ? { type: 'reset', ...record } : { type: 'commit', member: this.memberOf(id), ...record },
      )
  }

  /** The virtual time, made strictly increasing, so that events of the same instant keep their order. */
  now() {
    return (this.lastTime = Math.max(this.cluster.clock.now, this.lastTime + 1e-6))
  }

  finishedBy(key: string): readonly (string | undefined)[] {
    return this.finishers.get(key) ?? []
  }
  hasCommitted({ name }: Named, key: string, matches: (commit: { offset: number; at: number }) => boolean) {
    const isWanted = (entry: LogEntry) =>
      entry.type === 'commit' && entry.member === name && matches(entry) && partitionKey(entry) === key
    return this.log.findLastIndex(isWanted) >= 0
  }
  runningOn(key: string) {
    return [...this.running].filter(call => partitionKey(call) === key)
  }
  isComplete({ key, end }: Partition) {
    const finishers = this.finishedBy(key)
    return finishers.length >= end && !finishers.includes(undefined)
  }

  started({ name }: Named, { topic, partition, offset }: RecordAt, calledAt: number): Call {
    const call = { topic, partition, offset, member: name, start: this.now(), calledAt }
    this.handlings.push(call)
    this.running.add(call)
    this.onStarted?.(call)
    return call
  }

  ended(call: Call, failed: boolean) {
    this.running.delete(call)
    call.end = this.now()
    call.failed = failed
    if (failed) return
    const key = partitionKey(call)
    const finishers = this.finishers.get(key) ?? []
    this.finishers.set(key, finishers)
    this.count++
    if (!finishers[call.offset]) this.distinct++
    finishers[call.offset] = call.member
  }

  add(entry: Untimed<LogEntry>) {
    this.log.push({ at: this.now(), ...entry })
  }
  note(type: 'expelled' | 'noticed' | 'restart' | 'cannotCommit', { name }: Named) {
    this.add({ type, member: name })
  }
  killed(member: Named) {
    this.note('expelled', member)
    for (const call of this.running) if (call.member === member.name) this.running.delete(call)
  }

  saved() {
    const { all, clientIds } = this.cluster.group
    const assigned = new Map(all.map(({ id, assignment }) => [this.memberOf(id), [...partitionsOf(assignment)]]))
    for (const member of new Set(clientIds.values()))
      this.add({ type: 'assigned', member, partitions: assigned.get(member) ?? [] })
  }
  expelled(memberId: string) {
    this.add({ type: 'expelled', member: this.memberOf(memberId) })
  }
  generationLost() {
    for (const id of this.cluster.group.clientIds.keys()) this.expelled(id)
  }
  /** A transaction commits under its transactional id, which begins with the member's name. */
  private memberOf(memberId: string) {
    return this.cluster.group.clientIds.get(memberId) ?? memberId.split('-')[0]!
  }

  /** Call this just before the cluster deletes the topic. */
  topicDeleted(topic: string) {
    this.add({ type: 'deleted', topic })
    this.deleted.push(...(this.cluster.topics.get(topic) ?? []))
  }
  topicCreated(topic: string) {
    for (const { key } of this.cluster.topics.get(topic) ?? []) this.finishers.delete(key)
  }

  /**
   * The group has to handle all records of the topics for which `readsAll` is true. In the others it may have stopped
   * anywhere, and has to handle the records before the last one that it has begun or committed.
   */
  history(readsAll = (_topic: string) => false, readUncommitted = false): History {
    const { handlings, log, deleted, cluster } = this
    const reached = new Map<string, number>()
    for (const record of [...handlings, ...log.filter(entry => entry.type === 'commit')])
      reached.set(partitionKey(record), Math.max(record.offset, reached.get(partitionKey(record)) ?? 0))
    const acknowledged: History['acknowledged'] = []
    const aborted: RecordAt[] = []
    for (const partition of [...deleted, ...cluster.partitions]) {
      const { topic, id, key, batches, start } = partition
      const end = readsAll(topic) || deleted.includes(partition) ? partition.end : (reached.get(key) ?? 0)
      for (const { offsets, at } of batches)
        for (const offset of offsets.filter(each => each >= start)) {
          const record = { topic, partition: id, offset, at }
          if (partition.nextRecord(offset, readUncommitted) !== offset) aborted.push(record)
          else if (offset < end) acknowledged.push(record)
        }
    }
    return { acknowledged, aborted, handlings, log, mayLeaveUncommitted: name => this.mayLeaveUncommitted.has(name) }
  }
}
