/**
 * Reads a group's commits and assignments from the topic __consumer_offsets, so that checker.ts does not depend
 * on what the members report. The records have Kafka's formats OffsetCommitKey, OffsetCommitValue,
 * GroupMetadataKey and GroupMetadataValue.
 */
import { AssignerProtocol, type KafkaMessage } from 'kafkajs'
import { clientOf } from '../broker-view'
import type { LogEntry } from '../history'
import type { KafkaAddress } from '../kafka'
import { partitionKeys } from '../ledger'
import { now, until } from '../wait'

const Decoder = require('kafkajs/src/protocol/decoder')

/**
 * Returns all commits and assignments of a group, oldest first. Compaction removes none of the entries: Kafka never
 * compacts the newest log segment, which has room for hours of a chaos run.
 */
export async function readOffsetsLog(kafka: KafkaAddress, groupId: string): Promise<LogEntry[]> {
  const client = clientOf(kafka, { connectionTimeout: 10_000 })
  const consumer = client.consumer({ groupId: `reader-of-${groupId}`, maxWaitTimeInMs: 100 })
  const messages: KafkaMessage[] = []
  let isAtEnd = false
  try {
    await consumer.connect()
    await consumer.subscribe({ topic: '__consumer_offsets', fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch }) => {
        // If kafkajs restarts this consumer, it reads all records again. Indexing by offset avoids duplicates.
        for (const message of batch.messages) messages[Number(message.offset)] = message
        isAtEnd ||= batch.offsetLag() === '0'
      },
    })
    await until('that __consumer_offsets is read', () => isAtEnd)
  } finally {
    await consumer.disconnect()
  }
  const clockOffset = now() - Date.now()
  return [...decode(messages, groupId, clockOffset)]
}

function* decode(messages: KafkaMessage[], groupId: string, clockOffset: number): Iterable<LogEntry> {
  let before: ReturnType<typeof decodeMembers> = []
  for (const message of messages.filter(Boolean)) {
    const at = Number(message.timestamp) + clockOffset
    const key = new Decoder(message.key)
    const type = key.readInt16()
    // The key type is 0 or 1 for an offset commit and 2 for group metadata. Higher types are for other group protocols.
    if (type > 2 || key.readString() !== groupId || !message.value) continue
    if (type < 2) {
      const offset = Number(message.value.readBigInt64BE(2))
      yield { type: 'commit', at, topic: key.readString(), partition: key.readInt32(), offset }
      continue
    }
    const members = decodeMembers(message.value)
    // The log does not say whether a member has left or was evicted.
    for (const { member, memberId } of before)
      if (!members.some(each => each.memberId === memberId)) yield { type: 'expelled', member, at }
    for (const { member, partitions } of members) yield { type: 'assigned', member, partitions, at }
    before = members
  }
}

/** Returns the members as the coordinator has stored them at the end of a rebalance. `member` is the client id. */
function decodeMembers(bytes: Buffer): { member: string; memberId: string; partitions: string[] }[] {
  const value = new Decoder(bytes)
  const version = value.readInt16()
  if (version !== 3) throw new Error(`cannot read version ${version} of GroupMetadataValue`)
  value.readString() // skips the protocol type
  value.readInt32() // skips the generation id
  value.readString() // skips the name of the chosen protocol
  value.readString() // skips the leader's member id
  value.readInt64() // skips the time of the last state change
  return value.readArray(() => {
    const memberId = value.readString()
    value.readString() // skips the group instance id
    const member = value.readString()
    value.readString() // skips the client's host
    value.readInt32() // skips the rebalance timeout
    value.readInt32() // skips the session timeout
    value.readBytes() // skips the subscription
    const assignment = AssignerProtocol.MemberAssignment.decode(value.readBytes())?.assignment ?? {}
    return { member, memberId, partitions: partitionKeys(assignment) }
  })
}
