// @ts-nocheck
// One Fetch request at a broker, which long-polls until it has `minBytes` or its `maxWait` is over. The partition's leader serves
// the request, or redirects the consumer to a replica in the consumer's own rack (KIP-392).
import { errors } from './protocol'

const empty = { end: -1, stable: -1, start: -1, readReplica: -1, records: Buffer.alloc(0), aborted: [] }

export class Fetch {
  constructor(request, context) {
    Object.assign(this, request, context)
  }

  wants({ topic, id }) {
    return this.topics.some(t => t.topic === topic && t.partitions.some(p => p.partition === id))
  }

  tryComplete(hasExpired = false) {
    const { cluster } = this
    let [isDue, size] = [hasExpired || this.maxWait <= 0 || this.topics.length === 0, 0]
    for (const { topic, partitions } of this.topics)
      for (const p of partitions) {
        Object.assign(p, empty, this.read(topic, p, size))
        size += p.records.length
        if (p.error || p.readReplica >= 0) isDue = true
      }
    if (isDue || size >= this.minBytes) return this.complete()
    if (cluster.delayedFetches.has(this)) return
    cluster.delayedFetches.add(this)
    this.timer = cluster.clock.at(cluster.clock.now + this.maxWait, null, this.link.id, () => this.tryComplete(true))
  }

  /** Returns one partition's part of the response. `size` is the number of record bytes that are in the response already. */
  read(topic, { partition: id, offset, maxBytes }, size) {
    const { broker, cluster, rack } = this
    const refused = cluster.refusals.fetch || broker.leaderError(topic, id)
    const log = cluster.partition(topic, id)
    // Since Fetch v11 a follower serves any consumer, even one without a rack. So a broker that has a replica of the partition
    // returns records instead of NOT_LEADER_OR_FOLLOWER.
    const mayServe = refused === errors.notLeader && log.replicas.includes(broker.id)
    if (refused && !mayServe) return { error: refused }
    const end = cluster.endAt(log, broker.id)
    if (offset > end || offset < log.start) return { end, error: errors.offsetOutOfRange }
    const readReplica = refused || !rack || rack === broker.rack ? undefined : this.replicaIn(rack, log, offset)
    if (readReplica) return { end, error: 0, readReplica: readReplica.id }
    const stable = Math.min(end, log.stable)
    const room = Math.min(maxBytes, this.maxBytes - size)
    const found = log.read(offset, this.readCommitted ? stable : end, room, size === 0)
    return { end, stable, start: log.start, error: 0, ...found }
  }

  replicaIn(rack, log, offset) {
    const { cluster } = this
    return cluster
      .liveBrokers()
      .find(b => b.rack === rack && log.replicas.includes(b.id) && cluster.endAt(log, b.id) >= offset)
  }

  describe() {
    const parts = this.topics.flatMap(t =>
      t.partitions.map(p => `${t.topic}-${p.partition}@${p.offset}: ${p.records.length}`),
    )
    return `within ${this.maxWait} ms, bytes of ${parts.join(', ')}`
  }

  complete() {
    this.cluster.delayedFetches.delete(this)
    if (this.timer) this.timer.cancelled = true
    this.cluster.onFetch?.(this)
    for (const { topic, partitions } of this.topics)
      for (const p of partitions) {
        if (p.error) this.log(`${topic}-${p.partition}@${p.offset}`, p.error)
        if (!this.readCommitted) p.aborted = []
      }
    this.respond({ topics: this.topics })
  }
}
