/**
 * Reads what the coordinator has stored in __consumer_offsets, so that the checker need not believe any member.
 * The formats are Kafka's OffsetCommitKey, OffsetCommitValue, GroupMetadataKey and GroupMetadataValue.
 */
import { AssignerProtocol, Kafka, type KafkaMessage, logLevel } from 'kafkajs'
import type { KafkaAddress } from '../kafka'
import { partitionKeys, type RecordAt } from '../ledger'
import { now, until } from '../wait'

const Decoder = require('kafkajs/src/protocol/decoder')

/** An OffsetCommit that the coordinator has stored. `offset` is the next record to read. */
export interface Commit extends RecordAt {
  type: 'commit'
  at: number
}

/** The members and assignments that the coordinator has stored at the end of a rebalance. */
interface Generation {
  type: 'generation'
  at: number
  /** `member` is the client id, which survives restarts. `partitions` are named "topic-partition". */
  members: { member: string; memberId: string; partitions: string[] }[]
}

export type LogEntry = Commit | Generation

/** __consumer_offsets must have one partition. Its active segment is never compacted, and holds hours of a chaos run. */
export async function readOffsetsLog({ brokers, credentials }: KafkaAddress, groupId: string): Promise<LogEntry[]> {
  const kafka = new Kafka({ brokers, ...credentials, connectionTimeout: 10_000, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: `reader-of-${groupId}`, maxWaitTimeInMs: 100 })
  const messages: KafkaMessage[] = []
  let isAtEnd = false
  try {
    await consumer.connect()
    await consumer.subscribe({ topic: '__consumer_offsets', fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch }) => {
        // After a restart the consumer reads from the beginning again.
        for (const message of batch.messages) messages[Number(message.offset)] = message
        isAtEnd ||= batch.offsetLag() === '0'
      },
    })
    await until('that __consumer_offsets is read', () => isAtEnd)
  } finally {
    await consumer.disconnect()
  }
  const clockOffset = now() - Date.now()
  return messages.flatMap(message => decode(message, groupId, Number(message.timestamp) + clockOffset) ?? [])
}

function decode(message: KafkaMessage, groupId: string, at: number): LogEntry | undefined {
  const key = new Decoder(message.key)
  const type = key.readInt16()
  if (type > 2 || key.readString() !== groupId || !message.value) return undefined
  if (type === 2) return { type: 'generation', at, members: decodeMembers(message.value) }
  const offset = Number(message.value.readBigInt64BE(2))
  return { type: 'commit', at, topic: key.readString(), partition: key.readInt32(), offset }
}

function decodeMembers(bytes: Buffer): Generation['members'] {
  const value = new Decoder(bytes)
  const version = value.readInt16()
  if (version !== 3) throw new Error(`cannot read version ${version} of GroupMetadataValue`)
  value.readString() // protocol type
  value.readInt32() // generation
  value.readString() // protocol
  value.readString() // leader
  value.readInt64() // timestamp
  return value.readArray(() => {
    const memberId = value.readString()
    value.readString() // instance id
    const member = value.readString()
    value.readString() // host
    value.readInt32() // rebalance timeout
    value.readInt32() // session timeout
    value.readBytes() // subscription
    const assignment = AssignerProtocol.MemberAssignment.decode(value.readBytes())?.assignment ?? {}
    return { member, memberId, partitions: partitionKeys(assignment) }
  })
}
