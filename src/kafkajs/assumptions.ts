/**
 * What this package assumes of kafkajs' internals, by object, type and path. consumer.ts checks them before it takes over a run:
 * if one fails, the warning `eager-instead` names it, and kafkajs runs its own consume loop. A `connection` that fails them only
 * goes without the fixes in repairs/.
 *
 * There is no fallback for what is needed to send a request at all: kafkajs' `Broker`, its connection pool, and
 * `cluster.findGroupCoordinator`. If those change, the consumer fails at its start. integration/kafkajs-releases.test.ts runs
 * against each release from 2.2.0 on.
 */
export const assumptions = {
  modules: { function: ['Runner', 'Batch', 'Decoder', 'decodeMessages', 'protocolErrors.createErrorFromCode'] },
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
}

type Objects = Partial<Record<keyof typeof assumptions, unknown>>

/** Throws an error that names the assumptions which these objects fail. */
export function assume(objects: Objects): void {
  const failed = failedAssumptions(objects)
  if (failed.length > 0) throw new Error(failed.join(', '))
}

/** The assumptions that these objects fail, as paths. An `option` is the service's own value, of any type. */
export function failedAssumptions(objects: Objects): string[] {
  return Object.entries(objects).flatMap(([name, object]) =>
    Object.entries(assumptions[name as keyof typeof assumptions]).flatMap(([type, paths]) =>
      paths.filter(path => !isOfType(valueAt(object, path), type)).map(path => `${name}.${path}`),
    ),
  )
}

const valueAt = (object: unknown, path: string): unknown =>
  path.split('.').reduce((value, key) => (value as Record<string, unknown> | undefined)?.[key], object)

const isOfType = (value: unknown, type: string): boolean =>
  type === 'option' ? value !== undefined : typeof value === type
