/**
 * The internals of kafkajs that this package uses: for each kafkajs object, the paths of the properties that must
 * exist. They are checked before the package takes over a consumer. If a property is missing, the warning
 * `fallback-to-kafkajs` names it, and kafkajs runs its own consume loop. The exceptions:
 * - `connection` is checked for each new connection. If that check fails, the connection silently goes without the
 *   fixes in `workarounds/`.
 * - The fallback itself needs `cluster.findGroupCoordinator`, and `cluster.connectionPoolBuilder.build`, which
 *   kafkajs 1 lacks. Without those methods, `kafka.consumer()` throws.
 * - There is no fallback for what else `socket.ts` calls, because every request needs it: `createBroker`, a pool's
 *   `pool` and `send`, a connection's `connect`, `send` and `isConnected`, and the requests of `Broker`.
 * - `Broker.lookupRequest` is not checked. Without it `groupInstanceId` is not sent, and static.test.ts
 *   fails.
 * - `cluster.findBroker` and `cluster.fetchTopicsOffset` are not checked, because only the plain assigner wraps them.
 * - Properties that `internals.ts` marks as optional, such as `metadataMaxAge`, are not checked either.
 */
const assumptions = {
  modules: [
    ...['Runner', 'Batch', 'Decoder', 'decodeMessageSet'],
    ...['compression.lookupCodecByAttributes', 'protocolErrors.createErrorFromCode'],
  ],
  batch: ['firstOffset', 'lastOffset', 'messages', 'messagesWithinOffset', 'rawMessages'],
  cluster: [
    ...['connect', 'disconnect', 'findGroupCoordinator', 'refreshMetadataIfNecessary', 'addMultipleTargetTopics'],
    ...['metadata', 'committedOffsets', 'connectionPoolBuilder.build', 'rootLogger'],
    ...['brokerPool.connect', 'brokerPool.retrier', 'brokerPool.createBroker'],
    ...['brokerPool.brokers', 'brokerPool.metadata'],
  ],
  connection: [
    ...['send', 'connect', 'disconnect', 'isConnected', 'rejectRequests', 'chunks', 'bytesBuffered', 'bytesNeeded'],
    ...['requestQueue.scheduleCheckPendingRequests', 'requestQueue.pending'],
    ...['requestQueue.scheduleRequestTimeoutCheck', 'requestQueue.sendSocketRequest', 'requestQueue.inflight'],
  ],
  runner: [
    ...['start', 'stop', 'commitOffsets', 'onCrash', 'retrier', 'logger.error'],
    ...['instrumentationEmitter.emit', 'instrumentationEmitter.emitter.listenerCount'],
    ...['fetchManager.start', 'fetchManager.stop', 'fetchManager.getFetchers'],
    ...['eachMessage', 'eachBatch', 'eachBatchAutoResolve', 'autoCommit', 'heartbeatInterval'],
  ],
  consumerGroup: [
    ...['getNodeIds', 'seek', 'pause', 'resume', 'logger.info', 'assigners', 'topicsSubscribed', 'topicConfigurations'],
    ...['subscriptionState.assign', 'subscriptionState.isPaused'],
    ...['sessionTimeout', 'rebalanceTimeout', 'autoCommitInterval', 'autoCommitThreshold'],
    ...['minBytes', 'maxBytes', 'maxBytesPerPartition', 'maxWaitTime', 'isolationLevel', 'rackId'],
  ],
}

type Objects = Partial<Record<keyof typeof assumptions, unknown>>

/** Throws if the given kafkajs objects do not match `assumptions`. The error names the missing properties. */
export function assume(objects: Objects): void {
  const failed = failedAssumptions(objects)
  if (failed.length > 0) throw new Error(failed.join(', '))
}

/** Checks kafkajs objects against `assumptions`, and returns the paths that are missing, such as `runner.onCrash`. */
export const failedAssumptions = (objects: Objects): string[] =>
  Object.keys(objects)
    .flatMap(name => assumptions[name as keyof Objects].map(path => `${name}.${path}`))
    .filter(path => path.split('.').reduce((value, key) => Object(value)[key], objects) === undefined)
