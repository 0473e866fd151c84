// The test oracle: compares the records that a random service handles with the partitions' logs.

export class Ledger {
  /** By partition: the offsets in the order in which they were handled. */
  handled = {}
  /** By partition: the offset from which the next record is expected. */
  positions = {}
  mistakes = []
  /** The partitions that are in a handler, and those that are paused. */
  working = new Set()
  paused = new Set()
  /** For how long a worker was free while a partition had records for it. */
  idleMs = 0
  calls = 0
  updatedAt = 0

  constructor({ clock, cluster, group }, { consumer: { fromBeginning, readUncommitted }, run }) {
    Object.assign(this, { clock, readUncommitted, workers: run.partitionsConsumedConcurrently })
    this.logs = new Map(cluster.partitions.map(log => [log.key, log]))
    for (const { key, end } of cluster.partitions) {
      const committed = group.offsets.get(key)
      this.handled[key] = []
      this.positions[key] = committed >= 0 ? committed : fromBeginning ? 0 : end
    }
  }

  due(key) {
    return this.logs.get(key).nextRecord(this.positions[key], this.readUncommitted)
  }
  get unread() {
    return [...this.logs.keys()].filter(key => this.due(key) !== undefined)
  }

  /** Adds up the idle time so far, then applies a `change` that may start or end an idle period. */
  update(change) {
    const { working, paused, clock } = this
    const isReady = key => !working.has(key) && !paused.has(key)
    if (working.size < this.workers && this.unread.some(isReady)) this.idleMs += clock.now - this.updatedAt
    this.updatedAt = clock.now
    change?.()
  }

  add(key, offset) {
    const due = this.due(key)
    const kind = offset < this.positions[key] ? 'repeated' : offset > due ? 'skipped' : 'from an aborted transaction'
    if (offset !== due) this.mistakes.push({ key, kind, text: `${key}@${offset} in place of ${due ?? 'nothing'}` })
    this.handled[key].push(offset)
    this.positions[key] = offset + 1
  }

  /** Makes the consumer seek to `offset`, or to the start of the log if `offset` lies before that start. */
  seek(consumer, key, offset) {
    const { topic, id, start } = this.logs.get(key)
    this.update(() => (this.positions[key] = Math.max(start, offset)))
    consumer.seek({ topic, partition: id, offset: String(this.positions[key]) })
  }
}
