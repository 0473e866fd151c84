import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import type { KafkaJSConnection } from '../../kafkajs/internals'
import { wrap } from '../../kafkajs/steps'
import { keepFetchInPieces } from './fetch-pieces'

const Connection = require('kafkajs/src/network/connection')

const apiNames = ['Fetch', 'Heartbeat', 'Fetch', 'Fetch']
const bodyOf = (id: number) => Buffer.from(Array.from({ length: 20 + id }, (_, i) => i + id))
const stream = Buffer.concat(apiNames.flatMap((_, id) => [Buffer.from([0, 0, 0, 24 + id, 0, 0, 0, id]), bodyOf(id)]))

/** Returns the responses that kafkajs' connection finds in `stream`, if the socket cuts it at these places. */
function responsesOf(cuts: number[]) {
  const responses: { size: number; correlationId: number; payload: Buffer | Buffer[] }[] = []
  const connection: KafkaJSConnection = Object.assign(Object.create(Connection.prototype), {
    ...{ chunks: [], bytesBuffered: 0, bytesNeeded: 4 },
    requestQueue: {
      inflight: new Map(apiNames.map((apiName, id) => [id, { entry: { apiName } }])),
      fulfillRequest: (response: (typeof responses)[number]) => responses.push(response),
    },
  })
  wrap(connection, 'processData', [keepFetchInPieces(connection)])
  for (const [i, from] of [0, ...cuts].entries()) connection.processData(stream.subarray(from, cuts[i]))
  return responses
}

test('responses are whole and in order wherever the socket cuts them, and only those of a Fetch are in pieces', () =>
  fc.assert(
    fc.property(
      fc.uniqueArray(fc.integer({ min: 1, max: stream.length - 1 }), { maxLength: 30, size: 'max' }),
      cuts => {
        const responses = responsesOf(cuts.sort((a, b) => a - b))
        expect(responses.map(each => ({ ...each, payload: Buffer.concat([each.payload].flat()) }))).toEqual(
          apiNames.map((_, id) => ({ size: 24 + id, correlationId: id, payload: bodyOf(id) })),
        )
        expect(Buffer.isBuffer(responses[1]!.payload)).toBe(true)
      },
    ),
    { numRuns: 300 },
  ))

test('the pieces of a Fetch response are not copied', () => {
  const pieces = responsesOf([10, 20])[0]!.payload as Buffer[]
  expect(pieces.map(({ byteOffset }) => byteOffset - stream.byteOffset)).toEqual([8, 10, 20])
})
