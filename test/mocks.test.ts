// A service's own unit tests often mock kafkajs. They must still pass once the service has an assignor.
import { beforeEach, expect, jest, test } from '@jest/globals'
import type { Consumer } from 'kafkajs'
import { root } from './support/root'

const consumer = { run: jest.fn() }

beforeEach(() => void jest.resetModules().clearAllMocks())

const mocks = {
  'an automatic mock'() {
    jest.doMock('kafkajs')
    const { Kafka }: typeof import('kafkajs') = require('kafkajs')
    jest.mocked(Kafka.prototype.consumer).mockReturnValue(consumer as unknown as Consumer)
  },
  'a mock that has nothing but Kafka'() {
    jest.doMock('kafkajs', () => ({ Kafka: jest.fn(() => ({ consumer: () => consumer })) }))
  },
}

test.each(Object.entries(mocks))('a service starts, is probed and stops if kafkajs is %s', async (_, mock) => {
  mock()
  const { Kafka }: typeof import('kafkajs') = require('kafkajs')
  const { cooperativeStickyAssignor }: typeof import('../src') = require(root)
  // With a version, the handOver() of a real consumer would wait for a successor.
  const assignor = cooperativeStickyAssignor({ version: '1' })
  const mocked = new Kafka({ brokers: [] }).consumer({ groupId: 'orders', partitionAssigners: [assignor] })
  await mocked.run()
  expect(consumer.run).toHaveBeenCalledTimes(1)
  expect(assignor.status()).toMatchObject({ ready: false, reason: 'no consumer uses this assigner yet' })
  expect(await assignor.handOver()).toMatchObject({ outcome: 'complete' })
})
