/** The program that a `MemberProcess` runs by default: one kafkajs consumer, with or without this package. */
import { readFile } from 'node:fs/promises'
import { type Consumer, type ConsumerRunConfig, Kafka, type LogEntry, type PartitionAssigner } from 'kafkajs'
import type { AssignorFactory } from '../../../src'
import { routedSockets } from '../proxy'
import type { MemberConfig } from './protocol'
import { handle, report, serve } from './serve'
import { State } from './state'

const shortTimeouts = {
  // With few and short retries, stock kafkajs soon gives up on a dead broker, restarts, and finds the live brokers.
  kafka: { requestTimeout: 5000, retry: { retries: 5, initialRetryTime: 100, maxRetryTime: 1000 } },
  // Stock kafkajs sends heartbeats only between fetches. With the default wait of 5 s it would notice rebalances late.
  consumer: { sessionTimeout: 6000, heartbeatInterval: 500, rebalanceTimeout: 20_000, maxWaitTimeInMs: 250 },
}

const factories = {
  sticky: 'stickyAssignor',
  'cooperative-sticky': 'cooperativeStickyAssignor',
  range: 'rangeAssignor',
  roundrobin: 'roundRobinAssignor',
} as const

const malformedAssigner: PartitionAssigner = () => ({
  name: 'cooperative-sticky',
  version: 0,
  protocol: () => ({ name: 'cooperative-sticky', metadata: Buffer.from('fffe0102', 'hex') }),
  assign: async () => [],
})

function createAssignor(config: MemberConfig, state?: State) {
  const { assigner, options, defaultLoop, observe = [], withoutWarmUp, store } = config
  if (assigner === 'stock' || assigner === 'malformed') return undefined
  // The package is required inside this function, so that a member that runs stock kafkajs never loads it.
  const assignors: typeof import('../../../src') = require('kafkajs-sticky-assignor')
  const all = { ...options }
  if (assigner !== 'cooperative-sticky' && !defaultLoop) all.keepKafkaJSLoop ??= false
  if (state && !withoutWarmUp) all.onWarmUp = ({ partitions }) => state.load(partitions)
  if (store) all.onPartitionsAssigned = () => readFile(store)
  for (const callback of observe) all[callback] = ({ partitions }) => void report('callback', { callback, partitions })
  const factory: AssignorFactory = assignors[factories[assigner]]
  return factory(all)
}

function reportLog({ label, log: { timestamp, message, ...fields } }: LogEntry): void {
  report('log', { level: label, message, fields })
}

function reportEvents({ on, events }: Consumer, config: MemberConfig): void {
  on(events.GROUP_JOIN, ({ payload: { memberId, isLeader, groupProtocol, memberAssignment } }) =>
    report('join', { memberId, leader: isLeader, protocol: groupProtocol, assignment: memberAssignment }),
  )
  on(events.COMMIT_OFFSETS, ({ payload: { groupGenerationId, topics } }) => {
    const offsets = topics.flatMap(({ topic, partitions }) =>
      partitions.map(({ partition, offset }) => ({ topic, partition: Number(partition), offset: Number(offset) })),
    )
    report('commit', { generation: groupGenerationId, offsets })
  })
  on(events.CRASH, ({ payload: { error, restart } }) => report('crash', { error: String(error.stack), restart }))
  for (const name of config.events ?? []) on(events[name], ({ payload }) => report('event', { payload }))
}

const handlersOf = (consumer: Consumer, config: MemberConfig, state?: State): ConsumerRunConfig => ({
  async eachMessage({ topic, partition, message: { offset } }) {
    await state?.load({ [topic]: [partition] })
    await handle(topic, partition, offset)
    if (config.manualCommit) await consumer.commitOffsets([{ topic, partition, offset: String(BigInt(offset) + 1n) }])
  },
  async eachBatch({ batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary }) {
    // The handler returns in the middle of a batch only if `eachBatchAutoResolve` is off. With that option on, stock
    // kafkajs would mark the whole batch as handled, and the remaining records would be lost.
    const mayReturnEarly = config.run?.eachBatchAutoResolve === false
    for (const { offset } of batch.messages) {
      if (mayReturnEarly && (!isRunning() || isStale())) break
      await handle(batch.topic, batch.partition, offset)
      resolveOffset(offset)
      await commitOffsetsIfNecessary()
      await heartbeat()
    }
  },
})

serve(config => {
  const { clientId, brokers, groupId, topics, routes, mode = 'eachMessage' } = config
  const timeouts = config.defaultTimeouts ? undefined : shortTimeouts
  const state = config.loadMs ? new State(config.loadMs) : undefined
  const assignor = createAssignor(config, state)
  const assigner = config.assigner === 'malformed' ? malformedAssigner : assignor
  const kafka = new Kafka({
    clientId,
    brokers,
    logCreator: () => reportLog,
    ...(routes && { socketFactory: routedSockets(routes) }),
    ...timeouts?.kafka,
    ...config.kafka,
  })
  const assigners = assigner && { partitionAssigners: [assigner] }
  const consumer = kafka.consumer({ groupId, ...assigners, ...timeouts?.consumer, ...config.consumer })
  reportEvents(consumer, config)
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => state?.assign(payload.memberAssignment))
  let subscribed: Promise<void> | undefined
  return {
    async run() {
      subscribed ??= consumer.connect().then(() => consumer.subscribe({ topics, fromBeginning: true }))
      await subscribed
      await consumer.run({ [mode]: handlersOf(consumer, config, state)[mode], ...config.run })
    },
    stop: () => consumer.stop(),
    handOver: options => assignor!.handOver(options),
    async shutDown() {
      if (config.handOver) await assignor?.handOver()
      await consumer.disconnect()
    },
  }
})
