import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { ResponseFrames } from './response-frames'

const ids = [0, 1, 2, 3]
const bodyOf = (id: number) => Buffer.from(Array.from({ length: 20 + id }, (_, i) => i + id))
const stream = Buffer.concat(ids.flatMap(id => [Buffer.from([0, 0, 0, 24 + id, 0, 0, 0, id]), bodyOf(id)]))

/** Returns the responses that are found in `stream`, if the socket cuts it at these places. */
function responsesOf(cuts: number[]) {
  const responses: { id: number; size: number; body: Buffer[] }[] = []
  const frames = new ResponseFrames((id, size, body) => responses.push({ id, size, body }))
  for (const [i, from] of [0, ...cuts].entries()) frames.add(stream.subarray(from, cuts[i]))
  return responses
}

test('responses are whole and in order wherever the socket cuts them', () =>
  fc.assert(
    fc.property(
      fc.uniqueArray(fc.integer({ min: 1, max: stream.length - 1 }), { maxLength: 30, size: 'max' }),
      cuts => {
        const responses = responsesOf(cuts.sort((a, b) => a - b))
        expect(responses.map(each => ({ ...each, body: Buffer.concat(each.body) }))).toEqual(
          ids.map(id => ({ id, size: 24 + id, body: bodyOf(id) })),
        )
      },
    ),
    { numRuns: 300 },
  ))

test('the pieces of a response are not copied', () => {
  const pieces = responsesOf([10, 20])[0]!.body
  expect(pieces.map(({ byteOffset }) => byteOffset - stream.byteOffset)).toEqual([8, 10, 20])
})
