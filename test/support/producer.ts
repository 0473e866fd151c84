/**
 * Produces records at a steady rate to every partition in turn, and notes each acknowledged record, so that a test can
 * check later that all were handled. The producer is idempotent and sends one request at a time, because a stock
 * kafkajs producer writes records twice when a broker dies.
 */
import type { Producer } from 'kafkajs'
import { clientOf } from './broker-view'
import { groupBy } from './history'
import type { KafkaAddress } from './kafka/types'
import { type RecordAt, recordKey } from './ledger'
import { now, sleep } from './wait'

export class SteadyProducer {
  /** The records that the broker has acknowledged, by `recordKey`. */
  readonly acked = new Map<string, RecordAt & { at: number }>()
  /** When the latest record was acknowledged, in ms of `now()`. */
  ackedAt = 0
  /** A partition that gets one of `every` so many records, besides its turns. */
  busy: { topic: string; partition: number; every: number } | null = null
  private written = 0
  private loop: Promise<void> | undefined
  private running = false
  private turn = 0

  constructor(
    private readonly kafka: KafkaAddress,
    /** The partition count of each topic that gets records. */
    readonly topics: Map<string, number>,
    private readonly perSecond = 24,
    /** The time between two Produce requests, in ms. */
    private readonly everyMs = 250,
  ) {}

  start(): void {
    this.running = true
    this.loop = this.work()
  }

  async stop(): Promise<void> {
    this.running = false
    await this.loop
  }

  /**
   * Changes a topic's partition count; 0 ends its traffic. This takes a new kafkajs producer, because the old one would
   * keep its metadata for minutes, and silently drop the records for partitions that it does not know.
   */
  async setPartitions(topic: string, count: number): Promise<void> {
    const wasRunning = this.running
    await this.stop()
    if (count > 0) this.topics.set(topic, count)
    else this.topics.delete(topic)
    if (wasRunning) this.start()
  }

  private async work(): Promise<void> {
    const retry = { retries: 100, initialRetryTime: 100, maxRetryTime: 500 }
    while (this.running) {
      const client = clientOf(this.kafka, { clientId: 'steady-producer', requestTimeout: 5000, retry })
      const producer = client.producer({ idempotent: true, maxInFlightRequests: 1, allowAutoTopicCreation: false })
      try {
        await producer.connect()
        while (this.running) await Promise.all([this.send(producer), sleep(this.everyMs)])
      } catch {
        // After a failed send, the idempotent producer's sequence numbers or metadata may be wrong, so it is replaced.
        await sleep(this.everyMs)
      }
      await producer.disconnect().catch(() => {})
    }
  }

  private async send(producer: Producer): Promise<void> {
    const partitions = [...this.topics].flatMap(([topic, length]) =>
      Array.from({ length }, (_, partition) => ({ topic, partition, value: 'x' })),
    )
    const length = Math.max(1, Math.round((this.perSecond * this.everyMs) / 1000))
    const { busy } = this
    const records = Array.from({ length }, () =>
      busy && this.written++ % busy.every === 0
        ? { topic: busy.topic, partition: busy.partition, value: 'x' }
        : partitions[this.turn++ % partitions.length]!,
    )
    const topicMessages = [...groupBy(records, ({ topic }) => topic)].map(([topic, messages]) => ({ topic, messages }))
    for (const { topicName: topic, partition, baseOffset } of await producer.sendBatch({ topicMessages })) {
      this.ackedAt = now()
      for (const i of records.filter(each => each.topic === topic && each.partition === partition).keys()) {
        const record = { topic, partition, offset: Number(baseOffset) + i, at: this.ackedAt }
        this.acked.set(recordKey(record), record)
      }
    }
  }
}
