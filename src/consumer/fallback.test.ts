import { expect, jest, test } from '@jest/globals'
import { Kafka, type PartitionAssigner, PartitionAssigners } from 'kafkajs'
import { cooperativeStickyAssignor, rangeAssignor, stickyAssignor } from '../assignors'

const consumerWith = (partitionAssigners: PartitionAssigner[]) =>
  new Kafka({ brokers: ['kafka:9092'] }).consumer({ groupId: 'orders', partitionAssigners })

test.each([
  ['1', true, []],
  ['true\n', true, []],
  [' Yes ', true, []],
  ['0\n', false, []],
  ['', false, []],
  ['enabled', false, ['variable-ignored']],
])('the emergency switch with the value %j is on: %s, and logs %j', async (value, isOn, events) => {
  jest.replaceProperty(process, 'env', { KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP: value })
  const logged: unknown[] = []
  const log = (fields: object) => void logged.push(Object(fields).event)
  const assignor = cooperativeStickyAssignor({ logger: { info: log, warn: log, error: log } })
  consumerWith([assignor])
  // Only with kafkajs' own loop does a consumer know before its start that it rebalances eagerly.
  expect([(await assignor.handOver()).outcome === 'eager', logged]).toEqual([isOn, events])
})

type List = (first: { keepKafkaJSLoop?: boolean }) => PartitionAssigner[]

test.each<[cause: string, field: string, list: List]>([
  ['option "groupInstanceId"', 'groupInstanceId', first => [stickyAssignor({ ...first, groupInstanceId: 'a' })]],
  ['option "stateDirectory"', 'stateDirectory', first => [stickyAssignor({ ...first, stateDirectory: false })]],
  ['option "version"', 'version', first => [stickyAssignor(first), rangeAssignor({ version: '1' })]],
  ['cooperativeStickyAssignor()', 'keepKafkaJSLoop', first => [stickyAssignor(first), cooperativeStickyAssignor]],
  [
    'keepKafkaJSLoop: false on rangeAssignor()',
    'keepKafkaJSLoop',
    first => [PartitionAssigners.roundRobin, stickyAssignor(first), rangeAssignor({ keepKafkaJSLoop: false })],
  ],
])('a plain assigner refuses %s, and both of the remedies in its error work', (cause, field, list) => {
  const error = { code: 'STICKY_ERR_INVALID_OPTION', field, message: expect.stringContaining(`${cause} needs`) }
  expect(() => consumerWith(list({}))).toThrow(expect.objectContaining(error))
  expect(() => consumerWith(list({}))).toThrow(
    /but stickyAssignor\(\).*keepKafkaJSLoop: false to replace.*#checklist .*true to keep.*lose records/,
  )
  for (const keepKafkaJSLoop of [true, false]) expect(() => consumerWith(list({ keepKafkaJSLoop }))).not.toThrow()
})

test('the error for an option also offers to remove the option', () => {
  expect(() => consumerWith([stickyAssignor({ groupInstanceId: 'a' })])).toThrow('Remove the option')
})

test.each(['onPartitionsAssigned', 'onPartitionsRevoked', 'onPartitionsLost'])(
  "a plain assigner refuses %s, and its error offers the package's loop before anything that can lose records",
  field => {
    // The error for `version` would advise removing an option, so the callback has to be named first.
    const options = { version: '1', [field]: () => {} }
    const message = expect.stringMatching(
      /cooperativeStickyAssignor\(\).*keepKafkaJSLoop: false.*#checklist .*only observes.*onRebalance.*keepKafkaJSLoop: true.*lose records/,
    )
    expect(() => consumerWith([stickyAssignor(options)])).toThrow(
      expect.objectContaining({ code: 'STICKY_ERR_INVALID_OPTION', field, message }),
    )
    expect(() => consumerWith([cooperativeStickyAssignor(options)])).not.toThrow()
    for (const keepKafkaJSLoop of [true, false])
      expect(() => consumerWith([stickyAssignor({ ...options, keepKafkaJSLoop })])).not.toThrow()
  },
)

test('an assignor does not report on a consumer that it has refused', async () => {
  const assignor = stickyAssignor({ onPartitionsRevoked() {} })
  expect(() => consumerWith([assignor])).toThrow('onPartitionsRevoked')
  expect(assignor.status().reason).toBe('no consumer uses this assigner yet')
  expect((await assignor.handOver()).outcome).toBe('complete')
})

test('a later keepKafkaJSLoop: true agrees with a plain assigner, but does not decide in its place', () => {
  const list = [stickyAssignor(), rangeAssignor({ keepKafkaJSLoop: true })]
  expect(() => consumerWith(list)).not.toThrow()
  expect(() => consumerWith([...list, cooperativeStickyAssignor()])).toThrow('cooperativeStickyAssignor() needs')
})

test('the emergency switch hides no refusal, which would otherwise come when the switch is removed', () => {
  jest.replaceProperty(process, 'env', { KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP: '1' })
  expect(() => consumerWith([stickyAssignor({ groupInstanceId: 'a' })])).toThrow('option "groupInstanceId" needs')
  expect(() => consumerWith([stickyAssignor({ onPartitionsLost() {} })])).toThrow('option "onPartitionsLost" needs')
})
