import { nameOf } from '../../cluster/by-topic'
import { errorCodes } from '../../cluster/codes'
import type { Modules, Runner } from '../../kafkajs/internals'
import type { Settings } from '../../kafkajs/settings'
import { decodeRecords } from '../decoding/record-batches'
import { sliceRecords } from '../decoding/slices'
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
    slice(topic, fetchOffset, fetched, minRecords) {
      const name = nameOf(topic, fetched.partition)
      return sliceRecords(fetched, fetchOffset, minRecords, batches => decodeRecords(name, batches, modules))
    },
    batchOf({ topic, id: partition }, fetchOffset, highWatermark, slices) {
      // The constructor would parse and filter every record again, so the lists are filled afterwards.
      const data = { partition, highWatermark: String(highWatermark), messages: [] }
      const batch = new modules.Batch(topic, String(fetchOffset), data)
      for (const list of ['messages', 'messagesWithinOffset', 'rawMessages'] as const)
        batch[list] = slices.length === 1 ? slices[0]![list].slice() : slices.flatMap(slice => slice[list])
      return batch
    },
    rebalanceError: () => modules.protocolErrors.createErrorFromCode(errorCodes.REBALANCE_IN_PROGRESS),
  }
}
