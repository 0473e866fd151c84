import type { KafkaJSBroker, KafkaJSCluster } from '../internals'

/** The calls of a starting consumer, and of `describeGroup()`, that connect to a broker. */
const connecting = ['connect', 'refreshMetadataIfNecessary', 'findGroupCoordinator'] as const

/**
 * kafkajs' bug: a call that is under way when a consumer disconnects goes on retrying, connects it again, and the process does
 * not exit. Here such a call is not retried, and what it has opened is closed, unless the consumer was connected again.
 */
export function closeLateConnections(cluster: KafkaJSCluster): void {
  /** How often the consumer has disconnected, and whether that was the last thing that it did. */
  let disconnects = 0
  let isDisconnected = false
  let underWay = 0
  const { brokerPool } = cluster
  /** kafkajs forgets its brokers when it disconnects, also one that a call under way has just connected again. */
  const forgotten = new Set<KafkaJSBroker>()
  const disconnect = cluster.disconnect.bind(cluster)
  cluster.disconnect = () => {
    disconnects++
    isDisconnected = true
    if (underWay > 0) for (const broker of Object.values(brokerPool.brokers)) forgotten.add(broker)
    return disconnect()
  }

  for (const name of connecting) {
    const call = cluster[name].bind(cluster) as (...args: unknown[]) => Promise<never>
    cluster[name] = async (...args: unknown[]) => {
      if (name === 'connect') isDisconnected = false
      const before = disconnects
      underWay++
      const [outcome] = await Promise.allSettled([call(...args)])
      underWay--
      const isLate = isDisconnected && disconnects > before
      if (isLate) void Promise.allSettled([disconnect(), ...[...forgotten].map(broker => broker.disconnect())])
      if (underWay === 0) forgotten.clear()
      // The caller's next request would connect again.
      if (isLate && name === 'findGroupCoordinator') throw disconnected()
      if (outcome.status === 'rejected') throw outcome.reason
      return outcome.value
    }
  }

  const retry = brokerPool.retrier
  brokerPool.retrier = attempt =>
    retry((bail, count, ms) =>
      attempt(bail, count, ms).catch(error => {
        throw isDisconnected && underWay > 0 ? disconnected() : error
      }),
    )
}

const disconnected = (): Error =>
  Object.assign(new Error('The consumer has disconnected'), { name: 'KafkaJSNonRetriableError', retriable: false })
