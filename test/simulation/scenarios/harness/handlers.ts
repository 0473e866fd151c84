// The eachMessage and eachBatch handlers of a scenario's consumers. They report each record's start and end.
import type { Consumer, EachBatchPayload, EachMessagePayload, KafkaMessage, Offsets, TopicPartition } from 'kafkajs'
import { partitionKey, recordKey } from '../../../support/history'
import { type Call, idOf } from '../../driver/recorder'
import { sleep } from '../../runtime/clock'
import { createRandom, mix, type Random } from '../../runtime/random'
import type { Member } from './member'
import type { Sessions } from './sessions'
import type { World } from './world'

export class Handlers {
  throwNext = false
  /** Until this time the handler fails, as if its database were away. */
  failsUntil = -1
  /** The offsets that a kafkajs producer shares with the consumers of its Kafka instance. */
  sharedOffsets: Record<string, Record<string, string>> = {}
  /** By partition: how often the handler has failed in a row. */
  private readonly failures = new Map<string, number>()
  private readonly random: Random

  constructor(
    private readonly sim: World & { sessions: Sessions },
    private readonly member: Member,
  ) {
    this.random = createRandom(mix(sim.seed, 100 + member.spec.who))
    if (sim.config.commitsEvery > 1 || this.neverCommits) sim.recorder.mayLeaveUncommitted.add(member.name)
  }

  private get neverCommits() {
    return this.sim.config.start?.by === 'store' && !this.sim.config.autoCommit
  }

  get hasUsedUpRetries() {
    return Math.max(...this.failures.values()) > this.sim.config.retries
  }

  forRun(consumer: Consumer) {
    const { each, autoResolve } = this.sim.config
    const eachMessage = (payload: EachMessagePayload) => this.message(payload, consumer)
    const eachBatch = (payload: EachBatchPayload) => this.batch(payload)
    return each === 'message' ? { eachMessage } : { eachBatch, eachBatchAutoResolve: autoResolve }
  }

  private async work(partition: TopicPartition, message: KafkaMessage, calledAt: number) {
    const { random, member, sim } = this
    const { clock, config, recorder } = sim
    if (member.gone) member.wasActiveAfterStop = true
    const call = recorder.started(member, idOf(partition, message), calledAt)
    const usualMs = random.chance(config.slowProbability) ? config.slowMs : config.handlerMs * (0.5 + random.next())
    const ms = sim.slowRecords.get(recordKey(call)) ?? usualMs
    if (ms !== usualMs) sim.changed(ms)
    // A member whose handler exceeds this limit leaves the group.
    const limitMs = config.options.maxPollIntervalMs ?? Infinity
    if (ms > limitMs) clock.at(clock.now + limitMs, null, 3, () => sim.sessions.mayLose(member))
    await sleep(ms)
    const fails = this.throwNext || clock.now < this.failsUntil || Boolean(member.spec.isBroken)
    this.throwNext = false
    recorder.ended(call, fails)
    const key = partitionKey(call)
    this.failures.set(key, fails ? (this.failures.get(key) ?? 0) + 1 : 0)
    if (!fails) return call
    member.faults.add(clock.now, clock.now)
    throw new Error('the handler failed')
  }

  private async message({ topic, partition, message }: EachMessagePayload, consumer: Consumer) {
    const { config, recorder } = this.sim
    await this.work({ topic, partition }, message, recorder.now())
    const offset = after(message)
    if (config.autoCommit || this.neverCommits || Number(offset) % config.commitsEvery > 0) return
    const offsets = { topics: [{ topic, partitions: [{ partition, offset }] }] }
    await this.commit(offsets, () => consumer.commitOffsets([{ topic, partition, offset }]))
  }

  private async batch(payload: EachBatchPayload) {
    const { batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary } = payload
    const { topic, partition } = batch
    const { autoCommit, autoResolve, commitsIfNecessary, commitsUncommitted, transactions } = this.sim.config
    const calledAt = this.sim.recorder.now()
    let last: Call | undefined
    for (const message of batch.messages) {
      // Leave the batch early only without eachBatchAutoResolve. With that option, stock kafkajs would resolve the
      // whole batch after an early return, and so skip the remaining records.
      if (!autoResolve && (!isRunning() || isStale())) break
      last = await this.work(batch, message, calledAt)
      resolveOffset(message.offset)
      if (autoCommit || commitsIfNecessary) await commitOffsetsIfNecessary()
      // heartbeat() rejects when the partition is revoked. The handler then leaves the loop instead of throwing, so
      // that the code after the loop can still commit the records handled so far.
      try {
        await heartbeat()
      } catch {
        break
      }
    }
    if (autoCommit || commitsIfNecessary || this.neverCommits || !last) return
    const offsets = commitsUncommitted
      ? payload.uncommittedOffsets()
      : { topics: [{ topic, partitions: [{ partition, offset: after(last) }] }] }
    // Only the broker can fence a transaction with offsets from an earlier membership: the consumer has no part in it.
    const isFenced = !commitsUncommitted && this.member.newAt > calledAt
    if (!transactions) await this.commit(offsets, () => commitOffsetsIfNecessary(offsets))
    else if (!isFenced) this.sendOffsets(offsets)
  }

  /** Awaits `send()`, which commits `offsets`, and then checks that the coordinator has stored them or newer ones. */
  private async commit({ topics }: Offsets, send: () => Promise<void>) {
    const { sim, member } = this
    const began = sim.recorder.now()
    await send()
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) {
        const key = partitionKey({ topic, partition })
        // The consumer may skip a commit if nothing was read, or the partition is no longer its own.
        if (offset === '0' || !sim.exists(key) || !sim.owns(member, key)) continue
        if (sim.group.offsets.get(key) >= Number(offset)) continue
        if (sim.recorder.hasCommitted(member, key, ({ at }) => at > began)) continue
        sim.fail('commit resolved too early', `${member.name} is told that ${key}@${offset} is committed`, { member })
      }
  }

  /**
   * Simulates a producer's `transaction.sendOffsets()`: stores offsets at the coordinator, bypassing the consumer. Does
   * nothing if the coordinator does not know the member, for example while it loads.
   */
  private sendOffsets({ topics }: Offsets) {
    const { sim, sharedOffsets } = this
    const entry = sim.inGroup(this.member)
    if (!entry || sim.memberOf(entry.id) !== this.member) return
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) {
        sim.group.offsets.commitTransaction([{ topic, partitions: [{ partition, offset: Number(offset) }] }], entry.id)
        if (sim.config.transactions !== 'elsewhere')
          sharedOffsets[topic] = { ...sharedOffsets[topic], [partition]: offset }
      }
  }
}

const after = ({ offset }: Call | KafkaMessage) => String(Number(offset) + 1)
