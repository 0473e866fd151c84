import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { decodeAssignment, encodeAssignment } from './assignment'
import { claimsOf } from './claims'
import { decodeAssignmentUserData, extendUserData, noAssignmentExtension, splitUserData, timeoutsIn } from './extension'
import { NameTable } from './names'
import { decodeSubscription, encodeSubscription } from './subscription'
import { strictAssignment, strictSubscription } from './testing/strict'
import { assignmentBytes, bytesOf, stickyUserDataBytes } from './testing/write'
import { encodeCooperativeUserData, encodeStickyUserData } from './user-data'

const owned = [{ topic: 't', partitions: [0] }]
const extension = {
  version: 'v2',
  waiting: true,
  leaving: false,
  warmsUp: true,
  incoming: [{ topic: 't', partitions: [1, 2] }],
  warming: [{ topic: 't', partitions: [2] }],
  coPartitioned: [['t', 'u']],
  waitingSince: 6,
  revoked: [{ topic: 't', partitions: [3] }],
}
const userData = extendUserData(encodeCooperativeUserData(7), extension)
const subscriptionWith = (bytes: Uint8Array) =>
  encodeSubscription({ topics: ['t'], ownedPartitions: owned, generationId: 7, userData: bytes })
const read = (bytes: Uint8Array, strategy = 'cooperative-sticky') =>
  claimsOf(decodeSubscription(subscriptionWith(bytes)), strategy)

const lists = '00000001 000174 00000002 00000001 00000002 00000001 000174 00000001 00000002'

test('the extension of a subscription follows the standard userData, in the documented layout', () => {
  const fields = `0005 00027632 ${lists} 00000001 00000002 000174 000175 00000006 00000001 000174 00000001 00000003`
  expect(userData).toEqual(bytesOf(`00000007 0000 ${fields} 0000004b 4b4a5341`))
  expect(strictSubscription(subscriptionWith(userData))?.ownedPartitions).toEqual(owned)
  expect(read(userData)).toEqual({ owned, released: [], generation: 7, problem: null, ...extension })
  const sticky = extendUserData(encodeStickyUserData(owned, 7), extension)
  expect(read(sticky, 'sticky')).toMatchObject({ released: owned, ...extension })
})

test("a static member's timeouts come last, and are no part of its claims", () => {
  const timeouts = { sessionTimeout: 30_000, rebalanceTimeout: 60_000 }
  const bytes = extendUserData(encodeCooperativeUserData(7), extension, timeouts)
  expect(bytes.subarray(-16)).toEqual(bytesOf('00007530 0000ea60 00000053 4b4a5341'))
  expect([timeoutsIn(bytes), timeoutsIn(userData), timeoutsIn(null)]).toEqual([timeouts, undefined, undefined])
  expect(read(bytes)).toEqual(read(userData))
})

test('a load report comes after the timeouts, in the documented layout', () => {
  const load = { weights: '{}', isOverloaded: true, partitions: [{ topic: 't', id: 2, share: 0.5, grain: 0.001 }] }
  const bytes = extendUserData(
    encodeCooperativeUserData(7),
    { ...extension, load },
    { sessionTimeout: 1, rebalanceTimeout: 2 },
  )
  const report = '0001 00027b7d 00000001 000174 00000001 00000002 3a98 001e'
  expect(bytes.subarray(-41, -8)).toEqual(bytesOf(`00000001 00000002 ${report}`))
  expect(read(bytes)).toEqual({ ...read(userData), load })
})

test('fields that a later version appends are ignored', () => {
  const later = Buffer.concat([userData.subarray(0, -8), Buffer.from('abcd0000004d4b4a5341', 'hex')])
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
  const problem = expect.objectContaining({ reason: 'repeated' })
  expect(claims).toEqual({ owned, released: [], generation: 7, problem })
})

test('an assignment has userData only while there is something to tell, and survives a corrupted one', () => {
  const nothing = { added: [], waiting: false, leaving: false, hasSuccessor: false, isOwed: false, incoming: [] }
  expect(strictAssignment(encodeAssignment({ partitions: owned, ...nothing }))?.userData).toBeNull()
  const incoming = [{ topic: 't', partitions: [1], from: 'a', isRevoked: true }]
  const told = { ...nothing, leaving: true, hasSuccessor: true, isOwed: true, incoming }
  const bytes = encodeAssignment({ partitions: owned, ...told })
  expect(decodeAssignment(bytes)).toEqual({ partitions: owned, extension: told, problem: null })
  bytes[bytes.length - 8] = 0x7f
  const problem = expect.objectContaining({ reason: 'oversized' })
  expect(decodeAssignment(bytes)).toEqual({ partitions: owned, problem })
})

test('fields that a later version appends to an assignment are ignored', () => {
  const later = assignmentBytes(owned, bytesOf('4b4a5341 0001 0001 00000000 00000000 abcd'))
  expect(decodeAssignment(later)).toMatchObject({ problem: null, extension: { waiting: true } })
})

test("added partitions alone make an extension, and another client's userData is not mistaken for one", () => {
  const partitions = [{ topic: 't', partitions: [0, 4] }]
  const bytes = encodeAssignment({ partitions, added: owned })
  expect(strictAssignment(bytes)?.partitions).toEqual(partitions)
  expect(decodeAssignment(bytes).extension?.added).toEqual(owned)
  const ofPython = assignmentBytes(partitions, stickyUserDataBytes(owned, 1, 'kafka-python'))
  expect(decodeAssignment(ofPython).extension).toBeUndefined()
})

test('the extensions of 762b9163 are read, although they have the field `handled`', () => {
  const t = (id: number) => [{ topic: 't', partitions: [id] }]
  const ofAssignment =
    '4b4a5341000000300000000100017400000001000000040000000000000001000174000000020000000400000007000000090000000900077b2274223a327d'
  expect(decodeAssignmentUserData(Buffer.from(ofAssignment, 'hex'), new NameTable())).toEqual({
    extension: { ...noAssignmentExtension, added: t(4), weights: '{"t":2}' },
    problem: null,
  })
  const ofSubscription =
    '00000029000132000000000000000000000000000000030000000100017400000001000000010000000100000002000000010001740000000200000004000000070000000900000009000000494b4a5341'
  expect(splitUserData(Buffer.from(ofSubscription, 'hex'), new NameTable())).toMatchObject({
    extension: { version: '2', waiting: true, waitingSince: 3, revoked: t(1) },
    timeouts: { sessionTimeout: 1, rebalanceTimeout: 2 },
    problem: null,
  })
})
