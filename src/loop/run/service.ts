import { nameOf } from '../../cluster/by-topic'
import { errorCodes } from '../../cluster/codes'
import type { KafkaJSBatch, Modules, Runner } from '../../kafkajs/internals'
import type { Settings } from '../../kafkajs/settings'
import { withoutAborted } from '../decoding/aborted'
import { decodeRecords } from '../decoding/record-batches'
import type { RecordEvents, Service } from '../records/service'

/** Reads the user's handlers from kafkajs' `Runner`, the internal object that `consumer.run()` creates. */
export function serviceOf(runner: Runner, settings: Settings, modules: Modules, events: RecordEvents): Service {
  const group = runner.consumerGroup
  const { groupId } = group
  return {
    ...settings.loop,
    eachMessage: runner.eachMessage ? payload => runner.eachMessage!(payload) : undefined,
    eachBatch: runner.eachBatch ? payload => runner.eachBatch!(payload) : undefined,
    events,
    // If `run()` got neither `eachMessage` nor `eachBatch`, stock kafkajs joins the group and commits seeks, but
    // consumes nothing. Treating all partitions as paused has the same effect.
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
    retry: attempt => runner.retrier((_bail, retryCount) => attempt(retryCount)),
    async decode(topic, fetchOffset, { partition, highWatermark, abortedTransactions, records }) {
      const messages = await decodeRecords(nameOf(topic, partition), records, modules)
      const batch = new modules.Batch(topic, String(fetchOffset), {
        partition,
        highWatermark: String(highWatermark),
        messages: [],
      })
      // A broker returns whole batches, so records may lie before `fetchOffset`. kafkajs' `Batch` constructor would
      // drop them by parsing every record's offset. Finding the first to keep is faster, so the lists are filled here.
      const withinOffset = (all: typeof messages) => {
        const first = all.findIndex(({ offset }) => BigInt(offset) >= fetchOffset)
        return first < 0 ? [] : all.slice(first)
      }
      const committed = abortedTransactions.length > 0 ? withoutAborted(messages, abortedTransactions) : messages
      batch.rawMessages = messages
      batch.messagesWithinOffset = withinOffset(messages)
      batch.messages = withinOffset(committed).filter(({ isControlRecord }) => !isControlRecord)
      return batch
    },
    // Batches are joined after decoding, because each Fetch response has its own list of aborted transactions.
    join(batches: readonly KafkaJSBatch[]) {
      const first = batches[0]!
      if (batches.length === 1) return first
      first.highWatermark = batches.at(-1)!.highWatermark
      for (const list of ['messages', 'messagesWithinOffset', 'rawMessages'] as const)
        first[list] = batches.flatMap(batch => batch[list])
      return first
    },
    rebalanceError: () => modules.protocolErrors.createErrorFromCode(errorCodes.REBALANCE_IN_PROGRESS),
  }
}
