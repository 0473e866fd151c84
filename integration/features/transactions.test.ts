// Kafka shows a transaction's offsets only a moment after commit(). A rewind that does not wait for that goes back too far.
import { expect, test } from '@jest/globals'
import type { EachMessagePayload } from 'kafkajs'
import { cooperativeStickyAssignor } from '../../src'
import { clientOf } from '../../test/support/broker-view'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { sleep, until } from '../../test/support/wait'

const groupId = 'transactional-loop'
/** Only the partitions of `idle` move, because a partition that moves right after a commit may repeat a record. */
const [input, output, idle] = ['loop-input', 'loop-output', 'loop-idle']

test('a transactional loop with a GROUP_JOIN listener commits no record twice while a member comes and goes', async () => {
  await createTopics(sharedAdmin, { [input]: 1, [output]: 1, [idle]: 2 })
  // Only a producer of the same Kafka object tells the consumer what it has sent with sendOffsets().
  const kafka = clientOf(sharedKafka)
  const producer = kafka.producer({ transactionalId: groupId, idempotent: true, maxInFlightRequests: 1 })
  const newConsumer = () =>
    kafka.consumer({ groupId, partitionAssigners: [cooperativeStickyAssignor({ heartbeatIntervalMs: 100 })] })
  const [consumer, visitor] = [newConsumer(), newConsumer()]
  let idlePartitions = 0
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    idlePartitions = payload.memberAssignment[idle]?.length ?? 0
  })

  const committed: number[] = []
  async function eachMessage({ topic, partition, message }: EachMessagePayload) {
    // A transaction right after another would have to back off until the earlier one's markers are written.
    await sleep(50)
    const transaction = await producer.transaction()
    await transaction.send({ topic: output, messages: [{ value: message.offset }] })
    const partitions = [{ partition, offset: String(Number(message.offset) + 1) }]
    await transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic, partitions }] })
    await transaction.commit()
    committed.push(Number(message.offset))
  }
  async function goesOn(what: string, hasHappened: () => boolean) {
    await until(what, hasHappened)
    const before = committed.length
    await until('that a further record is committed', () => committed.length > before)
  }

  try {
    await until('that the producer has its id', () => producer.connect().then(() => true))
    const backlog = await until('that a transaction begins', () => producer.transaction())
    await backlog.send({ topic: input, messages: Array.from({ length: 10_000 }, () => ({ value: 'order' })) })
    await backlog.commit()
    await Promise.all([consumer.connect(), visitor.connect()])
    await consumer.subscribe({ topics: [input, idle], fromBeginning: true })
    await visitor.subscribe({ topic: idle, fromBeginning: true })
    await consumer.run({ autoCommit: false, eachMessage })
    for (let visit = 0; visit < 15; visit++) {
      await visitor.run({ eachMessage: async () => {} })
      await goesOn('that the visitor gets a partition', () => idlePartitions < 2)
      await visitor.stop()
      await goesOn('that the partition comes back', () => idlePartitions === 2)
    }
  } finally {
    await Promise.all([consumer.disconnect(), visitor.disconnect()])
    await producer.disconnect()
  }
  expect(committed).toEqual(committed.map((_, offset) => offset))
})
