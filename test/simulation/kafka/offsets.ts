import type { Clock } from '../runtime/clock'

export type TopicOffsets = { topic: string; partitions: { partition: number; offset: number }[] }
/** One partition's new committed `offset`. `key` is `topic-partition`. */
export type Commit = { key: string; offset: number; memberId: string }
type Entry = { offset: number; at: number; before: Entry | undefined }

export class Offsets {
  /** By `topic-partition`: the committed `offset`, the time `at` of its commit, and the previous such entry (`before`). */
  readonly values = new Map<string, Entry>()
  /** Until this virtual time, OffsetFetch responses omit a random half of the requested partitions. Scenarios inject this fault. */
  incompleteUntil = -1
  constructor(
    private readonly clock: Clock,
    private readonly onCommit: (commit: Commit) => void,
  ) {}

  get(key: string) {
    return this.values.get(key)?.offset ?? -1
  }

  commit(memberId: string, topics: TopicOffsets[]) {
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) {
        const key = `${topic}-${partition}`
        const before = this.values.get(key)
        this.onCommit({ key, offset, memberId })
        this.values.set(key, { offset, at: this.clock.now, before: before && { ...before, before: undefined } })
      }
  }

  /** Undoes each partition's last commit if it is less than `ms` old, as if the coordinator died before replicating it. */
  lose(ms: number): string[] {
    const lost = [...this.values].filter(([, { at }]) => at > this.clock.now - ms)
    for (const [key, { before }] of lost) {
      if (before) this.values.set(key, before)
      else this.values.delete(key)
    }
    return lost.map(([key]) => key)
  }

  deleteTopic(topic: string) {
    for (const key of [...this.values.keys()]) if (key.startsWith(`${topic}-`)) this.values.delete(key)
  }
}
