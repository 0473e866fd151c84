import { failedAssumptions } from '../assumptions'
import type { KafkaJSCluster } from '../internals'
import { tolerateGoneTopics } from './gone-topics'
import { stopIdlePolling } from './idle-queues'
import { closeLateConnections } from './late-connections'
import { resetOnReconnect } from './reconnects'
import type { ServiceFunctions } from './service-functions'

/**
 * Applies this folder's workarounds for bugs of kafkajs to one consumer's cluster object, and to every connection that
 * it builds from now on. Other consumers and producers are not affected.
 */
export function repair(cluster: KafkaJSCluster, functions?: ServiceFunctions): void {
  closeLateConnections(cluster)
  const repairs = [functions?.guard, resetOnReconnect, stopIdlePolling, tolerateGoneTopics(cluster)]
  const { connectionPoolBuilder: builder } = cluster
  const build = builder.build.bind(builder)
  builder.build = async options => {
    const built = await (options || !functions ? build(options) : functions.call('brokers', build))
    for (const connection of built.pool)
      if (failedAssumptions({ connection }).length === 0) for (const apply of repairs) apply?.(connection)
    return built
  }
}
