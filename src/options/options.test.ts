import os from 'node:os'
import { expect, jest, test } from '@jest/globals'
import pino from 'pino'
import { cooperativeStickyAssignor, rangeAssignor, stickyAssignor } from '../assignors'
import { memberOptions } from './defaults'
import { mergeOptions, validateOptions } from './validate'

test.each([
  ['logger', 'write cooperativeStickyAssignor({ logger })', pino()],
  ['colour', 'unknown option "colour"; use one of logger, ', { colour: 'red' }],
  ['onWarmup', 'unknown option "onWarmup"; use onWarmUp', { onWarmup() {} }],
  ['takeoverTimeout', 'use takeOverTimeoutMs', { takeoverTimeout: 1 }],
  ['heartbeatIntervalMs', '20 or more, got number 19', { heartbeatIntervalMs: 19 }],
  ['groupInstanceId', 'got string "pod 1"', { groupInstanceId: 'pod 1' }],
  ['stormWatch', 'rebalances, moves, windowMs', { stormWatch: { moves: 0 } }],
  ['coPartitioned', "such as [['orders', 'payments']]", { coPartitioned: ['a', 'b'] }],
  ['coPartitioned', 'b is named twice', { coPartitioned: ['a b', 'b c'].map(list => list.split(' ')) }],
  ['version', 'got an empty string', { version: '' }],
  ['stateDirectory', 'the path of a directory, or false, got boolean', { stateDirectory: true }],
  ['evenTopics', 'true or false, got string "false"', { evenTopics: 'false' }],
  [
    'weights',
    'weights["orders"][3] must be a positive, finite number, got number 0',
    { weights: { orders: { 3: 0 } } },
  ],
  ['weights', 'must be an object of topics', { weights: null }],
  ['keepKafkaJSLoop', 'true or false, got string "1"', { keepKafkaJSLoop: '1' }],
])('the error for an invalid %s says: %s', (field, text, options) => {
  expect(() => cooperativeStickyAssignor(options as never)).toThrow(
    expect.objectContaining({ code: 'STICKY_ERR_INVALID_OPTION', field, message: expect.stringContaining(text) }),
  )
})

test.each([
  ['timeoutMs', '0 or more, got string "8s"', { timeoutMs: '8s' }],
  ['timeout', 'use timeoutMs', { timeout: 1 }],
  ['options', 'expected an object of options, got number 8000', 8000],
])('handOver() rejects an invalid %s: %s', async (field, text, options) => {
  await expect(cooperativeStickyAssignor().handOver(options as never)).rejects.toEqual(
    expect.objectContaining({ code: 'STICKY_ERR_INVALID_OPTION', field, message: expect.stringContaining(text) }),
  )
})

test('an option that is set to its default behaves like the default', () => {
  const defaults = { drainTimeoutMs: 500, takeOverTimeoutMs: 20_000, onStop: 'default', coPartitioned: [] } as const
  const consumer = { heartbeatInterval: 3000, sessionTimeout: 30_000 }
  const expected = { ...memberOptions({}, consumer), instanceId: expect.any(Function) }
  expect(memberOptions(defaults, consumer)).toEqual(expected)
})

test('an assignor that would ignore evenTopics or weights refuses them', () => {
  expect(() => rangeAssignor({ weights: { t: 2 } })).toThrow(expect.objectContaining({ field: 'weights' }))
  expect(() => rangeAssignor({ evenTopics: true })).toThrow(expect.objectContaining({ field: 'evenTopics' }))
})

test("only the cooperative assignor takes weights: 'measured'", () => {
  const refusal = (message: string) =>
    expect.objectContaining({ field: 'weights', message: expect.stringContaining(message) })
  expect(() => cooperativeStickyAssignor({ weights: 'measured' })).not.toThrow()
  expect(() => stickyAssignor({ weights: 'measured' })).toThrow(refusal('cooperativeStickyAssignor'))
  expect(() => cooperativeStickyAssignor({ weights: 'auto' as never })).toThrow(refusal("'measured'"))
})

test('keepKafkaJSLoop can be added to any options, although some of them then have no effect', () => {
  const options = { version: 'abc', groupInstanceId: 'pod-1', onStop: 'remain', onWarmUp() {} } as const
  expect(() => validateOptions('stickyAssignor', { ...options, keepKafkaJSLoop: true })).not.toThrow()
  expect(() => mergeOptions({ keepKafkaJSLoop: true }, options)).not.toThrow()
})

test('keepKafkaJSLoop on the second assigner only is refused, because the first has already taken over', () => {
  expect(() => mergeOptions({}, { keepKafkaJSLoop: true })).toThrow(
    expect.objectContaining({ field: 'keepKafkaJSLoop' }),
  )
})

test.each([
  ['orders-6d4cf56db6-x7k2p', 'orders-6d4cf56db6'],
  [`${'a'.repeat(50)}-6d4cf56x7k2p`, `${'a'.repeat(50)}-6d4cf56`],
  [`${'a'.repeat(47)}-6d4cf56db6x7k2p`, `${'a'.repeat(47)}-6d4cf56db6`],
  [`${'a'.repeat(58)}x7k2p`, null],
  ['orders-6d4cf56db6-x7k2p.orders.shop.svc.cluster.local', 'orders-6d4cf56db6'],
  ['shop.api-6d4cf56db6-x7k2p.api.shop.svc.k8s', 'shop.api-6d4cf56db6'],
  ['orders-0.orders.shop.svc.cluster.local', null],
  ['node-pool-6d4cf56db6-x7k2p.europe.compute.internal', null],
  ['orders-0', null],
  ['daemon-set-x7k2p', null],
  ['cron-job-29456789-x7k2p', null],
  ['indexed-job-7-x7k2p', null],
])('the pod %s has the version %s, even if HOSTNAME is overwritten', (name, version) => {
  const versionIn = (env: NodeJS.ProcessEnv, hostname: string) => {
    jest.replaceProperty(process, 'env', env)
    jest.spyOn(os, 'hostname').mockReturnValue(hostname)
    return memberOptions({}, { heartbeatInterval: 3000, sessionTimeout: 30_000 }).version
  }
  expect(versionIn({ KUBERNETES_SERVICE_HOST: 'api', HOSTNAME: name }, 'node')).toBe(version)
  expect(versionIn({ KUBERNETES_SERVICE_HOST: 'api', HOSTNAME: '0.0.0.0' }, name)).toBe(version)
  expect(versionIn({ HOSTNAME: name }, name)).toBeNull()
})
