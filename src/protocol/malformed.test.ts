import { describe, expect, test } from '@jest/globals'
import { decodeAssignment, decodeSubscription, describeProblem } from '.'
import { bytesOf } from './testing/write'
import { decodeStickyUserData } from './user-data'

const topicsA = '00000001 0001 61'
const noUserData = 'ffffffff'
const noClaims = { ownedPartitions: [], generationId: null, rackId: null }

describe('a subscription with a malformed version or topic list has no topics', () => {
  test.each([
    ['no bytes', '', 'version', 'empty', 0],
    ['one byte', '00', 'version', 'truncated', 0],
    ['a negative version', `ffff ${topicsA} ${noUserData}`, 'version', 'negative', 0],
    ['nothing but a version', '0003', 'topics', 'truncated', 2],
    ['null topics', `0000 ffffffff ${noUserData}`, 'topics', 'null', 2],
    ['a negative number of topics', '0000 fffffffe', 'topics', 'negative', 2],
    ['2^31 - 1 topics', '0000 7fffffff', 'topics', 'oversized', 2],
    ['a count of 2 before only one topic', '0000 00000002 0001 61', 'topics', 'oversized', 2],
    ['a topic cut off', '0000 00000001 0002 61', 'topics', 'oversized', 6],
    ['a null topic', '0000 00000001 ffff', 'topics', 'null', 6],
    ['a topic of negative length', '0000 00000001 8000 6161', 'topics', 'negative', 6],
  ])('%s', (_, hex, field, reason, offset) => {
    const problem = { field, reason, offset }
    expect(decodeSubscription(bytesOf(hex))).toEqual({ topics: [], userData: null, ...noClaims, problem })
  })

  test('null and undefined are read as no bytes', () => {
    expect(decodeSubscription(null)).toEqual(decodeSubscription(new Uint8Array(0)))
    expect(decodeSubscription(undefined)).toEqual(decodeSubscription(new Uint8Array(0)))
  })
})

describe('a subscription that is malformed after its topics keeps them and loses its claims', () => {
  const v0 = `${topicsA} ${noUserData}`
  const v1 = `${v0} 00000001 0001 61 00000001 00000000`
  const v2 = `${v1} 00000007`
  test.each([
    ['version 1 over the body of version 0 (NestJS)', `0001 ${v0}`, 'ownedPartitions', 'truncated'],
    ['version 2 over the body of version 1', `0002 ${v1}`, 'generationId', 'truncated'],
    ['version 3 over the body of version 2', `0003 ${v2}`, 'rackId', 'truncated'],
    ['no userData field', `0000 ${topicsA}`, 'userData', 'truncated'],
    ['userData longer than the bytes', `0000 ${topicsA} 00000005 01020304`, 'userData', 'oversized'],
    ['userData of negative length', `0000 ${topicsA} fffffffe`, 'userData', 'negative'],
    ['null owned partitions', `0001 ${v0} ffffffff`, 'ownedPartitions', 'null'],
    ['a negative number of owned topics', `0001 ${v0} 80000000`, 'ownedPartitions', 'negative'],
    ['2^31 - 1 owned topics', `0001 ${v0} 7fffffff`, 'ownedPartitions', 'oversized'],
    ['null partitions', `0001 ${v0} 00000001 0001 61 ffffffff`, 'ownedPartitions', 'null'],
    ['2^31 - 1 partitions', `0001 ${v0} 00000001 0001 61 7fffffff`, 'ownedPartitions', 'oversized'],
    ['a partition cut off', `0001 ${v0} 00000001 0001 61 00000001 000000`, 'ownedPartitions', 'oversized'],
    ['a rack cut off', `0003 ${v2} 0004 7231`, 'rackId', 'oversized'],
    ['a rack of negative length', `0003 ${v2} fffe`, 'rackId', 'negative'],
  ])('%s', (_, hex, field, reason) => {
    expect(decodeSubscription(bytesOf(hex))).toMatchObject({ topics: ['a'], ...noClaims, problem: { field, reason } })
  })
})

test('invalid UTF-8 becomes replacement characters, and a byte order mark is kept', () => {
  const bytes = bytesOf(`0000 00000003 0002 61ff 0004 efbbbf61 0001 61 ${noUserData}`)
  expect(decodeSubscription(bytes)).toMatchObject({ topics: ['a\ufffd', '\ufeffa', 'a'], problem: null })
})

describe('assignment', () => {
  test.each([
    ['no bytes, as a kafkajs leader sends to an idle member', '', 'version', 'empty'],
    ['a list cut off', '0000 00000002 0001 61 00000001 00000000 0001 62', 'partitions', 'truncated'],
  ])('%s: nothing is assigned', (_, hex, field, reason) => {
    expect(decodeAssignment(bytesOf(hex))).toMatchObject({ partitions: [], problem: { field, reason } })
  })

  test.each([
    ['no userData field', '', 'truncated'],
    ['userData longer than the bytes', '00000009 01', 'oversized'],
  ])('%s: the partitions are still assigned', (_, hex, reason) => {
    const { partitions, problem } = decodeAssignment(bytesOf(`0000 ${topicsA} 00000001 00000004 ${hex}`))
    expect([partitions, problem]).toMatchObject([[{ topic: 'a', partitions: [4] }], { field: 'userData', reason }])
  })

  test('a negative partition is dropped and reported', () => {
    const { partitions, problem } = decodeAssignment(bytesOf(`0000 ${topicsA} 00000002 ffffffff 00000004 ffffffff`))
    expect(partitions).toEqual([{ topic: 'a', partitions: [4] }])
    expect(problem).toMatchObject({ field: 'partitions', reason: 'negative-partition' })
  })
})

test.each([
  ['JSON', '7b2270726576696f757341737369676e6d656e74223a7b7d7d'],
  ['two bytes', '0000'],
  ['a count that is negative', 'ffffffff 00000001'],
  ['a list cut off', '00000002 0001 74 00000001 00000000'],
  ["kafka-python's version and no more", '0001'],
  ["kafka-python's layout of another version", '0002 00000000 00000003'],
  ["kafka-python's layout with trailing bytes", '0001 00000000 00000003 00'],
])('sticky userData of an unknown layout claims nothing and is reported: %s', (_, hex) => {
  const problem = { field: 'userData', reason: 'unknown-layout', offset: 0 }
  expect(decodeStickyUserData(bytesOf(hex))).toEqual({ partitions: [], generation: null, problem })
})

test('describeProblem names the field, the offset and the reason', () => {
  const { problem } = decodeSubscription(bytesOf(`0001 ${topicsA} ${noUserData}`))
  expect(describeProblem(problem!)).toBe('ownedPartitions at byte 13: the bytes end before the field does')
})
