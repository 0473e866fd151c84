// Writes down the history of a scenario's records for test/support/checker.ts. A `key` is a name such as `orders-3`.
import { check } from '../../support/checker'
import {
  type Handling,
  type History,
  type LogEntry,
  partitionKey,
  type RecordAt,
  uniqueTimes,
} from '../../support/history'
import type { Cluster, Partition } from '../kafka/cluster'
import type { Clock } from '../runtime/clock'

type Named = { name: string }
export type Call = Handling & { calledAt: number }

export class Records {
  /** The records that handlers are working on. */
  readonly running = new Set<Call>()
  /** How many records were finished, and how many different ones. */
  count = 0
  distinct = 0
  readonly now: () => number
  /** By partition and offset: the name of the member that last finished the record. */
  private readonly finishers = new Map<string, string[]>()
  private readonly handlings: Handling[] = []
  private readonly log: LogEntry[] = []
  private readonly deleted: Partition[] = []
  /** By partition: its commits. */
  private readonly commits = new Map<string, { member: string; offset: number; at: number }[]>()

  constructor(
    clock: Clock,
    private readonly cluster: Cluster,
  ) {
    this.now = uniqueTimes(() => clock.now)
  }

  finishedBy(key: string): readonly (string | undefined)[] {
    return this.finishers.get(key) ?? []
  }
  hasCommitted({ name }: Named, key: string, matches: (commit: { offset: number; at: number }) => boolean) {
    return this.commits.get(key)?.findLast(commit => commit.member === name && matches(commit)) !== undefined
  }
  runningOn(key: string) {
    return [...this.running].filter(call => partitionKey(call) === key)
  }
  isComplete({ key, end }: Partition) {
    const finishers = this.finishedBy(key)
    return finishers.length >= end && !finishers.includes(undefined)
  }

  started({ name }: Named, record: RecordAt, calledAt: number): Call {
    const call = { ...record, member: name, start: this.now(), calledAt }
    this.handlings.push(call)
    this.running.add(call)
    return call
  }

  ended(call: Call, failed: boolean) {
    this.running.delete(call)
    Object.assign(call, { end: this.now(), failed })
    if (failed) return
    const finishers = this.finishers.get(partitionKey(call)) ?? []
    this.finishers.set(partitionKey(call), finishers)
    this.count++
    if (!finishers[call.offset]) this.distinct++
    finishers[call.offset] = call.member
  }

  note(type: 'expelled' | 'noticed' | 'restart' | 'cannotCommit', { name }: Named) {
    this.log.push({ type, member: name, at: this.now() })
  }
  killed(member: Named) {
    this.note('expelled', member)
    for (const call of this.running) if (call.member === member.name) this.running.delete(call)
  }
  assigned({ name }: Named, partitions: string[]) {
    this.log.push({ type: 'assigned', member: name, partitions, at: this.now() })
  }
  sought({ name }: Named, key: string, offset: number) {
    this.log.push({ type: 'seek', member: name, ...recordAt(key, offset), at: this.now() })
  }
  committed({ name }: Named, key: string, offset: number) {
    const commit = { type: 'commit' as const, member: name, ...recordAt(key, offset), at: this.now() }
    this.log.push(commit)
    if (!this.commits.get(key)?.push(commit)) this.commits.set(key, [commit])
  }
  commitLost(key: string, offset: number) {
    this.log.push({ type: 'reset', ...recordAt(key, Math.max(0, offset)), at: this.now() })
  }

  /** Call this just before the cluster deletes the topic. */
  topicDeleted(topic: string) {
    this.log.push({ type: 'deleted', topic, at: this.now() })
    this.deleted.push(...(this.cluster.topics.get(topic) ?? []))
  }
  topicCreated(topic: string) {
    for (const { key } of this.cluster.topics.get(topic) ?? []) this.finishers.delete(key)
  }

  /** Returns the violations. A topic for which `hasReader` is false need not have been read to its end. */
  check(hasReader: (topic: string) => boolean, coPartitioned: History['coPartitioned'] = []) {
    const { handlings, log, deleted, cluster } = this
    const acknowledged: History['acknowledged'] = []
    for (const partition of [...deleted, ...cluster.partitions]) {
      const { topic, id, key, batches } = partition
      const end = hasReader(topic) || deleted.includes(partition) ? partition.end : this.finishedBy(key).length
      for (const { offsets, at } of batches)
        for (const offset of offsets) if (offset < end) acknowledged.push({ topic, partition: id, offset, at })
    }
    return check({ acknowledged, handlings, log, coPartitioned })
  }
}

function recordAt(key: string, offset: number): RecordAt {
  const hyphen = key.lastIndexOf('-')
  return { topic: key.slice(0, hyphen), partition: Number(key.slice(hyphen + 1)), offset }
}
