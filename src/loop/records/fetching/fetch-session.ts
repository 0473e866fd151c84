import { byTopic, nameOf } from '../../../cluster/by-topic'
import { type FetchedPartition, type FetchRequest, type FetchResponse, withoutRecords } from '../../../cluster/requests'
import { now } from '../../../support/timing'
import type { PartitionState } from '../partition-state'
import type { RunState } from '../state'

/** The epochs of a request that lists all its partitions: one that opens a session, and one that wants none. */
const opening = 0
const sessionless = -1
const maxEpoch = 2 ** 31 - 1

/** What the broker was last asked about a partition. It has no reference to the partition's state, which may end. */
export interface Asked {
  readonly name: string
  readonly topic: string
  readonly partition: number
  /** The `index` of the `PartitionState`, which changes if the member loses the partition and gets it again. */
  readonly index: number
  readonly fetchOffset: bigint
  /** Without the epoch, a former leader would go on serving this consumer, even if it no longer gets new records. */
  readonly currentLeaderEpoch: number
  readonly maxBytes: number
  /** The result while the broker has no news: no records, and the ends of the log as it last reported them. */
  readonly noNews: FetchedPartition
  /** The number of the last request whose response has named the partition. */
  answeredIn: number
}

/** The response for one partition. `result` is undefined if the broker has left the partition out. */
export interface Answer {
  readonly asked: Asked
  readonly result: (FetchedPartition & { error?: unknown }) | undefined
}

/**
 * The partitions of the latest Fetch on one connection. In a *fetch session* (KIP-227) the broker remembers them too. A
 * request then lists only what has changed, and a response only the partitions that have news. If the broker grants no
 * session, or has dropped it, the next request lists all partitions.
 */
export class FetchSession {
  readonly asked = new Map<string, Asked>()
  /** The partitions of the latest request that need an answer even if they have no news. */
  private due: readonly Asked[] = []
  private id = 0
  private epoch: number
  private requests = 0
  /** When the last response came that had all the news of the session's partitions, by `now()`. */
  private newsAt = 0

  /** @param isWanted false for a connection that is too rarely used to take up one of the broker's few sessions */
  constructor(
    private readonly run: Pick<RunState, 'cluster' | 'service'>,
    private readonly isWanted: boolean,
  ) {
    this.epoch = isWanted ? opening : sessionless
  }

  /** The session of a request that ends this one; null if the broker keeps none. */
  get closing(): FetchRequest['session'] | null {
    return this.id ? { id: this.id, epoch: sessionless, forgotten: [] } : null
  }

  includes({ name, index }: PartitionState): boolean {
    return this.asked.get(name)?.index === index
  }

  /** Whether the latest request has asked for the partition at its present fetch offset. */
  isAtOffsetOf({ name, index, buffer }: PartitionState): boolean {
    const asked = this.asked.get(name)
    return asked?.index === index && asked.fetchOffset === buffer.fetchOffset
  }

  /** When a response last implied that the partition's log ends where an earlier one has said; 0 if none has. */
  confirmedAt(state: PartitionState): number {
    return this.isAtOffsetOf(state) && this.asked.get(state.name)!.noNews.highWatermark >= 0n ? this.newsAt : 0
  }

  /** Whether the next request would ask the same about the partition as the latest. */
  isUpToDate(state: PartitionState): boolean {
    return this.isAtOffsetOf(state) && this.asked.get(state.name)!.currentLeaderEpoch === this.leaderEpochOf(state)
  }

  /**
   * Makes the next request, for the partitions `due` and `unchanged`. The latter must be `isUpToDate()`.
   *
   * @param batchBytes the limit for each partition that may have a backlog
   */
  next(
    due: readonly PartitionState[],
    unchanged: ReadonlySet<PartitionState>,
    batchBytes: number,
  ): Pick<FetchRequest, 'topics' | 'session'> {
    const { asked, id, epoch } = this
    const changed: Asked[] = []
    this.requests++
    this.due = due.map(state => {
      const { mayHaveBacklog, fetchLimit } = state.buffer
      const maxBytes = Math.min(
        fetchLimit ?? Infinity,
        mayHaveBacklog ? batchBytes : this.run.service.maxBytesPerPartition,
      )
      if (!this.isUpToDate(state) || asked.get(state.name)!.maxBytes !== maxBytes)
        changed.push(this.ask(state, maxBytes))
      return asked.get(state.name)!
    })
    const dropped = asked.size > due.length + unchanged.size ? this.dropAllBut([...due, ...unchanged]) : []
    const isFull = epoch <= opening
    const forgotten = byTopic(isFull ? [] : dropped, ({ partition }) => partition)
    return { topics: byTopic(isFull ? asked.values() : changed, each => each), session: { id, epoch, forgotten } }
  }

  private ask(state: PartitionState, maxBytes: number): Asked {
    const { name, topic, partition, index, buffer } = state
    const asked = {
      name,
      topic,
      partition: partition.id,
      index,
      fetchOffset: buffer.fetchOffset,
      currentLeaderEpoch: this.leaderEpochOf(state),
      maxBytes,
      noNews: this.asked.get(name)?.noNews ?? withoutRecords(partition.id),
      answeredIn: 0,
    }
    this.asked.set(name, asked)
    if (this.isWanted) state.fetchSession = this
    return asked
  }

  private dropAllBut(states: readonly PartitionState[]): Asked[] {
    const names = new Set(states.map(({ name }) => name))
    const dropped = [...this.asked.values()].filter(({ name }) => !names.has(name))
    for (const { name } of dropped) this.asked.delete(name)
    return dropped
  }

  private leaderEpochOf({ topic, partition }: PartitionState): number {
    return this.run.cluster.partitions(topic)[partition.id]?.leaderEpoch ?? -1
  }

  /** Returns the answers for the partitions that were `due`, have news, or were left out. */
  received({ errorCode, sessionId, responses, clientSideThrottleTime }: FetchResponse): Answer[] {
    const wasFull = this.epoch <= opening
    this.id = this.isWanted && !errorCode ? sessionId : 0
    if (this.id) this.epoch = (this.epoch % maxEpoch) + 1
    else this.restart()
    // The broker has dropped the session, and has not looked at any partition.
    if (errorCode && !wasFull) return []
    const answers: Answer[] = []
    for (const { topic, partitions } of responses)
      for (const result of partitions) {
        const asked = this.asked.get(nameOf(topic, result.partition))
        if (!asked || asked.answeredIn === this.requests) continue
        asked.answeredIn = this.requests
        asked.noNews.highWatermark = result.error ? -1n : result.highWatermark
        asked.noNews.lastStableOffset = result.error ? -1n : result.lastStableOffset
        answers.push({ asked, result })
      }
    // An empty response can also be how the broker enforces a quota.
    const silenceIsNoNews = !wasFull && !(clientSideThrottleTime > 0 && answers.length === 0)
    if (silenceIsNoNews) this.newsAt = now()
    for (const asked of silenceIsNoNews ? this.due : this.asked.values())
      if (asked.answeredIn !== this.requests)
        answers.push({ asked, result: silenceIsNoNews ? asked.noNews : undefined })
    return answers
  }

  /**
   * Makes the next request list all partitions, and replace the session. That is needed if a request has failed,
   * because the broker may or may not have noted its changes.
   */
  restart(): void {
    if (this.isWanted) this.epoch = opening
  }
}
