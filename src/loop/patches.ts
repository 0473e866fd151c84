// Wraps the methods of one consumer's cluster object and of its connections. Each method is wrapped once, in this file,
// with its steps listed in the order in which they are called. The file of each step says why it is needed, and
// docs/maintainers/architecture.md lists all that is patched.

import { failedAssumptions } from '../kafkajs/assumptions'
import type { KafkaJSCluster, KafkaJSConnection } from '../kafkajs/internals'
import { guardLogger } from '../kafkajs/loggers'
import { type Step, type Steps, wrap } from '../kafkajs/steps'
import { withSharedReplicas } from './requests/metadata-response'
import type { BuildPool, SocketSteps } from './sockets/socket'
import { tolerateGoneTopics } from './workarounds/gone-topics'
import { stopIdlePolling } from './workarounds/idle-queues'
import { closeLateConnections } from './workarounds/late-connections'
import { resetOnReconnect } from './workarounds/reconnects'
import { shareConnect } from './workarounds/seed-broker'
import type { ServiceFunctions } from './workarounds/service-functions'

/** The steps that the package's loop adds to the methods of kafkajs' cluster object. */
export interface LoopSteps extends Steps<Pick<KafkaJSCluster, 'connect' | 'disconnect' | 'findGroupCoordinator'>> {
  /**
   * Whether a run is using the connections, so that `disconnect()` must leave them open. kafkajs stops the consumer
   * before it disconnects, so such a run was started after the application had called `disconnect()`.
   */
  needsConnections?(): boolean
}

/** Creates those workarounds that keep state for one cluster object. */
export const workaroundsFor = (cluster: KafkaJSCluster, functions?: ServiceFunctions) => ({
  late: closeLateConnections(cluster),
  goneTopics: tolerateGoneTopics(),
  functions,
})

type Workarounds = ReturnType<typeof workaroundsFor>

/** @param loop is called anew for each wrapped call, because a consumer can fall back to kafkajs' loop later */
export function patchCluster(
  cluster: KafkaJSCluster,
  workarounds: Workarounds,
  sockets: { disconnect(): void },
  loop: () => LoopSteps = () => ({}),
): void {
  const { late, goneTopics } = workarounds
  const closeSockets: Step<KafkaJSCluster['disconnect']> = next => {
    sockets.disconnect()
    return next()
  }
  wrap(cluster, 'connect', [next => loop().connect?.(next) ?? next(), late.connect, shareConnect()])
  wrap(cluster, 'disconnect', [
    next => loop().disconnect?.(next) ?? next(),
    // This is the only step that can end the call early.
    async next => (loop().needsConnections?.() ? undefined : next()),
    late.disconnect,
    closeSockets,
  ])
  wrap(cluster, 'findGroupCoordinator', [
    (next, options) => loop().findGroupCoordinator?.(next, options) ?? next(options),
    late.findGroupCoordinator,
  ])
  wrap(cluster, 'refreshMetadataIfNecessary', [late.refreshMetadataIfNecessary])
  wrap(cluster, 'addMultipleTargetTopics', [goneTopics.addMultipleTargetTopics, late.addMultipleTargetTopics])
  wrap(cluster, 'metadata', [late.metadata])
  wrap(cluster.brokerPool, 'connect', [shareConnect()])
  wrap(cluster.brokerPool, 'retrier', [late.retrier])
  guardLogger(cluster.logger)
  guardLogger(cluster.brokerPool.logger)
  const logger = guardLogger({ ...cluster.rootLogger })
  wrap(cluster.brokerPool, 'createBroker', [(create, options) => create({ ...options, logger })])
}

/**
 * Patches each connection that kafkajs builds from now on. Returns the function with which this package builds the
 * connections for its own sockets.
 */
export function patchPools({ connectionPoolBuilder: builder }: KafkaJSCluster, workarounds: Workarounds): BuildPool {
  const build = builder.build.bind(builder)
  const { functions } = workarounds
  const buildPool: BuildPool = async (address, stepsOfSocket) => {
    const built = await (address || !functions ? build(address) : functions.call('brokers', build))
    for (const [i, connection] of built.pool.entries())
      patchConnection(connection, workarounds, i === 0 ? stepsOfSocket : undefined)
    return built
  }
  builder.build = address => buildPool(address)
  return buildPool
}

function patchConnection(
  connection: KafkaJSConnection,
  allWorkarounds: Workarounds,
  socket: SocketSteps | undefined,
): void {
  const isAsAssumed = failedAssumptions({ connection }).length === 0
  const workarounds = isAsAssumed ? allWorkarounds : undefined
  const reconnects = workarounds && resetOnReconnect(connection)
  wrap(connection, 'connect', [socket?.refuseIfClosed, reconnects?.connect, workarounds?.functions?.connect])
  wrap(connection, 'disconnect', [reconnects?.disconnect])
  // On one of this package's sockets, `Wire` replaces these methods.
  wrap(connection, 'send', [workarounds?.goneTopics.send, workarounds && withSharedReplicas])
  const { requestQueue } = connection
  const idle = workarounds && stopIdlePolling(connection)
  wrap(requestQueue, 'scheduleCheckPendingRequests', [idle?.scheduleCheckPendingRequests])
  wrap(requestQueue, 'scheduleRequestTimeoutCheck', [idle?.scheduleRequestTimeoutCheck])
  wrap(requestQueue, 'sendSocketRequest', [idle?.sendSocketRequest])
  wrap(requestQueue, 'destroy', [idle?.destroy])
  workarounds?.functions?.guardSasl(connection)
  guardLogger(connection.logger)
  guardLogger(connection.requestQueue?.logger)
}
