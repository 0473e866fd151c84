/** The brokers, topics and producer of a chaos run: a test that injects random faults while consumer groups read (see run.ts). */
import { type Admin, Kafka, logLevel } from 'kafkajs'
import type { KafkaNode, RunningKafka } from '../kafka'
import type { SteadyProducer } from '../producer'
import type { BrokerProxy } from '../proxy'
import { until } from '../wait'

/** Faults add partitions to this topic, but never delete it. */
export const mainTopic = 'chaos'

export const clusterOptions = {
  nodes: 3,
  brokerSessionMs: 6000,
  properties: {
    'min.insync.replicas': '2',
    // With a single partition of __consumer_offsets, all groups have the same coordinator, so a broker fault hits them equally.
    'offsets.topic.num.partitions': '1',
  },
} as const

export class Cluster {
  /** @param kafka has `credentials` that send the producer and the admin client through `proxies`. */
  constructor(
    readonly kafka: RunningKafka,
    private readonly proxies: BrokerProxy[],
    private readonly producer: SteadyProducer,
  ) {}

  /** Maps each existing topic to its partition count. */
  get topics(): Map<string, number> {
    return this.producer.topics
  }

  /** Runs `action` with a new admin client, because a reused client keeps failing after a topic has been deleted. */
  async withAdmin<T>(action: (admin: Admin) => Promise<T>): Promise<T> {
    const { brokers, credentials } = this.kafka
    const patience = { requestTimeout: 5000, retry: { retries: 2, initialRetryTime: 50 } }
    const admin = new Kafka({ brokers, ...credentials, ...patience, logLevel: logLevel.NOTHING }).admin()
    try {
      await admin.connect()
      return await action(admin)
    } finally {
      await admin.disconnect()
    }
  }

  coordinator(): Promise<KafkaNode> {
    return this.until('that the group has a coordinator', async admin => {
      const { topics } = await admin.fetchTopicMetadata({ topics: ['__consumer_offsets'] })
      return this.kafka.nodes.find(({ id }) => id === topics[0]!.partitions[0]!.leader)
    })
  }

  /** Finds the active controller in the brokers' logs. With KRaft, a Metadata response names a random broker instead. */
  async controller(): Promise<KafkaNode> {
    const logs = await Promise.all(this.kafka.nodes.map(node => node.log()))
    const epochs = logs.map(log => Number([...log.matchAll(/the active controller at epoch (\d+)/g)].at(-1)?.[1] ?? 0))
    if (epochs.every(epoch => epoch === 0)) throw new Error('no broker has logged that it is the active controller')
    return this.kafka.nodes[epochs.indexOf(Math.max(...epochs))]!
  }

  /**
   * Freezes the broker with SIGSTOP until `wait` resolves. Meanwhile the producer's proxy to that broker refuses connections,
   * so that the producer fails fast and keeps writing to the other brokers. If the producer hung, there would be no records
   * to show whether the consumers hang too.
   */
  async whileFrozen(node: KafkaNode, wait: () => Promise<void>): Promise<void> {
    const proxy = this.proxies[node.id - 1]!
    proxy.close()
    await node.pause()
    await wait()
    await node.resume()
    await proxy.open()
  }

  /** Waits until all replicas are in sync. Only then can another broker fail without making partitions unavailable. */
  async inSync(): Promise<void> {
    await this.until('that all replicas are in sync', async admin => {
      const { topics } = await admin.fetchTopicMetadata({ topics: [mainTopic, '__consumer_offsets'] })
      return topics.every(({ partitions }) => partitions.every(({ isr, replicas }) => isr.length === replicas.length))
    })
  }

  async growMainTopic(): Promise<void> {
    const count = this.topics.get(mainTopic)! + 1
    await this.until(`that ${mainTopic} has ${count} partitions`, async admin => {
      const { topics } = await admin.fetchTopicMetadata({ topics: [mainTopic] })
      if (topics[0]!.partitions.length === count) return true
      await admin.createPartitions({ topicPartitions: [{ topic: mainTopic, count }] })
      return false
    })
    this.topics.set(mainTopic, count)
    await this.producer.restart()
  }

  async deleteTopic(topic: string): Promise<void> {
    this.topics.delete(topic)
    await this.producer.restart()
    await this.until(`that ${topic} is deleted`, async admin => {
      if (!(await admin.listTopics()).includes(topic)) return true
      await admin.deleteTopics({ topics: [topic] })
      return false
    })
  }

  private until<T>(what: string, probe: (admin: Admin) => Promise<T | undefined | false>): Promise<T> {
    return until(what, () => this.withAdmin(probe), { everyMs: 500 })
  }
}
