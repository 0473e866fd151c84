// Watches a service's own eachMessage or eachBatch, and tells the recorder which record it works on.
import type { EachBatchPayload, EachMessagePayload, KafkaMessage, Offsets, TopicPartition } from 'kafkajs'
import { partitionKey, type RecordAt } from '../../support/history'
import { type Call, idOf, type Recorder } from './recorder'

/** A running call of a handler, which is taken to work on one of its records at a time. */
interface Running {
  current?: Call | undefined
  startNext(): Call | undefined
}

export class HandlerCalls {
  private readonly running = new Set<Running>()

  constructor(
    private readonly recorder: Recorder,
    private readonly member: { name: string },
  ) {}

  /** Notes that the running handler is done with the records up to `offset`. */
  finish({ offset, ...partition }: RecordAt): void {
    for (const call of this.running)
      if (call.current && partitionKey(call.current) === partitionKey(partition)) this.advance(call, offset)
  }

  /** Notes that the service asks for a commit. A running handler thereby says that it is done with those records. */
  commits({ topics }: Offsets): void {
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) this.finish({ topic, partition, offset: Number(offset) - 1 })
  }

  async eachMessage(payload: EachMessagePayload, handle: () => unknown) {
    await this.call(payload, [payload.message], handle, () => true)
  }

  /** Calls `handle` with a payload that notes which records are resolved, by the handler or by `autoResolve`. */
  async eachBatch(payload: EachBatchPayload, autoResolve: boolean, handle: (payload: EachBatchPayload) => unknown) {
    const { topic, partition, messages } = payload.batch
    let isLeftEarly = false
    const leavesIf = (leaves: boolean) => {
      isLeftEarly ||= leaves
      return leaves
    }
    const watched: EachBatchPayload = {
      ...payload,
      isRunning: () => !leavesIf(!payload.isRunning()),
      isStale: () => leavesIf(payload.isStale()),
      resolveOffset: offset => {
        this.finish({ topic, partition, offset: Number(offset) })
        payload.resolveOffset(offset)
      },
      commitOffsetsIfNecessary: offsets => {
        if (offsets?.topics) this.commits(offsets)
        return payload.commitOffsetsIfNecessary(offsets)
      },
    }
    const resolvesAll = () => autoResolve && !isLeftEarly
    await this.call(payload.batch, messages, () => handle(watched), resolvesAll)
  }

  private async call(
    partition: TopicPartition,
    messages: KafkaMessage[],
    handle: () => unknown,
    resolvesAll: () => boolean,
  ) {
    const { recorder, member } = this
    const waiting = messages.map(message => idOf(partition, message)).reverse()
    const calledAt = recorder.now()
    const startNext = () => (waiting.length > 0 ? recorder.started(member, waiting.pop()!, calledAt) : undefined)
    const call = { current: startNext(), startNext }
    this.running.add(call)
    try {
      await handle()
      if (resolvesAll()) this.advance(call, Infinity)
    } finally {
      if (call.current) recorder.ended(call.current, true)
      this.running.delete(call)
    }
  }

  private advance(call: Running, lastOffset: number): void {
    while (call.current && call.current.offset <= lastOffset) {
      this.recorder.ended(call.current, false)
      call.current = call.startNext()
    }
  }
}
