import type { Batch, RecordEvents, Service } from '../records/service'
import { abortedAmong } from './aborted'
import type { KafkaJSBatch, Modules, Runner } from './internals'

/** Kafka's error code REBALANCE_IN_PROGRESS. */
const rebalanceInProgress = 27

/** Reads the service's options and handlers from kafkajs' runner. */
export function serviceOf(runner: Runner, modules: Modules, events: RecordEvents): Service {
  const group = runner.consumerGroup
  const { isolationLevel, rackId, groupId } = group
  return {
    // Services pass strings from the environment, which kafkajs tolerates.
    fetch: {
      maxWaitTime: Number(group.maxWaitTime),
      minBytes: Number(group.minBytes),
      maxBytes: Number(group.maxBytes),
      isolationLevel,
      rackId,
    },
    maxBytesPerPartition: Number(group.maxBytesPerPartition),
    concurrency: concurrencyOf(runner),
    autoCommit: runner.autoCommit,
    autoCommitInterval: group.autoCommitInterval,
    autoCommitThreshold: group.autoCommitThreshold,
    eachBatchAutoResolve: runner.eachBatchAutoResolve,
    eachMessage: runner.eachMessage ? payload => runner.eachMessage!(payload) : undefined,
    eachBatch: runner.eachBatch ? payload => runner.eachBatch!(payload) : undefined,
    events,
    fromBeginning: topic => Boolean(group.topicConfigurations[topic]?.fromBeginning),
    // Without a handler, kafkajs joins the group and commits its seeks, but consumes nothing.
    isPaused: ({ topic, id }) =>
      !(runner.eachMessage || runner.eachBatch) || group.subscriptionState.isPaused(topic, id),
    pause({ topic, id }) {
      group.pause([{ topic, partitions: [id] }])
      return () => group.resume([{ topic, partitions: [id] }])
    },
    takeTransactionOffset({ topic, id }) {
      const offsets = group.cluster.committedOffsets({ groupId })[topic]
      const offset = offsets?.[id]
      if (offset === undefined) return undefined
      delete offsets![id]
      return BigInt(String(offset))
    },
    retry: attempt => runner.retrier(attempt),
    async decode(topic, fetchOffset, { partition, highWatermark, abortedTransactions, records }) {
      // kafkajs reads the length of the records first. `readInt32` is replaced to supply that length, because prepending it
      // to the buffer would copy the records.
      const decoder = Object.assign(new modules.Decoder(records), { readInt32: () => records.length })
      const messages = await modules.decodeMessages(decoder)
      const batch = new modules.Batch(topic, String(fetchOffset), {
        partition,
        highWatermark: String(highWatermark),
        messages: [],
      })
      // Filled here, because the constructor would parse the offset of every record. Only the first few records can lie
      // before `fetchOffset`.
      const first = messages.findIndex(({ offset }) => BigInt(offset) >= fetchOffset)
      const withinOffset = first < 0 ? [] : messages.slice(first)
      batch.rawMessages = messages
      batch.messagesWithinOffset = withinOffset
      batch.messages = withinOffset.filter(({ isControlRecord }) => !isControlRecord)
      if (abortedTransactions.length > 0) {
        const aborted = abortedAmong(messages, abortedTransactions)
        batch.messages = batch.messages.filter(message => !aborted.has(message))
      }
      return batch
    },
    join: batches => join(batches as KafkaJSBatch[]),
    rebalanceError: () => modules.protocolErrors.createErrorFromCode(rebalanceInProgress),
  }
}

/** Concatenates batches. They are decoded first, because each Fetch response lists its own aborted transactions. */
function join(batches: readonly KafkaJSBatch[]): Batch {
  const first = batches[0]!
  if (batches.length === 1) return first
  first.highWatermark = batches.at(-1)!.highWatermark
  for (const list of ['messages', 'messagesWithinOffset', 'rawMessages'] as const)
    first[list] = batches.flatMap(batch => batch[list])
  return first
}

/**
 * kafkajs keeps `partitionsConsumedConcurrently` only as the number of its workers, and exposes the workers only through a
 * fetcher.
 * So a fetcher is started and stopped here. It fetches nothing, because its runner is not running.
 */
function concurrencyOf({ fetchManager, consumerGroup }: Runner): number {
  const { getNodeIds } = consumerGroup
  consumerGroup.getNodeIds = () => ['0']
  fetchManager.start().catch(() => {})
  void fetchManager.stop()
  consumerGroup.getNodeIds = getNodeIds
  return fetchManager.getFetchers()[0]!.getWorkerQueue().getWorkers().length
}
