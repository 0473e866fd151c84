/**
 * The internals of kafkajs that this package uses: for each kafkajs object, the property paths under the type that they must have.
 * `src/consumer.ts` checks them before it takes over a consumer. If one is missing, the warning `eager-instead` names it, and
 * kafkajs runs its own consume loop. The exceptions:
 * - `connection` is checked for each new connection. If the check fails, the workarounds in `repairs/` are silently left out.
 * - The fallback itself needs `cluster.findGroupCoordinator` and `cluster.disconnect`. Without them `kafka.consumer()` throws.
 * - No request can be sent without what `connection.ts` calls: `createBroker`, `connectionPoolBuilder.build`, a pool's `pool`
 *   and `send`, a connection's `connect`, `send` and `isConnected`, and the requests of `Broker`. Those have no fallback.
 * - `Broker.lookupRequest` is not checked. Without it `groupInstanceId` is not sent, and integration/static.test.ts fails.
 * - Properties that `internals.ts` marks as optional, such as `metadataMaxAge`, are not checked either.
 */
export const assumptions = {
  modules: {
    function: [
      'Runner',
      'Batch',
      'Decoder',
      'decodeMessageSet',
      'compression.lookupCodecByAttributes',
      'protocolErrors.createErrorFromCode',
    ],
  },
  batch: { function: ['firstOffset', 'lastOffset'], object: ['messages', 'messagesWithinOffset', 'rawMessages'] },
  cluster: {
    function: [
      ...['connect', 'disconnect', 'findGroupCoordinator', 'refreshMetadataIfNecessary'],
      ...['addMultipleTargetTopics', 'committedOffsets'],
      ...['brokerPool.retrier', 'brokerPool.createBroker', 'connectionPoolBuilder.build'],
    ],
    object: ['rootLogger', 'brokerPool.brokers', 'brokerPool.metadata'],
  },
  connection: {
    function: [
      'send',
      'connect',
      'disconnect',
      'isConnected',
      'rejectRequests',
      'requestQueue.scheduleCheckPendingRequests',
    ],
    object: ['chunks', 'requestQueue.pending'],
    number: ['bytesBuffered', 'bytesNeeded', 'requestQueue.throttledUntil'],
  },
  runner: {
    function: [
      ...['start', 'stop', 'commitOffsets', 'onCrash', 'retrier', 'logger.error'],
      ...['instrumentationEmitter.emit', 'instrumentationEmitter.emitter.listenerCount'],
      ...['fetchManager.start', 'fetchManager.stop', 'fetchManager.getFetchers'],
    ],
    option: ['eachMessage', 'eachBatch', 'eachBatchAutoResolve', 'autoCommit', 'heartbeatInterval'],
  },
  consumerGroup: {
    function: [
      ...['getNodeIds', 'seek', 'pause', 'resume', 'logger.info'],
      ...['subscriptionState.assign', 'subscriptionState.isPaused'],
    ],
    object: ['assigners', 'topicsSubscribed', 'topicConfigurations'],
    option: [
      ...['sessionTimeout', 'rebalanceTimeout', 'autoCommitInterval', 'autoCommitThreshold'],
      ...['minBytes', 'maxBytes', 'maxBytesPerPartition', 'maxWaitTime', 'isolationLevel', 'rackId'],
    ],
  },
} as const

type Objects = Partial<Record<keyof typeof assumptions, unknown>>

/** Throws if the given kafkajs objects do not match `assumptions`. The error names the missing or mistyped properties. */
export function assume(objects: Objects): void {
  const failed = failedAssumptions(objects)
  if (failed.length > 0) throw new Error(failed.join(', '))
}

/**
 * Checks kafkajs objects against `assumptions`, and returns the paths that fail, such as `runner.onCrash`. A path listed
 * under `option` holds a value that the user has configured, so it may have any type but undefined.
 */
export function failedAssumptions(objects: Objects): string[] {
  return Object.entries(objects).flatMap(([name, object]) =>
    Object.entries<readonly string[]>(assumptions[name as keyof typeof assumptions]).flatMap(([type, paths]) =>
      paths.filter(path => !isOfType(valueAt(object, path), type)).map(path => `${name}.${path}`),
    ),
  )
}

const valueAt = (object: unknown, path: string): unknown =>
  path.split('.').reduce((value, key) => (value as Record<string, unknown> | undefined)?.[key], object)

const isOfType = (value: unknown, type: string): boolean =>
  type === 'option' ? value !== undefined : typeof value === type
