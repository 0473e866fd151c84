import { errorOf } from '../../cluster/by-topic'
import { earliest, isolationLevels, latest } from '../../cluster/codes'
import { isTransient } from '../../cluster/failures'
import type { Address, Broker, PartitionResults } from '../../cluster/requests'
import type { GroupConnection } from '../cluster/connection'
import { CommandError } from '../command'
import { conclusive, type Finding, fails, failsWith, untested, works } from './findings'

export const isolationLevel = isolationLevels.readUncommitted

/**
 * Does what a consumer does after a change of leader (KIP-320): it takes the leader epoch from the last batch of a
 * partition, and asks where that epoch ends. The batch is not decoded.
 *
 * @param explain describes a failed request
 */
export async function findEpochEnd(
  { cluster }: GroupConnection,
  topic: string,
  explain: (error: unknown) => string,
): Promise<Finding> {
  let batch: Awaited<ReturnType<typeof lastBatch>>
  try {
    batch = await retrying(() => lastBatch(cluster, topic))
  } catch (error) {
    return untested(`no record batch could be read: ${explain(error)}`)
  }
  // A topic without records has no batch to take an epoch from. Ask for epoch 0 then: every log begins in epoch 0 or
  // later, so the broker should be able to say where epoch 0 ends.
  const empty = { leader: cluster.leaderOf(topic, 0) ?? null, partition: 0, lastEpoch: 0, nextOffset: 0n }
  const { leader, partition, lastEpoch: epoch, nextOffset } = batch ?? empty
  if (epoch < 0) return conclusive('the record batches have no leader epoch')
  try {
    const topics = [{ topic, partitions: [{ partition, epoch }] }]
    const { responses } = await retrying(() => cluster.send(leader, broker => broker.offsetForLeaderEpoch({ topics })))
    const answer = responses[0]?.partitions[0]
    const end = BigInt(answer?.offset ?? -1)
    // An error code here means that the partition's leader is changing, which an outage can cause.
    const failure = answer?.errorCode ? fails : conclusive
    if (end < 0n)
      return (batch ? failure : untested)(
        `OffsetForLeaderEpoch names no end for the epoch ${batch ? 'of the last record' : 'of an empty partition'}`,
      )
    if (end < nextOffset) return conclusive(`OffsetForLeaderEpoch ends epoch ${epoch} before its records`)
    return works(`the broker says where a leader epoch ends${batch ? '' : ' (the topic has no record to compare)'}`)
  } catch (error) {
    return failsWith(error, `OffsetForLeaderEpoch: ${explain(error)}`)
  }
}

/**
 * Retries once after a transient failure, because one lost connection does not show that the broker lacks a feature.
 */
const retrying = <Result>(send: () => Promise<Result>) =>
  send().catch(error => (isTransient(error) ? send() : Promise.reject(error)))

/**
 * Fetches the last batch of the first partition that has records. Returns undefined if all partitions are empty. Throws
 * if no batch was found and a request to one of the brokers failed.
 */
async function lastBatch(cluster: GroupConnection['cluster'], topic: string) {
  let failure: unknown
  for (const leader of cluster.brokers.values()) {
    const ids = cluster.partitions(topic).flatMap((each, id) => (each.leader === leader.nodeId ? id : []))
    try {
      const batch = ids.length > 0 && (await cluster.send(leader, broker => lastBatchOn(broker, leader, topic, ids)))
      if (batch) return batch
    } catch (error) {
      failure = error
    }
  }
  if (failure) throw failure
  return undefined
}

async function lastBatchOn(broker: Broker, leader: Address, topic: string, ids: number[]) {
  const offsetsAt = async (timestamp: number) => {
    const topics = [{ topic, partitions: ids.map(partition => ({ partition, timestamp })) }]
    const known = resultsOf(await broker.listOffsets({ isolationLevel, topics })).filter(({ error }) => !error)
    return new Map(known.map(({ partition, offset }) => [partition, BigInt(offset)]))
  }
  const [starts, ends] = [await offsetsAt(earliest), await offsetsAt(latest)]
  const [partition, end] = [...ends].find(([id, end]) => end > (starts.get(id) ?? end)) ?? []
  if (partition === undefined || end === undefined) return undefined
  // A broker returns the first batch even if it exceeds `maxBytes` (KIP-74).
  const topics = [{ topic, partitions: [{ partition, fetchOffset: String(end - 1n), maxBytes: 1 }] }]
  const settings = { maxWaitTime: 500, minBytes: 1, maxBytes: 1, isolationLevel, rackId: '' }
  const [fetched] = resultsOf(await broker.fetch({ ...settings, topics }))
  if (errorOf(fetched)) throw errorOf(fetched)
  const { lastEpoch, nextOffset } = fetched!
  if (nextOffset < 0n) throw new CommandError('STICKY_ERR_CLUSTER', 'the response to a Fetch was empty')
  return { leader, partition, lastEpoch, nextOffset }
}

export const resultsOf = <Result>({ responses }: PartitionResults<Result>) =>
  responses.flatMap(({ partitions }) => partitions)
