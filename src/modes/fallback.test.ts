import { expect, jest, test } from '@jest/globals'
import { Kafka } from 'kafkajs'
import { cooperativeStickyAssignor } from '../assignors'

test.each([
  ['1', true, []],
  ['true\n', true, []],
  [' Yes ', true, []],
  ['0\n', false, []],
  ['', false, []],
  ['enabled', false, ['variable-ignored']],
])('the emergency switch with the value %j is on: %s, and logs %j', async (value, isOn, events) => {
  jest.replaceProperty(process, 'env', { KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY: value })
  const logged: unknown[] = []
  const log = (fields: object) => void logged.push(Object(fields).event)
  const assignor = cooperativeStickyAssignor({ logger: { info: log, warn: log, error: log } })
  new Kafka({ brokers: ['kafka:9092'] }).consumer({ groupId: 'orders', partitionAssigners: [assignor] })
  // Only with kafkajs' own loop does a consumer know before its start that it rebalances eagerly.
  expect([(await assignor.handOver()).outcome === 'eager', logged]).toEqual([isOn, events])
})
