// One Fetch request at a broker, which long-polls until it has `minBytes` or its `maxWait` is over. The partition's
// leader serves the request, or redirects the consumer to a replica in the consumer's own rack (KIP-392).
import type { ClockEvent } from '../runtime/clock'
import type { Link } from '../runtime/network'
import type { Broker } from './broker'
import type { Cluster, PendingFetch } from './cluster'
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

const empty = { error: 0, end: -1, stable: -1, start: -1, readReplica: -1, records: noBytes, aborted: [] }

export function fetch(request: Request<'Fetch'>, { broker, cluster, link, log, respond }: Context<'Fetch'>) {
  const { maxWait, minBytes, rack, readCommitted } = request
  const context = broker.sessions.contextOf(request, cluster.sessionRules, p => cluster.random.chance(p))
  if (context.error) log(`session ${request.sessionId}`, context.error)
  if (context.error) return respond({ error: context.error })
  // The requested partitions, each with what the latest attempt has found for it.
  const results = new Map(context.partitions.map(each => [each, { ...each.wanted, ...empty }]))
  const pending: PendingFetch = {
    broker,
    wants: ({ topic, id }) => context.partitions.some(each => each.topic === topic && each.wanted.partition === id),
    tryComplete,
  }
  let timer: ClockEvent | undefined
  tryComplete()

  function tryComplete(hasExpired = false) {
    let [isDue, size] = [hasExpired || cluster.ignoresMaxWait || maxWait <= 0 || results.size === 0, 0]
    for (const [{ topic }, p] of results) {
      Object.assign(p, empty, read(topic, p, size))
      size += p.records.length
      if (p.error || p.readReplica >= 0) isDue = true
    }
    if (isDue || size >= minBytes) return complete()
    cluster.delayedFetches.add(pending)
    timer ??= cluster.clock.at(cluster.clock.now + maxWait, null, link.id, () => tryComplete(true))
  }

  /** Returns one partition's part of the response. `size` is the number of record bytes already in the response. */
  function read(topic: string, { partition: id, leaderEpoch, offset, maxBytes }: Wanted, size: number) {
    const refused = cluster.refusals.fetch || cluster.leaderError(broker, topic, id)
    const partition = cluster.partition(topic, id)
    if (!partition) return { error: refused }
    // Since Fetch v11 a follower serves any consumer, even one without a rack. So a broker that has a replica of the
    // partition returns records instead of NOT_LEADER_OR_FOLLOWER.
    const mayServe = refused === errors.notLeader && partition.replicas.includes(broker.id)
    if (refused && !mayServe) return { error: refused === errors.notLeader ? cluster.noReplicaError : refused }
    const error = cluster.epochError(broker, topic, id, leaderEpoch)
    if (error) return { error }
    const end = cluster.endAt(partition, broker.id)
    if (offset > end || offset < partition.start) return { end, error: errors.offsetOutOfRange }
    const nearer = refused || !rack || rack === broker.rack ? [] : cluster.liveBrokers().filter(b => b.rack === rack)
    const replica = nearer.find(b => partition.replicas.includes(b.id) && cluster.endAt(partition, b.id) >= offset)
    if (replica) return { end, readReplica: replica.id }
    const stable = Math.min(end, partition.stable)
    const room = Math.min(maxBytes, request.maxBytes - size)
    const found = partition.read(offset, readCommitted ? stable : end, room, size === 0)
    return { end, stable, start: partition.start, ...found }
  }

  function complete() {
    cluster.delayedFetches.delete(pending)
    cluster.clock.cancel(timer)
    const throttleMs = cluster.fetchThrottleMs
    const [sessionId, listed] = context.complete(results, throttleMs > 0)
    if (cluster.logsFetches && throttleMs === 0) {
      const parts = [...results].map(([{ topic }, p]) => `${topic}-${p.partition}@${p.offset}: ${p.records.length}`)
      log(`within ${maxWait} ms, bytes of ${parts.join(', ')}`)
    }
    const { distortFetch = p => p } = cluster
    const topics: { topic: string; partitions: NonNullable<ReturnType<typeof distortFetch>>[] }[] = []
    for (const [{ topic }, p] of listed) {
      if (p.error) log(`${topic}-${p.partition}@${p.offset}`, p.error)
      if (!readCommitted) p.aborted = []
      if (topics.at(-1)?.topic !== topic) topics.push({ topic, partitions: [] })
      const distorted = distortFetch(p, broker)
      if (distorted) topics.at(-1)!.partitions.push(distorted)
    }
    respond({ throttleMs, sessionId, topics })
  }
}
