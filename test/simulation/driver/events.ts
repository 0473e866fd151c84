// What a service records as it runs: the events of its consumer, and what the handler of a random service does.
import type * as kafkajs from 'kafkajs'

interface ConsumerPayloads {
  CONNECT: null
  DISCONNECT: null
  STOP: null
  CRASH: kafkajs.ConsumerCrashEvent['payload']
  HEARTBEAT: kafkajs.ConsumerHeartbeatEvent['payload']
  REBALANCING: kafkajs.ConsumerRebalancingEvent['payload']
  GROUP_JOIN: kafkajs.ConsumerGroupJoinEvent['payload']
  RECEIVED_UNSUBSCRIBED_TOPICS: kafkajs.ConsumerReceivedUnsubcribedTopicsEvent['payload']
  FETCH_START: kafkajs.ConsumerFetchStartEvent['payload']
  FETCH: kafkajs.ConsumerFetchEvent['payload']
  START_BATCH_PROCESS: kafkajs.ConsumerStartBatchProcessEvent['payload']
  END_BATCH_PROCESS: kafkajs.ConsumerEndBatchProcessEvent['payload']
  COMMIT_OFFSETS: kafkajs.ConsumerCommitOffsetsEvent['payload']
}
export type ConsumerEvent = keyof ConsumerPayloads

export const rebalanceEvents = ['REBALANCING', 'GROUP_JOIN'] as const

/** Whether a key of `consumer.events` is recorded. The events about single requests are too many. */
export const isRecorded = (type: string): type is ConsumerEvent => !type.startsWith('REQUEST')

export interface Payloads extends ConsumerPayloads {
  eachMessage: kafkajs.EachMessagePayload
  eachBatch: kafkajs.EachBatchPayload
  /** The handler has come to a record. `content` describes the record's fields. */
  record: kafkajs.TopicPartition & { offset: number; content: string }
  throw: kafkajs.TopicPartition
  pause: kafkajs.TopicPartition
  resume: kafkajs.TopicPartition
}

export type Event<T extends keyof Payloads = keyof Payloads> = {
  [Type in T]: { type: Type; payload: Payloads[Type]; at: number }
}[T]
