// @ts-nocheck
export class Offsets {
  /** By `topic-partition`: the committed `offset`, the time `at` of its commit, and the previous such entry (`before`). */
  values = new Map()
  /** Until this virtual time, OffsetFetch responses omit a random half of the requested partitions. Scenarios inject this fault. */
  incompleteUntil = -1
  constructor(clock, onCommit) {
    Object.assign(this, { clock, onCommit })
  }

  get(key) {
    return this.values.get(key)?.offset ?? -1
  }

  commit(memberId, topics) {
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) {
        const key = `${topic}-${partition}`
        const before = this.values.get(key)
        this.onCommit({ key, offset, before: before?.offset, memberId })
        this.values.set(key, { offset, at: this.clock.now, before: before && { ...before, before: undefined } })
      }
  }

  /** Undoes each partition's last commit if it is less than `ms` old, as if the coordinator died before replicating it. */
  lose(ms) {
    for (const [key, { at, before }] of this.values)
      if (at > this.clock.now - ms) {
        if (before) this.values.set(key, before)
        else this.values.delete(key)
      }
  }

  deleteTopic(topic) {
    for (const key of [...this.values.keys()]) if (key.startsWith(`${topic}-`)) this.values.delete(key)
  }
}
