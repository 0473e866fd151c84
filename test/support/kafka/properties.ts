import type { KafkaOptions } from './types'

/** Broker properties that apply whether Kafka runs as a process or in a container. */
export function commonProperties(id: number, { nodes = 1, racks, properties }: KafkaOptions): Record<string, string> {
  const replication = String(nodes)
  const rack = racks?.[id - 1]
  return {
    // Frequent heartbeats shorten the start: a broker serves clients only after the controller has processed one.
    'broker.heartbeat.interval.ms': '500',
    // By default an idle controller writes two empty records a second, which every node has to replay.
    'metadata.max.idle.interval.ms': '0',
    // With one __consumer_offsets partition, all groups have the same coordinator, so a broker fault hits them equally.
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'offsets.topic.replication.factor': replication,
    'transaction.state.log.replication.factor': replication,
    'transaction.state.log.min.isr': '1',
    'share.coordinator.state.topic.replication.factor': replication,
    'share.coordinator.state.topic.min.isr': '1',
    'default.replication.factor': replication,
    'min.insync.replicas': '1',
    'auto.create.topics.enable': 'false',
    // The default of 128 MB does not always fit into a test broker's 256 MB heap, and the broker then fails to start.
    'log.cleaner.dedupe.buffer.size': String(8 * 2 ** 20),
    'group.initial.rebalance.delay.ms': '0',
    'group.min.session.timeout.ms': '1000',
    ...(rack === undefined ? {} : { 'broker.rack': rack }),
    ...properties,
  }
}

/** Whether clients need TLS or SASL. Only the test that has asked for those has the credentials. */
export const isSecured = ({ properties }: KafkaOptions) => Boolean(properties?.['listener.security.protocol.map'])

/** Each thread of a broker wakes up several times a second. Tests need few of them; benchmarks keep the defaults. */
export const fewThreads = { 'num.io.threads': '2', 'num.network.threads': '1' }

/**
 * Returns the broker properties that make node `id` both a broker and a KRaft controller.
 * @param controllers the host:port of every node's controller listener, in the order of the node ids.
 */
export const kraftProperties = (id: number, controllers: string[]) => ({
  'node.id': String(id),
  'process.roles': 'broker,controller',
  'controller.listener.names': 'CONTROLLER',
  'controller.quorum.voters': controllers.map((address, i) => `${i + 1}@${address}`).join(','),
})
