import { partitionKey, type RecordAt } from '../../support/history'
import type { Clock } from '../runtime/clock'

export type TopicOffsets = {
  topic: string
  partitions: { partition: number; offset: number; metadata?: string | null }[]
}

export class Offsets {
  /** Until this virtual time OffsetFetch responses omit a random half of the requested partitions. Scenarios set it. */
  incompleteUntil = -1
  /** How long after a transaction's commit its markers are written. Until then, OffsetFetch gets the older offsets. */
  markerMs = 0
  /** The offsets of committed transactions whose markers are not written yet. */
  readonly unmarked = new Set<TopicOffsets[]>()
  /** Is told where a new reader would start now. Without `memberId`, no member has committed that offset. */
  onChange?: (record: RecordAt, memberId?: string) => void
  /** The broker setting offset.metadata.max.bytes. */
  maxMetadataBytes = 4096
  /** Is told each committed offset that a member has asked for. */
  onFetch?: (record: RecordAt, member: string) => void
  /** By `topic-partition`: its commits, oldest first. */
  private readonly commits = new Map<string, (RecordAt & { at: number; metadata: string })[]>()
  constructor(private readonly clock: Clock) {}

  get(key: string) {
    return this.commits.get(key)?.at(-1)?.offset ?? -1
  }

  metadataOf(key: string) {
    return this.commits.get(key)?.at(-1)?.metadata ?? ''
  }

  /** Whether a commit of the package says that the topic once lacked this partition. */
  showsAsAdded(topic: string, partition: number) {
    const countOf = (id: number) => Number(/ partitions=(\d+)/.exec(this.metadataOf(`${topic}-${id}`))?.[1])
    return Array.from({ length: partition }).some((_, id) => countOf(id) <= partition)
  }

  commit(topics: TopicOffsets[], memberId?: string) {
    for (const { topic, partitions } of topics)
      for (const { partition, offset, metadata } of partitions) {
        const key = partitionKey({ topic, partition })
        if (!this.commits.has(key)) this.commits.set(key, [])
        this.commits.get(key)!.push({ topic, partition, offset, metadata: metadata ?? '', at: this.clock.now })
        this.onChange?.({ topic, partition, offset }, memberId)
      }
  }

  /** Stores the offsets of a committed transaction, once its markers are written. */
  commitTransaction(topics: TopicOffsets[], memberId: string) {
    this.unmarked.add(topics)
    this.clock.at(this.clock.now + this.markerMs, null, 34, () => {
      this.unmarked.delete(topics)
      this.commit(topics, memberId)
    })
  }

  /** Undoes each partition's last commit if it is under `ms` old, as if the coordinator died before replicating it. */
  lose(ms: number) {
    for (const [key, commits] of this.commits) {
      if ((commits.at(-1)?.at ?? -Infinity) <= this.clock.now - ms) continue
      const { topic, partition } = commits.pop()!
      this.onChange?.({ topic, partition, offset: Math.max(0, this.get(key)) })
    }
  }

  deleteTopic(topic: string) {
    for (const key of this.commits.keys()) if (key.startsWith(`${topic}-`)) this.commits.delete(key)
  }
}
