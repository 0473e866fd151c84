import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import {
  claimsOf,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeCooperativeUserData,
  encodeStickyUserData,
  encodeSubscription,
  extendUserData,
} from '.'
import { strictAssignment, strictSubscription } from './testing/strict'

const owned = [{ topic: 't', partitions: [0] }]
const extension = {
  version: 'v2',
  waiting: true,
  leaving: false,
  warmsUp: true,
  incoming: [{ topic: 't', partitions: [1, 2] }],
  warming: [{ topic: 't', partitions: [2] }],
  coPartitioned: [['t', 'u']],
}
const userData = extendUserData(encodeCooperativeUserData(7), extension)
const subscriptionWith = (bytes: Uint8Array) =>
  encodeSubscription({ topics: ['t'], ownedPartitions: owned, generationId: 7, userData: bytes })
const read = (bytes: Uint8Array, strategy = 'cooperative-sticky') =>
  claimsOf(decodeSubscription(subscriptionWith(bytes)), strategy)
const hex = (text: string) => text.replaceAll(' ', '')

test('the extension of a subscription follows the standard userData, in the documented layout', () => {
  expect(Buffer.from(userData).toString('hex')).toBe(
    hex('00000007 0000 0005 00027632 00000001 000174 00000002 00000001 00000002 00000001 000174 00000001 00000002') +
      hex('00000001 00000002 000174 000175 00000038 4b4a5341'),
  )
  expect(strictSubscription(subscriptionWith(userData)).ownedPartitions).toEqual(owned)
  expect(read(userData)).toEqual({ owned, released: [], generation: 7, problem: null, ...extension })
  expect(read(extendUserData(encodeStickyUserData(owned, 7), extension), 'sticky')).toMatchObject({
    released: owned,
    ...extension,
  })
})

test('fields that a later version appends are ignored', () => {
  const later = Buffer.concat([userData.subarray(0, -8), Buffer.from('abcd0000003a4b4a5341', 'hex')])
  later.writeInt16BE(1, 4)
  expect(read(later)).toMatchObject({ problem: null, ...extension })
})

test('a member whose extension is corrupted keeps its partitions', () => {
  let problems = 0
  const changes = fc.array(fc.tuple(fc.integer({ min: 4, max: userData.length - 1 }), fc.nat(255)), { minLength: 1 })
  const keeps = fc.property(changes, pairs => {
    const corrupted = userData.slice()
    for (const [at, byte] of pairs) corrupted[at] = byte
    const claims = read(corrupted)
    expect(claims).toMatchObject({ owned, generation: 7 })
    if (claims.problem) problems++
    if (claims.problem) expect(claims.leaving).toBeUndefined()
  })
  fc.assert(keeps, { numRuns: 1000, seed: 1 })
  expect(problems).toBeGreaterThan(100)
})

test('lists that name a topic twice are refused, because merging thousands of them would block the leader', () => {
  const coPartitioned = ['u', 'v'].map(topic => ['t', topic])
  const claims = read(extendUserData(encodeCooperativeUserData(7), { ...extension, coPartitioned }))
  expect(claims).toEqual({
    owned,
    released: [],
    generation: 7,
    problem: expect.objectContaining({ reason: 'repeated' }),
  })
})

test('an assignment has userData only while there is something to tell, and survives a corrupted one', () => {
  const nothing = { added: [], waiting: false, leaving: false, incoming: [] }
  expect(strictAssignment(encodeAssignment({ partitions: owned, ...nothing })).userData).toBeNull()
  const told = { ...nothing, leaving: true, incoming: [{ topic: 't', partitions: [1], from: 'a', isRevoked: true }] }
  const bytes = encodeAssignment({ partitions: owned, ...told })
  expect(decodeAssignment(bytes)).toEqual({ partitions: owned, extension: told, problem: null })
  bytes[bytes.length - 8] = 0x7f
  expect(decodeAssignment(bytes)).toEqual({
    partitions: owned,
    problem: expect.objectContaining({ reason: 'oversized' }),
  })
})
