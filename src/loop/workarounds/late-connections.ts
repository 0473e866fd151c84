import type { KafkaJSBroker, KafkaJSCluster } from '../../kafkajs/internals'
import type { Steps } from '../../kafkajs/steps'

/**
 * Works around a bug of kafkajs. If the consumer disconnects during a call to the cluster, that call retries and opens
 * a new connection, so the process cannot exit. These steps cut the retries short, and close the connections when the
 * last call ends. They do neither if the application has called `connect()` again meanwhile.
 */
export function closeLateConnections({
  brokerPool,
}: KafkaJSCluster): Steps<KafkaJSCluster & Pick<KafkaJSCluster['brokerPool'], 'retrier'>> {
  /** Counts the calls of `disconnect()`, so that a cluster call can tell whether one happened while it ran. */
  let disconnects = 0
  let isDisconnected = false
  let callsInProgress = 0
  let hasLateCallEnded = false
  /** A `disconnect()` in progress. It waits for pending responses, and then discards the sockets and the metadata. */
  let closing: Promise<unknown> | undefined
  let disconnectAgain: (() => Promise<void>) | undefined
  /** The brokers kafkajs forgot at `disconnect()`. A running call may reconnect them, so they must be closed again. */
  const forgotten = new Set<KafkaJSBroker>()

  /**
   * Runs a call that can open a connection. The call is late if the consumer disconnects while it runs.
   * - `failsIfLate` makes a late call reject.
   * - `isContinued` says that kafkajs makes another call if this call succeeds. The connections are then not closed
   *   yet, because the next call would open them again.
   */
  async function track<Result>(
    call: () => Promise<Result>,
    { failsIfLate = false, isContinued = false } = {},
  ): Promise<Result> {
    const before = disconnects
    callsInProgress++
    const [outcome] = await Promise.allSettled([call()])
    callsInProgress--
    const isLate = isDisconnected && disconnects > before
    hasLateCallEnded ||= isLate
    // All calls share the connections, so they are closed only after the last call. Otherwise another call would fail.
    const isLast = callsInProgress === 0 && !(isContinued && outcome.status === 'fulfilled')
    if (isLast) await cleanUp()
    if (isLate && failsIfLate) throw disconnected()
    if (outcome.status === 'rejected') throw outcome.reason
    return outcome.value
  }

  async function cleanUp(): Promise<void> {
    const mustClose = hasLateCallEnded && isDisconnected
    const brokers = [...forgotten]
    hasLateCallEnded = false
    forgotten.clear()
    if (mustClose) await Promise.allSettled([disconnectAgain?.(), ...brokers.map(broker => broker.disconnect())])
  }

  return {
    disconnect(disconnect) {
      disconnects++
      isDisconnected = true
      disconnectAgain = disconnect
      if (callsInProgress > 0) for (const broker of Object.values(brokerPool.brokers)) forgotten.add(broker)
      const closed = disconnect()
      // Clear `closing` when the disconnect has ended. Otherwise a later `connect()` would still wait a microtask for
      // it, and the `subscribe()` that follows would run first.
      const end = () => {
        if (closing === ended) closing = undefined
      }
      const ended = closed.then(end, end)
      closing = ended
      return closed
    },
    connect(connect) {
      isDisconnected = false
      return track(() => closing?.then(() => connect()) ?? connect())
    },
    addMultipleTargetTopics: (subscribe, topics) => track(() => subscribe(topics)),
    metadata: (load, options) => track(() => load(options), { isContinued: true }),
    refreshMetadataIfNecessary: refresh => track(refresh),
    // The caller would send a request to the coordinator found, and so connect again. Throwing prevents that.
    findGroupCoordinator: (find, options) => track(() => find(options), { failsIfLate: true }),
    retrier: (retry, attempt) =>
      retry((bail, count, ms) =>
        attempt(bail, count, ms).catch(error => {
          // Allow one retry, because the first attempt may have failed only because `disconnect()` closed its socket.
          // The application may still want the result: if it calls `connect()` without awaiting `disconnect()`, the
          // disconnect reaches the cluster after that `connect()`.
          throw isDisconnected && callsInProgress > 0 && count > 0 ? disconnected() : error
        }),
      ),
  }
}

const disconnected = (): Error =>
  Object.assign(new Error('The consumer has disconnected'), { name: 'KafkaJSNonRetriableError', retriable: false })
