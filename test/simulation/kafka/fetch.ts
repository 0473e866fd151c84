// One Fetch request at a broker, which long-polls until it has `minBytes` or its `maxWait` is over. The partition's leader serves
// the request, or redirects the consumer to a replica in the consumer's own rack (KIP-392).
import type { ClockEvent } from '../runtime/clock'
import type { Link } from '../runtime/network'
import type { Broker } from './broker'
import type { Cluster, Partition, PendingFetch } from './cluster'
import type { AbortedTransaction } from './log'
import { type ApiName, errors, noBytes, type Request, type Response } from './protocol'

/** What the handler of a request is given besides the request. */
export interface Context<Name extends ApiName> {
  broker: Broker
  cluster: Cluster
  clientId: string
  link: Link
  log(text: string, error?: number): void
  respond(response: Response<Name>): void
}

type Wanted = Request<'Fetch'>['topics'][number]['partitions'][number]

const empty = {
  error: 0,
  end: -1,
  stable: -1,
  start: -1,
  readReplica: -1,
  records: noBytes,
  aborted: [] as AbortedTransaction[],
}

export class Fetch implements PendingFetch {
  readonly broker: Broker
  /** The requested partitions, each with what the latest attempt has found for it. */
  readonly topics: { topic: string; partitions: (Wanted & typeof empty)[] }[]
  private timer?: ClockEvent

  constructor(
    readonly request: Request<'Fetch'>,
    private readonly context: Context<'Fetch'>,
  ) {
    this.broker = context.broker
    this.topics = request.topics.map(t => ({ ...t, partitions: t.partitions.map(p => Object.assign(p, empty)) }))
  }

  wants({ topic, id }: Partition) {
    return this.topics.some(t => t.topic === topic && t.partitions.some(p => p.partition === id))
  }

  tryComplete(hasExpired = false) {
    const { cluster, link } = this.context
    const { maxWait, minBytes } = this.request
    let [isDue, size] = [hasExpired || maxWait <= 0 || this.topics.length === 0, 0]
    for (const { topic, partitions } of this.topics)
      for (const p of partitions) {
        Object.assign(p, empty, this.read(topic, p, size))
        size += p.records.length
        if (p.error || p.readReplica >= 0) isDue = true
      }
    if (isDue || size >= minBytes) return this.complete()
    if (cluster.delayedFetches.has(this)) return
    cluster.delayedFetches.add(this)
    this.timer = cluster.clock.at(cluster.clock.now + maxWait, null, link.id, () => this.tryComplete(true))
  }

  /** Returns one partition's part of the response. `size` is the number of record bytes that are in the response already. */
  private read(topic: string, { partition: id, offset, maxBytes }: Wanted, size: number) {
    const { broker, cluster } = this.context
    const { rack, readCommitted } = this.request
    const refused = cluster.refusals.fetch || cluster.leaderError(broker, topic, id)
    const log = cluster.partition(topic, id)
    if (!log) return { error: refused }
    // Since Fetch v11 a follower serves any consumer, even one without a rack. So a broker that has a replica of the partition
    // returns records instead of NOT_LEADER_OR_FOLLOWER.
    const mayServe = refused === errors.notLeader && log.replicas.includes(broker.id)
    if (refused && !mayServe) return { error: refused }
    const end = cluster.endAt(log, broker.id)
    if (offset > end || offset < log.start) return { end, error: errors.offsetOutOfRange }
    const readReplica = refused || !rack || rack === broker.rack ? undefined : this.replicaIn(rack, log, offset)
    if (readReplica) return { end, error: 0, readReplica: readReplica.id }
    const stable = Math.min(end, log.stable)
    const room = Math.min(maxBytes, this.request.maxBytes - size)
    const found = log.read(offset, readCommitted ? stable : end, room, size === 0)
    return { end, stable, start: log.start, error: 0, ...found }
  }

  private replicaIn(rack: string, log: Partition, offset: number) {
    const { cluster } = this.context
    return cluster
      .liveBrokers()
      .find(b => b.rack === rack && log.replicas.includes(b.id) && cluster.endAt(log, b.id) >= offset)
  }

  private describe() {
    const parts = this.topics.flatMap(t =>
      t.partitions.map(p => `${t.topic}-${p.partition}@${p.offset}: ${p.records.length}`),
    )
    return `within ${this.request.maxWait} ms, bytes of ${parts.join(', ')}`
  }

  private complete() {
    const { cluster, log, respond } = this.context
    cluster.delayedFetches.delete(this)
    cluster.clock.cancel(this.timer)
    if (cluster.logsFetches) log(this.describe())
    for (const { topic, partitions } of this.topics)
      for (const p of partitions) {
        if (p.error) log(`${topic}-${p.partition}@${p.offset}`, p.error)
        if (!this.request.readCommitted) p.aborted = []
      }
    respond({ topics: this.topics })
  }
}
