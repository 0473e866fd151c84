import type { GroupConfig } from '../cluster/requests'
import { describeValue, invalidOption } from '../support/option-checks'
import { maxDelayMs } from '../support/timing'
import type { KafkaJSCluster, Runner } from './internals'

// kafkajs does not check its options, and applications pass them straight from environment variables: as strings, or as
// NaN, '' or null if a variable is unset. This file is the only reader of these values, and converts each to its proper
// type.

/** The number that kafkajs would write into a request for this value. */
const integer = (value: unknown): number => Math.trunc(Number(value)) || 0
const integerOrNull = (value: unknown): number | null => (value === null ? null : integer(value))
/** Reads a duration that has to be positive. Otherwise returns `fallback`, which is kafkajs' default. */
const duration = (value: unknown, fallback: number): number =>
  integer(value) > 0 ? Math.min(integer(value), maxDelayMs) : fallback

/** A request has 32 bits for each size and time. */
const int32 = { min: -(2 ** 31), max: 2 ** 31 - 1 }

/** Reads an option with which kafkajs would consume nothing if it is below `min`, or does not fit into a request. */
function atLeast(min: number, name: string, value: unknown): number {
  if (integer(value) >= min && integer(value) <= int32.max) return integer(value)
  const range = `a number from ${Math.max(0, min)} to ${int32.max}`
  throw invalidOption(name, `kafkajs option "${name}" must be ${range}, got ${describeValue(value)}`)
}

export const metadataMaxAgeOf = ({ brokerPool }: KafkaJSCluster): number =>
  duration(brokerPool?.metadataMaxAge, 300_000)

export const groupConfigOf = (group: Pick<Runner['consumerGroup'], keyof GroupConfig>): GroupConfig => ({
  groupId: group.groupId,
  sessionTimeout: atLeast(1, 'sessionTimeout', group.sessionTimeout),
  rebalanceTimeout: duration(group.rebalanceTimeout, 60_000),
})

export type Settings = ReturnType<typeof settingsOf>

/** Reads the options of `kafka.consumer()`, `subscribe()` and `run()` from kafkajs' runner. */
export function settingsOf(runner: Runner) {
  const group = runner.consumerGroup
  return {
    heartbeatInterval: duration(runner.heartbeatInterval, 3000),
    group: groupConfigOf(group),
    loop: {
      topics: group.topicsSubscribed,
      fetch: {
        maxWaitTime: atLeast(int32.min, 'maxWaitTimeInMs', group.maxWaitTime),
        minBytes: atLeast(int32.min, 'minBytes', group.minBytes),
        maxBytes: atLeast(0, 'maxBytes', group.maxBytes),
        isolationLevel: group.isolationLevel,
        rackId: String(group.rackId ?? ''),
      },
      maxBytesPerPartition: atLeast(0, 'maxBytesPerPartition', group.maxBytesPerPartition),
      concurrency: atLeast(1, 'partitionsConsumedConcurrently', concurrencyOf(runner)),
      autoCommit: Boolean(runner.autoCommit),
      // An interval of NaN never elapses in kafkajs, whereas a threshold of NaN is always reached.
      autoCommitInterval: Number.isNaN(Number(group.autoCommitInterval))
        ? null
        : integerOrNull(group.autoCommitInterval),
      autoCommitThreshold: integerOrNull(group.autoCommitThreshold),
      eachBatchAutoResolve: Boolean(runner.eachBatchAutoResolve),
      fromBeginning: (topic: string) => Boolean(group.topicConfigurations[topic]?.fromBeginning),
    },
  }
}

/**
 * Returns `partitionsConsumedConcurrently`. kafkajs does not store this option, but creates that many worker objects,
 * which only its per-broker fetchers expose. So this starts a fetcher for a made-up broker, stops it, and counts its
 * workers. No request is sent, because kafkajs' runner has not been started.
 */
function concurrencyOf({ fetchManager, consumerGroup }: Runner): number {
  const { getNodeIds } = consumerGroup
  consumerGroup.getNodeIds = () => ['0']
  fetchManager.start().catch(() => {})
  fetchManager.stop().catch(() => {})
  consumerGroup.getNodeIds = getNodeIds
  return fetchManager.getFetchers()[0]!.getWorkerQueue().getWorkers().length
}
