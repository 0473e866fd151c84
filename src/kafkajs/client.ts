// What kafkajs does not pass to an assigner, but does pass to each connection pool of the consumer.

import type { CrashEvent, KafkaJSCluster } from './internals'

const unconnectedPool = async ({ connectionPoolBuilder }: KafkaJSCluster) =>
  connectionPoolBuilder?.build?.({ host: 'localhost', port: 1 })

export async function clientIdOf(cluster: KafkaJSCluster): Promise<string> {
  return (await unconnectedPool(cluster))?.clientId ?? ''
}

/** Listens to the consumer's CRASH event, ahead of the service's listeners, which may ask for `status()`. */
export async function onCrashEvent(cluster: KafkaJSCluster, listener: (crash: CrashEvent) => void): Promise<void> {
  const emitter = (await unconnectedPool(cluster))?.pool?.[0]?.requestQueue?.instrumentationEmitter?.emitter
  emitter?.prependListener('consumer.crash', ({ payload }) => listener(payload))
}
