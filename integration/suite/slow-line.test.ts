import { expect, test } from '@jest/globals'
import { cooperativeStickyAssignor } from '../../src'
import { clientOf } from '../../test/support/broker-view'
import { routedSockets, routesOf, startProxies } from '../../test/support/proxy'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'

const topic = 'slow-line'
const requestTimeout = 5000
const bytesPerSecond = 100_000

// A broker never splits a record, so no repeat of a Fetch that has timed out could bring this one.
test('a record that takes longer than requestTimeout to arrive is handled', async () => {
  const value = Buffer.alloc((1.5 * bytesPerSecond * requestTimeout) / 1000)
  await createTopics(sharedAdmin, { [topic]: 1 })
  const proxies = await startProxies(sharedKafka.brokers)
  for (const proxy of proxies) proxy.impairment = { bytesPerSecond }
  const producer = clientOf(sharedKafka).producer()
  const assignor = cooperativeStickyAssignor({ stateDirectory: false })
  const client = clientOf(sharedKafka, { requestTimeout, socketFactory: routedSockets(routesOf(proxies)) })
  const consumer = client.consumer({ groupId: topic, partitionAssigners: [assignor] })
  const durations: number[] = []
  consumer.on(consumer.events.REQUEST, ({ payload }) => payload.size > value.length && durations.push(payload.duration))
  const sizes: unknown[] = []
  try {
    await Promise.all([producer.connect(), consumer.connect()])
    await producer.send({ topic, messages: [{ value }] })
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => void sizes.push(message.value?.length) })
    await until('that the record is handled', () => sizes.length > 0, { explain: () => assignor.status().reason })
    expect(sizes[0]).toBe(value.length)
    expect(durations[0]).toBeGreaterThan(requestTimeout)
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()])
    for (const proxy of proxies) proxy.close()
  }
})
