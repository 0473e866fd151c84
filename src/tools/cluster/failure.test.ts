import { expect, test } from '@jest/globals'
import { connectionSettings } from '../connection-flags'
import { clusterError } from './failure'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')
const errors = require('kafkajs/src/errors')
const failed = (code: string, broker = 'a:1') =>
  new errors.KafkaJSConnectionError('Connection error: x', { broker, code })

test.each([
  [createErrorFromCode(29), 'NO_PERMISSION', '(TOPIC_AUTHORIZATION_FAILED)'],
  [createErrorFromCode(33), 'AUTHENTICATION', 'the broker refuses to authenticate'],
  [new errors.KafkaJSSASLAuthenticationError('no'), 'AUTHENTICATION', 'the broker refuses to authenticate: no'],
  [failed('ENOTFOUND', 'b:2'), 'UNREACHABLE', 'b:2 (from advertised.listeners) cannot be reached: no such host'],
  [new errors.KafkaJSNumberOfRetriesExceeded(failed('ECONNREFUSED'), {}), 'UNREACHABLE', 'connection refused'],
  [failed('EOTHER'), 'UNREACHABLE', 'broker a:1 cannot be reached: x'],
  [failed('ERR_TLS_CERT_ALTNAME_INVALID'), 'UNREACHABLE', 'its certificate is not accepted: x'],
  [failed('ERR_SSL_WRONG_VERSION_NUMBER'), 'UNREACHABLE', 'does this port use TLS?'],
  [new errors.KafkaJSConnectionClosedError('Closed', { host: 'a', port: 1 }), 'UNREACHABLE', 'want TLS or SASL?'],
  [createErrorFromCode(35), 'CLUSTER', '(UNSUPPORTED_VERSION)'],
  [undefined, 'CLUSTER', 'undefined'],
])('explains %p as %s: %s', async (thrown, code, message) => {
  const error = clusterError(thrown, await connectionSettings({ group: 'g', brokers: 'a:1' }, {}))
  expect(error.code).toBe(`STICKY_ERR_${code}`)
  expect(error.message).toContain(message)
})
