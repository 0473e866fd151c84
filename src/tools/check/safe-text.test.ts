import { expect, test } from '@jest/globals'
import { connectionSettings } from '../connection-flags'
import { kafkaErrorsIn, safeError } from './safe-text'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')
const errors = require('kafkajs/src/errors')
const secret = 'HUNTER_TWO'
const notConnected = (message: string, code?: string) =>
  new errors.KafkaJSConnectionError(message, { broker: 'a:1', code })

test.each([
  [Object.assign(createErrorFromCode(58), { message: `no user ${secret}` }), 'answered SASL_AUTHENTICATION_FAILED'],
  [new errors.KafkaJSSASLAuthenticationError(`failed: bad token ${secret}`), 'the SASL authentication has failed'],
  [new errors.KafkaJSConnectionError(`"config.brokers" threw: ${secret}`), 'KafkaJSConnectionError was thrown'],
  [notConnected(`Failed to connect: proxy://${secret}`), 'broker a:1 cannot be reached: connection error'],
  [notConnected(secret, 'ECONNREFUSED'), 'broker a:1 cannot be reached: connection refused'],
  [notConnected(secret, 'DEPTH_ZERO_SELF_SIGNED_CERT'), 'its certificate is not accepted'],
  [notConnected('Connection error: no response for 2 s', 'ETIMEDOUT'), 'the broker did not answer'],
  [new errors.KafkaJSNumberOfRetriesExceeded(createErrorFromCode(26), {}), 'answered INVALID_SESSION_TIMEOUT'],
  [new errors.KafkaJSServerDoesNotSupportApiKey('', {}), 'the broker does not offer the request'],
  [new Error('error code 29'), 'the broker answered TOPIC_AUTHORIZATION_FAILED'],
  [new TypeError(secret), 'TypeError was thrown'],
  [secret, 'Error was thrown'],
])('explains %p without its text: %s', async (thrown, explanation) => {
  const { message } = safeError(thrown, await connectionSettings({ group: 'g', brokers: 'a:1' }, {}))
  expect(message).toContain(explanation)
  expect(message).not.toContain(secret)
})

test('finds Kafka errors in a log line by their name or their description, and nothing else', () => {
  const line = `${secret} got UNKNOWN_MEMBER_ID (${createErrorFromCode(30).message})`
  expect(kafkaErrorsIn(line)).toEqual(['UNKNOWN_MEMBER_ID', 'GROUP_AUTHORIZATION_FAILED'])
})
