import { expect, test } from '@jest/globals'
import { assume, encodedByKafkaJS } from './assumptions'

const { requests } = require('kafkajs/src/protocol/requests')

test.each(Object.entries(encodedByKafkaJS))('a kafkajs without an encoder for %s is noticed', (name, apiKey) => {
  const missing = (requests: object) => () => assume({ modules: { protocol: { requests } } })
  expect(require('kafkajs/src/protocol/requests/apiKeys')[name]).toBe(apiKey)
  expect(missing(requests)).not.toThrow(`protocol.requests.${name}.`)
  expect(missing({ ...requests, [name]: undefined })).toThrow(`protocol.requests.${name}.protocol`)
})
