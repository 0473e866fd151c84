// Reads the client id and the event emitter from a connection pool, because kafkajs does not pass them to an assigner.

import type { CrashEvent, KafkaJSCluster } from './internals'

const unconnectedPool = async ({ connectionPoolBuilder }: KafkaJSCluster) =>
  connectionPoolBuilder.build({ host: 'localhost', port: 1 })

export async function clientIdOf(cluster: KafkaJSCluster): Promise<string> {
  return (await unconnectedPool(cluster))?.clientId ?? ''
}

/** Listens to the consumer's CRASH event. It runs before the application's listeners, which may call `status()`. */
export async function onCrashEvent(cluster: KafkaJSCluster, listener: (crash: CrashEvent) => void): Promise<void> {
  const emitter = (await unconnectedPool(cluster))?.pool?.[0]?.requestQueue?.instrumentationEmitter?.emitter
  emitter?.prependListener('consumer.crash', ({ payload }) => listener(payload))
}
