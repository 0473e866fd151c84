/** The keys of the requests that the package's loop lets kafkajs encode, under kafkajs' names for them. */
export const encodedByKafkaJS = {
  ListOffsets: 2,
  Metadata: 3,
  OffsetFetch: 9,
  GroupCoordinator: 10,
  JoinGroup: 11,
  Heartbeat: 12,
  LeaveGroup: 13,
  SyncGroup: 14,
  DescribeGroups: 15,
  ListGroups: 16,
  ApiVersions: 18,
  DeleteGroups: 42,
}

/**
 * The internals of kafkajs that this package uses: for each kafkajs object, the paths of the properties that must
 * exist. They are checked before the package takes over a consumer. If a property is missing, the warning
 * `fallback-to-kafkajs` names it, and kafkajs runs its own consume loop. The exceptions:
 * - The fallback itself needs `cluster.findGroupCoordinator`, and `cluster.connectionPoolBuilder.build`, which
 *   kafkajs 1 lacks. Without those methods, `kafka.consumer()` throws.
 * - `cluster.findBroker` and `cluster.fetchTopicsOffset` are not checked, because only the plain assigner wraps them.
 * - If `producerBroker` or `encoder` differs, the package's loop runs without fencing transactions, and warns.
 * - Properties that `internals.ts` marks as optional, such as `metadataMaxAge`, are not checked either.
 */
const assumptions = {
  modules: [
    ...['Runner', 'Batch', 'Decoder', 'decodeMessageSet'],
    ...['compression.lookupCodecByAttributes', 'protocolErrors.createErrorFromCode'],
    ...Object.keys(encodedByKafkaJS).flatMap(name =>
      ['versions', 'protocol'].map(key => `protocol.requests.${name}.${key}`),
    ),
    ...['protocol.lookup', 'Authenticator.prototype.authenticate'],
    ...[
      'ConnectionPool',
      'defaultSocketFactory',
      'errors.KafkaJSConnectionError',
      'errors.KafkaJSConnectionClosedError',
    ],
    ...['errors.KafkaJSRequestTimeoutError', 'errors.KafkaJSLockTimeout', 'errors.KafkaJSServerDoesNotSupportApiKey'],
  ],
  batch: ['firstOffset', 'lastOffset', 'messages', 'messagesWithinOffset', 'rawMessages'],
  cluster: [
    ...['connect', 'disconnect', 'findGroupCoordinator', 'refreshMetadataIfNecessary', 'addMultipleTargetTopics'],
    ...['refreshMetadata', 'metadata', 'targetTopics', 'committedOffsets', 'connectionPoolBuilder.build', 'rootLogger'],
    ...['brokerPool.retrier', 'brokerPool.createBroker', 'brokerPool.metadata'],
  ],
  connection: [
    ...['host', 'port', 'broker', 'clientId', 'logger.namespace', 'socketFactory', 'ssl', 'sasl'],
    ...['connectionTimeout', 'reauthenticationThreshold', 'requestQueue.instrumentationEmitter'],
    ...['requestQueue.requestTimeout', 'requestQueue.enforceRequestTimeout', 'requestQueue.maxInFlightRequests'],
  ],
  broker: ['allowAutoTopicCreation', 'authenticationTimeout'],
  producerBroker: ['txnOffsetCommit', 'endTxn', 'lookupRequest', 'versions', 'rootLogger'],
  encoder: ['Int16', 'Int32', 'Int64', 'UVarInt', 'UVarIntString', 'UVarIntArray'].map(type => `write${type}`),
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

/** Throws if the given kafkajs objects do not match `assumptions`. The error names each missing path. */
export function assume(objects: Objects): void {
  const missing = Object.keys(objects)
    .flatMap(name => assumptions[name as keyof Objects].map(path => `${name}.${path}`))
    .filter(path => path.split('.').reduce((value, key) => Object(value)[key], objects) === undefined)
  if (missing.length > 0) throw new Error(missing.join(', '))
}
