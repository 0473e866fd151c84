import { failedAssumptions } from '../assumptions'
import type { KafkaJSCluster } from '../internals'
import { tolerateGoneTopics } from './gone-topics'
import { stopIdlePolling } from './idle-queues'
import { closeLateConnections } from './late-connections'
import { resetOnReconnect } from './reconnects'
import { closeSilentConnections } from './silent-connections'
import { retryTokenProviders } from './token-providers'

/**
 * Applies this folder's workarounds for bugs of kafkajs to one consumer's cluster object, and to every connection that it builds
 * from now on. Other consumers and producers are not affected.
 *
 * @param sessionMs returns the consumer's session timeout in ms, or 0 while that is unknown
 */
export function repair(cluster: KafkaJSCluster, sessionMs: () => number): void {
  closeLateConnections(cluster)
  const repairs = [
    resetOnReconnect,
    stopIdlePolling,
    retryTokenProviders,
    closeSilentConnections(sessionMs),
    tolerateGoneTopics(cluster),
  ]
  const { connectionPoolBuilder: builder } = cluster
  const build = builder.build.bind(builder)
  builder.build = async options => {
    const built = await build(options)
    for (const connection of built.pool)
      if (failedAssumptions({ connection }).length === 0) for (const apply of repairs) apply(connection)
    return built
  }
}
