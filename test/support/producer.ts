/**
 * Produces records at a steady rate to every partition in turn, and notes each acknowledged record, so that a
 * test can check later that all were handled. The producer is idempotent and sends one request at a time, because a plain
 * kafkajs producer writes records twice when a broker dies.
 */
import { Kafka, logLevel, type Producer } from 'kafkajs'
import type { KafkaAddress } from './kafka'
import { type RecordAt, recordKey } from './ledger'
import { now, sleep, until } from './wait'

export class SteadyProducer {
  /** The records that the broker has acknowledged, by `recordKey`. */
  readonly acked = new Map<string, RecordAt & { at: number }>()
  /** When the latest record was acknowledged, in ms of `now()`. */
  ackedAt = 0
  private producer: Producer | undefined
  private loop: Promise<void> | undefined
  running = false
  private turn = 0

  constructor(
    private readonly kafka: KafkaAddress,
    /** The partition count of each topic that gets records. Callers may change the map while the producer runs. */
    readonly topics: Map<string, number>,
    private readonly perSecond = 60,
    /** The time between two Produce requests, in ms. */
    private readonly everyMs = 50,
  ) {}

  async start(): Promise<void> {
    await this.connect()
    this.running = true
    this.loop = this.work()
  }

  async stop(): Promise<void> {
    this.running = false
    await this.loop
    await this.producer?.disconnect()
    this.producer = undefined
  }

  /**
   * Replaces the kafkajs producer with a new one; call this after adding partitions to a topic. The old producer would keep
   * its metadata for minutes, and silently drop the records for partitions that it does not know.
   */
  async restart(): Promise<void> {
    // Connecting fails if a broker dies at that moment, so the restart is retried until it succeeds.
    await until('that the producer is connected', async () => {
      await this.stop()
      await this.start()
      return true
    })
  }

  private async connect(): Promise<void> {
    const kafka = new Kafka({
      clientId: 'steady-producer',
      brokers: this.kafka.brokers,
      ...this.kafka.credentials,
      logLevel: logLevel.NOTHING,
      requestTimeout: 5000,
      retry: { retries: 100, initialRetryTime: 100, maxRetryTime: 500 },
    })
    this.producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, allowAutoTopicCreation: false })
    await this.producer.connect()
  }

  private async work(): Promise<void> {
    const { everyMs } = this
    while (this.running) {
      const start = Date.now()
      try {
        await this.send(Math.max(1, Math.round((this.perSecond * everyMs) / 1000)))
      } catch {
        // After a failed send, the idempotent producer's sequence numbers or metadata may be wrong, so replace the producer.
        await this.producer?.disconnect().catch(() => {})
        await this.connect().catch(() => {})
      }
      await sleep(Math.max(0, everyMs - (Date.now() - start)))
    }
  }

  private async send(count: number): Promise<void> {
    const partitions = [...this.topics].flatMap(([topic, n]) =>
      Array.from({ length: n }, (_, partition) => ({ topic, partition })),
    )
    const messages = new Map<string, { partition: number; value: string }[]>()
    for (let i = 0; i < count && partitions.length > 0; i++) {
      const { topic, partition } = partitions[this.turn++ % partitions.length]!
      messages.set(topic, [...(messages.get(topic) ?? []), { partition, value: String(this.turn) }])
    }
    const topicMessages = [...messages].map(([topic, each]) => ({ topic, messages: each }))
    for (const { topicName: topic, partition, baseOffset } of await this.producer!.sendBatch({ topicMessages })) {
      const sent = messages.get(topic)!.filter(message => message.partition === partition)
      for (const i of sent.keys()) {
        const record = { topic, partition, offset: Number(baseOffset) + i, at: now() }
        this.acked.set(recordKey(record), record)
        this.ackedAt = record.at
      }
    }
  }
}
