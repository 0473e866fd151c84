import { describe, expect, jest, test } from '@jest/globals'
import { Kafka, type PartitionAssigner, PartitionAssigners } from 'kafkajs'
import { type AssignorFactory, cooperativeStickyAssignor, rangeAssignor, stickyAssignor } from '../assignors'
import type { AssignorOptions } from '../options'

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
    /but stickyAssignor\(\).*keepKafkaJSLoop: false to replace.*#adding-cooperativestickyassignor .*true to keep/,
  )
  for (const keepKafkaJSLoop of [true, false]) expect(() => consumerWith(list({ keepKafkaJSLoop }))).not.toThrow()
})

test('the error for an option also offers to remove the option', () => {
  expect(() => consumerWith([stickyAssignor({ groupInstanceId: 'a' })])).toThrow('Remove the option')
})

const switchedOn = () => jest.replaceProperty(process, 'env', { KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP: '1' })
const withoutInternals =
  (assigner: PartitionAssigner): PartitionAssigner =>
  config =>
    assigner({ ...config, cluster: Object.assign(config.cluster, { committedOffsets: undefined }) })

describe.each(['onPartitionsAssigned', 'onPartitionsRevoked', 'onPartitionsLost'])('%s', field => {
  const options: AssignorOptions = { [field]: () => {} }

  test.each<[string, (options: AssignorOptions) => PartitionAssigner[], RegExp]>([
    ['the default', each => [stickyAssignor(each)], /stickyAssignor\(\) keeps.*cooperativeStickyAssignor.*false/],
    ['a later assignor', each => [stickyAssignor(), rangeAssignor(each)], /stickyAssignor\(\) keeps/],
    ['the option', each => [cooperativeStickyAssignor({ ...each, keepKafkaJSLoop: true })], /true keeps.*to false/],
    ['the variable', each => switchedOn() && [cooperativeStickyAssignor(each)], /_LOOP keeps.*Unset the variable/],
    ['missing internals', each => [withoutInternals(cooperativeStickyAssignor(each))], /committedOffsets.*bundle/],
  ])("is refused if kafkajs' loop comes by %s, which works without a callback", (_, list, causeAndRemedy) => {
    const message = expect.stringMatching(`${field} needs.*${causeAndRemedy.source}.*Do not delete a callback`)
    const error = expect.objectContaining({ code: 'STICKY_ERR_INVALID_OPTION', field, message })
    expect(() => consumerWith(list(options))).toThrow(error)
    expect(() => consumerWith(list({}))).not.toThrow()
  })

  test('is named before an option whose error would advise removing it', () => {
    expect(() => consumerWith([stickyAssignor({ ...options, version: '1' })])).toThrow(`${field} needs`)
  })

  test("is accepted on the package's loop", () => {
    expect(() => consumerWith([cooperativeStickyAssignor(options)])).not.toThrow()
    expect(() => consumerWith([stickyAssignor({ ...options, keepKafkaJSLoop: false })])).not.toThrow()
  })
})

test('the compiler refuses a partition callback of a plain assigner, and nothing that works', () => {
  const onPartitionsRevoked = () => {}
  const declared = {} as AssignorOptions | undefined
  const inferred = { onPartitionsRevoked, keepKafkaJSLoop: false }
  const factory: AssignorFactory = stickyAssignor
  // @ts-expect-error
  stickyAssignor({ onPartitionsRevoked })
  // @ts-expect-error
  rangeAssignor({ onPartitionsRevoked, keepKafkaJSLoop: true })
  // @ts-expect-error
  expect(() => stickyAssignor({ rackid: 'a' })).toThrow('rackId')
  const own = stickyAssignor({ keepKafkaJSLoop: false, onPartitionsLost: ({ partitions }) => partitions.orders })
  for (const each of [own, stickyAssignor(declared), stickyAssignor(inferred), factory(), stickyAssignor])
    expect(() => consumerWith([each])).not.toThrow()
})

test('an assignor does not report on a consumer that it has refused', async () => {
  const assignor = stickyAssignor({ onPartitionsRevoked() {} } as AssignorOptions)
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
  switchedOn()
  expect(() => consumerWith([stickyAssignor({ groupInstanceId: 'a' })])).toThrow('option "groupInstanceId" needs')
})
