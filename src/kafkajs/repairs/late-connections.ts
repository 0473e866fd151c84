import type { KafkaJSBroker, KafkaJSCluster } from '../internals'
import type { Steps } from '../steps'

/**
 * Works around a bug of kafkajs. If the consumer disconnects during a call to the cluster, that call retries and opens
 * a new connection, so the process cannot exit. These steps stop the retries, and close the call's connections when
 * the call ends. They do neither if the service has called `connect()` again meanwhile.
 */
export function closeLateConnections({
  brokerPool,
}: KafkaJSCluster): Steps<KafkaJSCluster & KafkaJSCluster['brokerPool']> {
  /** Counts the calls of `disconnect()`, so that a cluster call can tell whether one happened while it ran. */
  let disconnects = 0
  let isDisconnected = false
  let callsInProgress = 0
  /** The latest `disconnect()`. It waits for pending responses, and then discards the sockets and the metadata. */
  let closing: Promise<unknown> | undefined
  let disconnectAgain: (() => Promise<void>) | undefined
  /** The brokers kafkajs forgot at `disconnect()`. A running call may reconnect them, so they must be closed again. */
  const forgotten = new Set<KafkaJSBroker>()

  /** Makes a call that can open a connection. With `failsIfLate`, it rejects if the consumer disconnects meanwhile. */
  async function track<Result>(call: () => Promise<Result>, { failsIfLate = false } = {}): Promise<Result> {
    const before = disconnects
    callsInProgress++
    const [outcome] = await Promise.allSettled([call()])
    callsInProgress--
    const isLate = isDisconnected && disconnects > before
    if (isLate) void Promise.allSettled([disconnectAgain?.(), ...[...forgotten].map(broker => broker.disconnect())])
    if (callsInProgress === 0) forgotten.clear()
    if (isLate && failsIfLate) throw disconnected()
    if (outcome.status === 'rejected') throw outcome.reason
    return outcome.value
  }

  return {
    disconnect(disconnect) {
      disconnects++
      isDisconnected = true
      disconnectAgain = disconnect
      if (callsInProgress > 0) for (const broker of Object.values(brokerPool.brokers)) forgotten.add(broker)
      const closed = disconnect()
      closing = closed.catch(() => {})
      return closed
    },
    connect(connect) {
      isDisconnected = false
      return track(() => closing?.then(() => connect()) ?? connect())
    },
    addMultipleTargetTopics: (subscribe, topics) => track(() => subscribe(topics)),
    refreshMetadataIfNecessary: refresh => track(refresh),
    // The caller would send a request to the coordinator found, and so connect again. Throwing prevents that.
    findGroupCoordinator: (find, options) => track(() => find(options), { failsIfLate: true }),
    retrier: (retry, attempt) =>
      retry((bail, count, ms) =>
        attempt(bail, count, ms).catch(error => {
          throw isDisconnected && callsInProgress > 0 ? disconnected() : error
        }),
      ),
  }
}

const disconnected = (): Error =>
  Object.assign(new Error('The consumer has disconnected'), { name: 'KafkaJSNonRetriableError', retriable: false })
