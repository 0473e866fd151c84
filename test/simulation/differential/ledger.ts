// @ts-nocheck
// Checks each record that the consumer under test handles against the partition's log. Collects in `mistakes` the records that
// were skipped, repeated, or part of an aborted transaction. Also measures how long records waited although a worker was free.

export class Ledger {
  /** By `topic-partition`: the offsets of the handled records, in the order in which they were handled. */
  handled = {}
  /** By `topic-partition`: the offset from which the consumer is expected to continue. `add` checks each record against it. */
  positions = {}
  mistakes = []
  /** `working` holds the partitions for which a handler call is in progress, and `paused` those that the handler has paused. */
  working = new Set()
  paused = new Set()
  /** The total ms in which an unpaused partition had records waiting although the consumer had a free worker. */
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

  /**
   * Adds the time since the last update to `idleMs` if a worker was free while records waited, and then calls `change()`. To keep
   * `idleMs` exact, wrap in `update(() => ...)` everything that can start or end such a wait: new records, handler calls, pauses.
   */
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
