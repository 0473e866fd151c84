// Many services reconnect in a CRASH listener and never call run() again. They rely on kafkajs' own restart.
import { expect, test } from '@jest/globals'
import { cooperativeStickyAssignor } from '../../src'
import { clientOf } from '../../test/support/broker-view'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

test('a consumer whose CRASH listener disconnects and connects consumes again', async () => {
  const topic = 'reconnect'
  await createTopics(sharedAdmin, { [topic]: 1 })
  const kafka = clientOf(sharedKafka)
  const assignor = cooperativeStickyAssignor()
  const producer = kafka.producer()
  const consumer = kafka.consumer({ groupId: topic, partitionAssigners: [assignor], retry: { retries: 1 } })
  const handled: string[] = []
  let reconnects = 0
  consumer.on(consumer.events.CRASH, async () => {
    await consumer.disconnect()
    await consumer.connect()
    reconnects++
  })
  try {
    await Promise.all([producer.connect(), consumer.connect()])
    await producer.send({ topic, messages: [{ value: 'first' }, { value: 'second' }] })
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      async eachMessage({ message }) {
        if (reconnects === 0) throw new Error('the database is down')
        handled.push(String(message.value))
      },
    })
    await until('that the records are handled', () => handled.length >= 2, { explain: () => assignor.status().reason })
    expect(handled).toEqual(['first', 'second'])
    expect(assignor.status()).toMatchObject({ ready: true, healthy: true, partitions: 1 })
  } finally {
    await assignor.handOver()
    await Promise.all([producer.disconnect(), consumer.disconnect()])
  }
})
