// What surrounds a random service: the records that are produced for it, and its database, which notes what is done.
import type { KafkaMessage, TopicPartition } from 'kafkajs'
import { partitionKey } from '../../../support/history'
import type { Partition } from '../../kafka/cluster'
import { createRandom, mix, type Random } from '../../runtime/random'
import { range, sleep } from '../helpers'
import type { Testbed } from '../testbed'
import { readsFromBeginning, type Spec } from './choices'

/** When the first pods have started, and when the database of a service that `fails` goes away. */
export const [warmMs, failureAt] = [10_000, 15_000]
const awayMs = { never: 0, rarely: 0, 'brief outage': 500, outage: 6000, 'one partition': 40_000 }

export interface Produced {
  readonly at: number
  /** False if the group need not handle it: it is aborted or deleted, or lies before the group's start. */
  isDue: boolean
  doneAt?: number
}

export class World {
  /** By partition and offset. */
  readonly records = new Map<string, Produced[]>()
  /** By partition, the offset after the last record that the database has got. */
  readonly store = new Map<string, number>()
  /** By partition, the offset that the group had committed before the first pod started. */
  readonly firstCommits = new Map<string, number>()
  /** Draws the load. Its seed is not the simulation's, so that both sides of a comparison get the same records. */
  readonly random: Random
  repeated = 0
  unfinished = 0
  producedBatches = 0
  /** When a record was last done. */
  doneAt = 0
  /** By partition and producer, how the open transaction will end. */
  private readonly outcomes = new Map<Partition, Map<number, 'commit' | 'abort'>>()
  private readonly incidents = new Set<string>()
  private awaySince: number | undefined

  constructor(
    readonly sim: Testbed,
    readonly spec: Spec,
    readonly seed: number,
  ) {
    this.random = createRandom(mix(seed, 22))
  }

  produce(log: Partition, count: number): void {
    const { sim, spec, random } = this
    const producer = spec.log.includes('transactions') ? random.int(-1, 1) : -1
    const outcomes = this.outcomes.get(log) ?? new Map()
    this.outcomes.set(log, outcomes)
    if (producer >= 0 && !outcomes.has(producer)) outcomes.set(producer, random.pick(['commit', 'abort']))
    const isDue = spec.readUncommitted || outcomes.get(producer) !== 'abort'
    const records = this.recordsOf(log.key)
    for (const offset of range(count, log.end)) records[offset] = { at: sim.now, isDue }
    if (isDue) this.unfinished += count
    this.producedBatches++
    sim.cluster.produce(log.topic, log.id, count, { size: spec.recordBytes, producer })
    if (producer < 0) return
    if (random.chance(0.4)) this.endTransaction(log, producer)
    else if (sim.now > 0) setTimeout(() => this.endTransaction(log, producer), random.int(1, 200))
  }

  private endTransaction(log: Partition, producer: number): void {
    const marker = this.outcomes.get(log)?.get(producer)
    if (!marker) return
    this.outcomes.get(log)!.delete(producer)
    this.producedBatches++
    this.sim.cluster.produce(log.topic, log.id, 1, { producer, marker })
  }

  /** Gives the backlog its history: ends its transactions, removes records, and commits for an earlier consumer. */
  age(log: Partition): void {
    const { sim, spec, random } = this
    for (const producer of [0, 1]) this.endTransaction(log, producer)
    const keepsEmpty = spec.log === 'emptied batches'
    if (keepsEmpty || spec.log.includes('compaction')) log.compact(() => random.chance(0.7), { keepsEmpty })
    if (spec.retention) log.start = random.int(0, log.end)
    const committed = spec.start.startsWith('commit') && random.chance(0.7) ? random.int(0, log.end >> 1) : -1
    if (committed >= 0) sim.commit(log.id, committed, log.topic)
    this.firstCommits.set(log.key, committed)
    const start = committed >= 0 ? committed : readsFromBeginning(spec) ? 0 : log.end
    const left = new Set(log.batches.flatMap(({ offsets }) => offsets))
    this.recordsOf(log.key).forEach((record, offset) => {
      if (!record.isDue || (offset >= Math.max(start, log.start) && left.has(offset))) return
      record.isDue = false
      this.unfinished--
    })
  }

  recordsOf(key: string): Produced[] {
    if (!this.records.has(key)) this.records.set(key, [])
    return this.records.get(key)!
  }

  /** True the first time that one record in `oneIn` comes. It goes by the offset, so all sides meet the same ones. */
  meets(what: string, oneIn: number, at: TopicPartition, messages: KafkaMessage[]): boolean {
    const salt = mix(mix(this.seed, oneIn), at.partition)
    return messages.some(({ offset }) => {
      if (mix(salt, Number(offset)) % oneIn !== 0) return false
      const name = `${what} ${partitionKey(at)}@${offset}`
      return !this.incidents.has(name) && this.incidents.add(name)
    })
  }

  /** Writes some records to the database at once, which takes a twentieth of `workMs` for each further one. */
  async write(at: TopicPartition, messages: KafkaMessage[]): Promise<void> {
    const { sim, spec } = this
    const [key, last] = [partitionKey(at), Number(messages.at(-1)!.offset)]
    let ms = spec.workMs * (1 + (messages.length - 1) / 20)
    if (spec.slow === 'one partition' && at.partition === 0) ms += 100
    if (spec.slow === 'rarely' && this.meets('slow', 50, at, messages)) ms += 2000
    // A correct service calls `heartbeat()` several times in a session.
    const wait = (ms: number) => sleep(Math.min(ms, spec.sessionTimeout / 3))
    if (this.isAway(at) || (spec.fails === 'rarely' && this.meets('error', 40, at, messages))) {
      if (spec.failsAfterMs > 0) await wait(spec.failsAfterMs)
      throw new Error('the database is away')
    }
    if (ms > 0) await wait(ms * (0.5 + mix(last, 7) / 2 ** 32))
    for (const { offset } of messages) {
      const record = this.recordsOf(key)[Number(offset)]!
      if (record.doneAt !== undefined) this.repeated++
      else if (record.isDue) this.unfinished--
      record.doneAt ??= sim.now
    }
    this.doneAt = sim.now
    this.store.set(key, last + 1)
  }

  private isAway({ partition }: TopicPartition): boolean {
    const { sim, spec } = this
    if (sim.now < failureAt || (spec.fails === 'one partition' && partition !== 0)) return false
    this.awaySince ??= sim.now
    return sim.now < this.awaySince + awayMs[spec.fails]
  }

  /** Notes a seek back: the service wants these records again, so they are unfinished and no repeats. */
  wantsAgain(key: string, from: number): void {
    this.recordsOf(key).forEach((record, offset, records) => {
      if (offset < from || record.doneAt === undefined) return
      records[offset] = { at: this.sim.now, isDue: record.isDue }
      if (record.isDue) this.unfinished++
    })
  }
}
