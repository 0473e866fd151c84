import { expect, test } from '@jest/globals'
import { connectionSettings } from '../connection-flags'
import { certificate } from '../testing/files'
import { clusterError } from './failure'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')
const errors = require('kafkajs/src/errors')
const secret = 'HUNTER_TWO'
const failed = (code?: string, broker = 'a:1') => new errors.KafkaJSConnectionError(secret, { broker, code })

test.each([
  [createErrorFromCode(29), 'NO_PERMISSION', 'the broker answered TOPIC_AUTHORIZATION_FAILED'],
  [Object.assign(createErrorFromCode(58), { message: secret }), 'AUTHENTICATION', '(SASL_AUTHENTICATION_FAILED)'],
  [new errors.KafkaJSSASLAuthenticationError(secret), 'AUTHENTICATION', 'the SASL authentication has failed'],
  [new errors.KafkaJSSASLAuthenticationError(createErrorFromCode(33).message), 'AUTHENTICATION', 'SASL_MECHANISM'],
  [failed('ENOTFOUND', 'b:2'), 'UNREACHABLE', 'b:2 (from advertised.listeners) cannot be reached: no such host'],
  [new errors.KafkaJSNumberOfRetriesExceeded(failed('ECONNREFUSED'), {}), 'UNREACHABLE', 'connection refused'],
  [failed('EPIPE'), 'UNREACHABLE', 'broker a:1 cannot be reached: EPIPE'],
  [failed(secret), 'UNREACHABLE', 'broker a:1 cannot be reached: KafkaJSConnectionError'],
  [failed('ERR_TLS_CERT_ALTNAME_INVALID'), 'UNREACHABLE', 'its certificate is not accepted'],
  [failed('ERR_SSL_WRONG_VERSION_NUMBER'), 'UNREACHABLE', 'does this port use TLS?'],
  [failed('ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE'), 'UNREACHABLE', 'handshake failed (ERR_SSL_SSL/TLS_ALERT_'],
  [new errors.KafkaJSConnectionClosedError('Closed', { host: 'a', port: 1 }), 'UNREACHABLE', 'want TLS or SASL?'],
  [new errors.KafkaJSServerDoesNotSupportApiKey('', {}), 'CLUSTER', 'the broker does not offer the request'],
  [Object.assign(new Error(), { errorCode: 35 }), 'CLUSTER', 'the broker answered UNSUPPORTED_VERSION'],
  [new TypeError(secret), 'CLUSTER', 'TypeError was thrown'],
  [{ name: secret, type: secret, code: secret }, 'CLUSTER', 'Error was thrown'],
  [secret, 'CLUSTER', 'Error was thrown'],
  [undefined, 'CLUSTER', 'Error was thrown'],
])('explains %p without its message, as %s: %s', async (thrown, code, message) => {
  const error = clusterError(thrown, await connectionSettings({ group: 'g', brokers: 'a:1' }, {}))
  expect(error.code).toBe(`STICKY_ERR_${code}`)
  expect(error.message).toContain(message)
  expect(error.message).not.toContain(secret)
})

test('a TLS key that cannot be used is named as the reason for a failed connection', async () => {
  const settings = await connectionSettings({ group: 'g', brokers: 'a:1' }, {})
  const { message } = clusterError(failed(), { ...settings, client: { ...settings.client, ssl: { key: secret } } })
  expect(message).toMatch(/TLS certificate, key or options cannot be used \(ERR_OSSL_\w+\)$/)
  expect(message).not.toContain(secret)
})

test.each([
  ['/etc/kafka/ca.pem', 'ssl.ca of --config has no certificate'],
  [[Buffer.alloc(0)], 'ssl.ca of --config has no certificate'],
  [[Buffer.from(certificate)], 'its certificate is not accepted'],
])('a rejected certificate is blamed on ssl.ca only if that has none: %#', async (ca, message) => {
  const settings = await connectionSettings({ group: 'g', brokers: 'a:1' }, {})
  const client = { ...settings.client, ssl: { ca } }
  expect(clusterError(failed('SELF_SIGNED_CERT_IN_CHAIN'), { ...settings, client }).message).toContain(message)
})
