// One broker's fetch sessions (KIP-227), by the rules of Kafka's FetchManager.
import { errors, type Request } from './protocol'

type Wanted = Request<'Fetch'>['topics'][number]['partitions'][number]
type Found = { error: number; end: number; start: number; readReplica: number; records: Buffer }

/** A partition of a request or session, and the bounds of its log as the last response gave them. */
export interface Cached {
  readonly topic: string
  wanted: Wanted
  end: number
  start: number
}

/** What one request reads, and how it is answered. */
export interface FetchContext {
  readonly error: number
  readonly partitions: readonly Cached[]
  /** Called with the response. Returns its session id, and the partitions that it lists. */
  complete<Result extends Found>(results: Map<Cached, Result>, isThrottled: boolean): [number, Map<Cached, Result>]
}

export interface SessionRules {
  /** `max.incremental.fetch.session.cache.slots`. A broker whose slots are taken grants no session. */
  slots: number
  /** The chance that other clients have evicted a session before its next request. */
  evictionChance: number
  /** False as before Kafka 2.8, which moves partitions to the end even if they got no records (KAFKA-12330). */
  isFair: boolean
  /** Refuses each Fetch as a whole. */
  error?: number
}

const keyOf = (topic: string, partition: number) => `${topic}-${partition}`
const refused = (error: number): FetchContext => ({ error, partitions: [], complete: () => [0, new Map()] })

export class FetchSessions {
  private readonly sessions = new Map<number, { epoch: number; cached: Map<string, Cached> }>()
  private lastId = 0

  get size(): number {
    return this.sessions.size
  }

  clear(): void {
    this.sessions.clear()
  }

  contextOf(request: Request<'Fetch'>, rules: SessionRules, chance: (p: number) => boolean): FetchContext {
    const { sessionId: id, sessionEpoch: epoch } = request
    if (rules.error) return refused(rules.error)
    const isFull = epoch <= 0
    if (isFull || chance(rules.evictionChance)) this.sessions.delete(id)
    const session = isFull ? { epoch, cached: new Map<string, Cached>() } : this.sessions.get(id)
    if (!session) return refused(errors.fetchSessionIdNotFound)
    if (session.epoch !== epoch) return refused(errors.invalidFetchSessionEpoch)
    session.epoch++
    const { cached } = session
    for (const { topic, partitions } of request.topics)
      for (const wanted of partitions) {
        const key = keyOf(topic, wanted.partition)
        cached.set(key, { topic, end: -1, start: -1, ...cached.get(key), wanted })
      }
    for (const { topic, partitions } of request.forgotten) for (const id of partitions) cached.delete(keyOf(topic, id))
    const complete: FetchContext['complete'] = (results, isThrottled) => {
      if (isThrottled) return [isFull ? 0 : id, new Map()]
      const news = new Map([...results].filter(([each, found]) => update(each, found) || isFull))
      for (const [each, { records }] of isFull ? [] : news) {
        const key = keyOf(each.topic, each.wanted.partition)
        if ((records.length > 0 || !rules.isFair) && cached.delete(key)) cached.set(key, each)
      }
      if (!isFull) return [id, news]
      if (epoch < 0 || this.sessions.size >= rules.slots) return [0, news]
      this.sessions.set(++this.lastId, session)
      return [this.lastId, news]
    }
    return { error: 0, partitions: [...cached.values()], complete }
  }
}

/** Notes what a response reports of a partition. Returns whether that is news. */
function update(cached: Cached, { error, end, start, readReplica, records }: Found): boolean {
  const isNews = error !== 0 || records.length > 0 || readReplica >= 0 || end !== cached.end || start !== cached.start
  Object.assign(cached, { end: error ? -1 : end, start })
  return isNews
}
