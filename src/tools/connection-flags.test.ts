import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { connectionSettings } from './connection-flags'

test('reads connection settings from flags, and missing ones from the environment', () => {
  const flags = { group: 'g', brokers: 'a:9093, b', ssl: true, 'sasl-mechanism': 'SCRAM-SHA-512', 'sasl-username': 'u' }
  expect(connectionSettings(flags, { KAFKA_BROKERS: 'c:1', KAFKA_SASL_PASSWORD: 'p', KAFKA_TIMEOUT: '7' })).toEqual({
    groupId: 'g',
    brokers: ['a:9093', 'b:9092'],
    ssl: true,
    sasl: { mechanism: 'scram-sha-512', username: 'u', password: 'p' },
    timeoutMs: 7,
  })
})

const file = __filename
const pem = readFileSync(file, 'utf8')
const identity = { cert: pem, key: pem }

test.each([
  [{ KAFKA_SSL: '1' }, true],
  [{ KAFKA_SSL: 'false' }, false],
  [{ KAFKA_SSL_CA: file }, { ca: pem }],
  [{ KAFKA_SSL_CERT: file, KAFKA_SSL_KEY: file }, identity],
])('reads TLS settings from %j', (env, ssl) => {
  expect(connectionSettings({ group: 'g', brokers: 'a' }, env).ssl).toEqual(ssl)
})
