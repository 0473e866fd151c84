// The eachMessage and eachBatch handlers of a scenario's consumers. They report each record's start and end.
import type { Consumer, EachBatchPayload, EachMessagePayload, KafkaMessage, Offsets, TopicPartition } from 'kafkajs'
import { partitionKey } from '../../../support/history'
import { sleep } from '../../runtime/clock'
import { createRandom, mix, type Random } from '../../runtime/random'
import type { PodFacts, World } from './world'

export class Handlers {
  throwNext = false
  /** Whether an error has kept eachBatch from committing the records that it had finished. */
  hasSkippedCommit = false
  /** The offsets that a kafkajs producer shares with the consumers of its Kafka instance. */
  sharedOffsets: Record<string, Record<string, string>> = {}
  private readonly random: Random

  constructor(
    private readonly sim: World,
    private readonly member: PodFacts,
  ) {
    this.random = createRandom(mix(sim.seed, 100 + member.spec.who))
  }

  forRun(consumer: Consumer) {
    const { each, autoResolve } = this.sim.config
    if (each === 'message') return { eachMessage: (payload: EachMessagePayload) => this.message(payload, consumer) }
    return { eachBatch: (payload: EachBatchPayload) => this.batch(payload), eachBatchAutoResolve: autoResolve }
  }

  private async work({ topic, partition }: TopicPartition, message: KafkaMessage, calledAt: number) {
    const { random, member } = this
    const { config, recorder } = this.sim
    if (member.gone) member.wasActiveAfterStop = true
    const call = recorder.started(member, { topic, partition, offset: Number(message.offset) }, calledAt)
    await sleep(random.chance(config.slowProbability) ? config.slowMs : config.handlerMs * (0.5 + random.next()))
    const fails = this.throwNext || Boolean(member.spec.isBroken)
    this.throwNext = false
    recorder.ended(call, fails)
    if (!fails) return this.sim.logs.finished(call, message)
    this.hasSkippedCommit = !config.autoCommit && config.each === 'batch'
    if (this.hasSkippedCommit) recorder.note('cannotCommit', member)
    throw new Error('the handler failed')
  }

  private async message({ topic, partition, message }: EachMessagePayload, consumer: Consumer) {
    const { config, recorder } = this.sim
    await this.work({ topic, partition }, message, recorder.now())
    if (config.autoCommit) return
    // kafkajs ignores commitOffsets() after stop().
    if (this.member.stopping) recorder.note('cannotCommit', this.member)
    const offset = after(message)
    const offsets = { topics: [{ topic, partitions: [{ partition, offset }] }] }
    await this.commit(offsets, () => consumer.commitOffsets([{ topic, partition, offset }]))
  }

  private async batch(payload: EachBatchPayload) {
    const { batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary } = payload
    const { topic, partition } = batch
    const { autoCommit, autoResolve, commitsIfNecessary, commitsUncommitted, transactions } = this.sim.config
    const calledAt = this.sim.recorder.now()
    let last: KafkaMessage | undefined
    for (const message of batch.messages) {
      // Leave the batch early only without eachBatchAutoResolve. With that option, stock kafkajs would resolve the
      // whole batch after an early return, and so skip the remaining records.
      if (!autoResolve && (!isRunning() || isStale())) break
      await this.work(batch, message, calledAt)
      resolveOffset(message.offset)
      last = message
      // heartbeat() rejects when the partition is revoked. The handler then leaves the loop instead of throwing, so
      // that the code after the loop can still commit the records handled so far.
      try {
        await heartbeat()
      } catch {
        break
      }
      if (autoCommit || commitsIfNecessary) await commitOffsetsIfNecessary()
    }
    if (autoCommit || commitsIfNecessary || !last) return
    const offsets = commitsUncommitted
      ? payload.uncommittedOffsets()
      : { topics: [{ topic, partitions: [{ partition, offset: after(last) }] }] }
    if (transactions) this.sendOffsets(offsets)
    else await this.commit(offsets, () => commitOffsetsIfNecessary(offsets))
  }

  /** Awaits `send()`, which commits `offsets`, and then checks that the coordinator has stored them or newer ones. */
  private async commit({ topics }: Offsets, send: () => Promise<void>) {
    const { sim, member } = this
    const began = sim.recorder.now()
    await send()
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) {
        const key = partitionKey({ topic, partition })
        // The consumer may skip a commit if nothing was read, it is stopping, or the partition is no longer its own.
        if (offset === '0' || member.stopping || !sim.exists(key) || !sim.owns(member, key)) continue
        if (sim.group.offsets.get(key) >= Number(offset)) continue
        if (sim.recorder.hasCommitted(member, key, ({ at }) => at > began)) continue
        sim.fail('commit resolved too early', `${member.name} is told that ${key}@${offset} is committed`, member)
      }
  }

  /** Simulates a producer's `transaction.sendOffsets()`: stores offsets at the coordinator, bypassing the consumer. */
  private sendOffsets({ topics }: Offsets) {
    const { sim, sharedOffsets } = this
    const entry = sim.inGroup(this.member)
    if (!entry) return sim.recorder.note('cannotCommit', this.member)
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) {
        sim.group.offsets.commit([{ topic, partitions: [{ partition, offset: Number(offset) }] }], entry.id)
        if (sim.config.transactions !== 'elsewhere')
          sharedOffsets[topic] = { ...sharedOffsets[topic], [partition]: offset }
      }
  }
}

const after = (message: KafkaMessage) => String(Number(message.offset) + 1)
