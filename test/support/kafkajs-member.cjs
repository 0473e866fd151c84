'use strict'
// The child process that `Member` (member.ts) starts: one kafkajs consumer, controlled by the test. It requires the built
// package by name, as an application does.
const { Kafka, PartitionAssigners } = require('kafkajs')
const { handle, report, serve } = require('./member-process.cjs')
const { routedSockets } = require('./routed-sockets.cjs')

const exportNames = {
  sticky: 'stickyAssignor',
  'cooperative-sticky': 'cooperativeStickyAssignor',
  range: 'rangeAssignor',
  roundrobin: 'roundRobinAssignor',
}

const malformedAssigner = () => ({
  name: 'cooperative-sticky',
  version: 0,
  protocol: () => ({ name: 'cooperative-sticky', metadata: Buffer.from('fffe0102', 'hex') }),
  assign: async () => [],
})

function createAssigner(choice) {
  const { name, options = {}, observe = [] } = typeof choice === 'string' ? { name: choice } : choice
  if (name === 'kafkajs-roundrobin') return PartitionAssigners.roundRobin
  if (name === 'malformed') return malformedAssigner
  for (const callback of observe) options[callback] = ({ partitions }) => report('callback', { callback, partitions })
  // The package is required inside this function, so that a member that runs stock kafkajs never loads it.
  return require('kafkajs-sticky-assignor')[exportNames[name]](options)
}

function reportLog({ namespace, label, log: { timestamp, message, ...fields } }) {
  report('log', { level: label, namespace, message, fields })
}

function reportEvents(consumer, extraEvents = []) {
  const on = (name, listener) => consumer.on(consumer.events[name], ({ payload }) => listener(payload))
  on('GROUP_JOIN', ({ memberId, isLeader, groupProtocol, memberAssignment }) =>
    report('join', { memberId, leader: isLeader, protocol: groupProtocol, assignment: memberAssignment }),
  )
  on('COMMIT_OFFSETS', ({ groupGenerationId, topics }) => report('commit', { generation: groupGenerationId, topics }))
  on('CRASH', ({ error, restart }) => report('crash', { error: String(error?.stack ?? error), restart }))
  for (const name of extraEvents) on(name, payload => report('event', { payload }))
}

const handlersOf = (consumer, config) => ({
  async eachMessage({ topic, partition, message: { offset } }) {
    await handle({ topic, partition, offset })
    if (config.manualCommit) await consumer.commitOffsets([{ topic, partition, offset: String(BigInt(offset) + 1n) }])
  },
  async eachBatch({ batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary }) {
    // The handler returns in the middle of a batch only if `eachBatchAutoResolve` is off. With that option on, stock kafkajs
    // would mark the whole batch as handled, and the remaining records would be lost.
    const mayReturnEarly = config.run?.eachBatchAutoResolve === false
    for (const { offset } of batch.messages) {
      if (mayReturnEarly && (!isRunning() || isStale())) break
      await handle({ topic: batch.topic, partition: batch.partition, offset })
      resolveOffset(offset)
      await commitOffsetsIfNecessary()
      await heartbeat()
    }
  },
})

serve(config => {
  const { clientId, brokers, groupId, topics, routes, mode = 'eachMessage', concurrency = 1 } = config
  const kafka = new Kafka({
    clientId,
    brokers,
    requestTimeout: 5000,
    // With few and short retries, a stock kafkajs consumer soon gives up on a dead broker, restarts, and finds the live brokers.
    retry: { retries: 5, initialRetryTime: 100, maxRetryTime: 1000 },
    logCreator: () => reportLog,
    ...(routes && { socketFactory: routedSockets(routes) }),
    ...config.kafka,
  })
  const consumer = kafka.consumer({
    groupId,
    sessionTimeout: 6000,
    heartbeatInterval: 500,
    rebalanceTimeout: 20_000,
    // Stock kafkajs sends heartbeats only between fetches. With the default wait of 5 s it would notice each rebalance late.
    maxWaitTimeInMs: 250,
    ...config.consumer,
    partitionAssigners: config.assigners.map(createAssigner),
  })
  reportEvents(consumer, config.events)
  let subscribed
  return {
    async run() {
      subscribed ??= consumer.connect().then(() => consumer.subscribe({ topics, fromBeginning: true }))
      await subscribed
      const handler = handlersOf(consumer, config)[mode]
      await consumer.run({ partitionsConsumedConcurrently: concurrency, [mode]: handler, ...config.run })
    },
    stop: () => consumer.stop(),
    disconnect: () => consumer.disconnect(),
  }
})
