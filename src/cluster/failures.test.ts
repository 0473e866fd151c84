import { expect, jest, test } from '@jest/globals'
import { useFakeTimers } from '../loop/group/testing/fake-timers'
import { Backoff, backoffMs, deniedMs, kindOf, maxBackoffMs, minBackoffMs } from './failures'

const errors = require('kafkajs/src/errors')
const { createErrorFromCode } = require('kafkajs/src/protocol/error')

const sasl = (why: string) => new errors.KafkaJSSASLAuthenticationError(`SASL PLAIN authentication failed: ${why}`)
const socket = (code: string) => new errors.KafkaJSConnectionError('Connection error', { code })

test.each([
  ['a leader has moved', 'retriable', createErrorFromCode(6)],
  ['the coordinator is loading', 'retriable', createErrorFromCode(14)],
  ['too few replicas', 'retriable', createErrorFromCode(19)],
  [
    'no file descriptor to load a module',
    'retriable',
    Object.assign(new Error('too many open files'), { code: 'EMFILE' }),
  ],
  ['no file descriptor for a socket', 'unreachable', socket('EMFILE')],
  ['a refused connection', 'unreachable', socket('ECONNREFUSED')],
  ['a timeout', 'unreachable', new errors.KafkaJSRequestTimeoutError('Request timed out')],
  ['authentication that was cut off', 'unreachable', sasl('Closed connection')],
  ['a wrong password', 'denied', sasl('Authentication failed: Invalid username or password')],
  ['authentication above the rate limit', 'unreachable', sasl('[7b1f]: Too many connects')],
  ['a locked account', 'denied', sasl('Too many failed attempts')],
  ['an expired certificate', 'denied', socket('CERT_HAS_EXPIRED')],
  ['an unknown authority', 'denied', socket('UNABLE_TO_VERIFY_LEAF_SIGNATURE')],
  ['a refused handshake', 'denied', socket('ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE')],
  ['a refused handshake since OpenSSL 3.2', 'denied', socket('ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE')],
  ['a damaged TLS record', 'unreachable', socket('ERR_SSL_SSL/TLS_ALERT_BAD_RECORD_MAC')],
  ['no permission for the topic', 'denied', createErrorFromCode(29)],
  ['too much metadata in a commit', 'fatal', createErrorFromCode(12)],
  ['an invalid session timeout', 'fatal', createErrorFromCode(26)],
  ['a bug', 'fatal', new TypeError('undefined is not a function')],
])('%s is %s', (_, kind, error) => {
  expect(kindOf(error)).toBe(kind)
})

test('the back-off doubles up to its limit', () => {
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  expect([1, 2, 3, 100].map(backoffMs)).toEqual([minBackoffMs, 2 * minBackoffMs, 4 * minBackoffMs, maxBackoffMs])
})

test('the back-off has jitter, and is reset by a success', () => {
  const backoff = new Backoff()
  const delays = Array.from({ length: 2000 }, () => backoff.failed(socket('ECONNRESET')))
  expect(delays[0]).toBeLessThan(1.5 * minBackoffMs)
  expect(delays.slice(20).filter(ms => !(Math.abs(ms / maxBackoffMs - 1) < 0.5))).toEqual([])
  expect(new Set(delays).size).toBeGreaterThan(100)
  backoff.succeeded()
  expect(backoff.failed(socket('ECONNRESET'))).toBeLessThan(1.5 * minBackoffMs)
})

test('an authorization error is retried for a limited time, also with other failures in between', () => {
  useFakeTimers()
  const backoff = new Backoff()
  for (let step = 0; step <= 10; step++) {
    backoff.failed(step % 2 ? socket('ECONNRESET') : createErrorFromCode(30))
    jest.advanceTimersByTime(deniedMs / 10)
  }
  expect(() => backoff.failed(createErrorFromCode(30))).toThrow('Group authorization failed')
})
