// @ts-nocheck
// The eachMessage and eachBatch handlers of a scenario's consumers. They report the start and end of each record to `checker`
// (record-invariants.ts), which detects lost and repeated records.
import { sleep } from '../runtime/clock'
import { createRandom, mix } from '../runtime/random'

export class Handlers {
  throwNext = false
  constructor(member) {
    this.member = member
    this.config = member.config
    this.checker = member.sim.checker
    this.random = createRandom(mix(member.sim.seed, 99 + member.id))
  }

  forRun() {
    if (this.config.each === 'message') return { eachMessage: payload => this.message(payload) }
    return { eachBatch: payload => this.batch(payload), eachBatchAutoResolve: this.config.autoResolve }
  }

  async work(topic, partition, message, batchAt = this.member.clock.now) {
    const { config, checker, random } = this
    const done = checker.handlerStarted(this.member, `${topic}-${partition}`, Number(message.offset), batchAt)
    const slow = random.chance(config.slowProbability)
    await sleep(slow ? config.slowMs : config.handlerMs * (0.5 + random.next()))
    const fails = this.throwNext
    this.throwNext = false
    done(!fails)
    if (fails) throw new Error('the handler failed')
  }

  async message({ topic, partition, message }) {
    await this.work(topic, partition, message)
    if (this.config.autoCommit) return
    const offset = after(message)
    await this.commit([{ topic, partition, offset }], () =>
      this.member.consumer.commitOffsets([{ topic, partition, offset }]),
    )
  }

  async batch({ batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary, uncommittedOffsets }) {
    const { topic, partition } = batch
    const { autoCommit, autoResolve, commitsIfNecessary } = this.config
    let last = null
    const batchAt = this.member.clock.now
    for (const message of batch.messages) {
      // Leave the batch early only without eachBatchAutoResolve. With that option, stock kafkajs would resolve the whole batch
      // after an early return, and so skip the remaining records.
      if (!autoResolve && (!isRunning() || isStale())) break
      await this.work(topic, partition, message, batchAt)
      resolveOffset(message.offset)
      last = message
      // heartbeat() rejects when the partition is revoked. The handler then leaves the loop instead of throwing, so that the code
      // after the loop can still commit the records handled so far.
      try {
        await heartbeat()
      } catch {
        break
      }
      if (autoCommit || commitsIfNecessary) await commitOffsetsIfNecessary()
    }
    if (autoCommit || commitsIfNecessary || !last) return
    const offsets = this.config.commitsUncommitted
      ? uncommittedOffsets()
      : { topics: [{ topic, partitions: [{ partition, offset: after(last) }] }] }
    if (this.config.transactions) return this.member.sendOffsets(offsets)
    const list = offsets.topics.flatMap(t => t.partitions.map(p => ({ topic: t.topic, ...p })))
    await this.commit(list, () => commitOffsetsIfNecessary(offsets))
  }

  /** Awaits `send()`, which commits the offsets in `list`, and then checks that the coordinator has really stored those offsets. */
  async commit(list, send) {
    const began = this.member.clock.now
    await send()
    for (const { topic, partition, offset } of list)
      this.checker.checkExplicitCommit(this.member, `${topic}-${partition}`, Number(offset), began)
  }
}

const after = message => String(Number(message.offset) + 1)
