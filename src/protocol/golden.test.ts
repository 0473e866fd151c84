import { describe, expect, test } from '@jest/globals'
import {
  decodeAssignment,
  decodeCooperativeUserData,
  decodeStickyUserData,
  decodeSubscription,
  encodeAssignment,
  encodeCooperativeUserData,
  encodeStickyUserData,
  encodeSubscription,
} from '.'
import { bytesOf } from './testing/write'

// The hex strings in this file are the bytes that Kafka's Java client writes for subscriptions, assignments and userData. Our
// decoders must read them, and our encoders must write the same.

const owned = [
  { topic: 'a', partitions: [0, 2] },
  { topic: 'b', partitions: [1] },
]
const v0Body = '00000002 0001 61 0001 62 00000004 00000005'
const v1Body = `${v0Body} 00000002 0001 61 00000002 00000000 00000002 0001 62 00000001 00000001`
const all = {
  topics: ['a', 'b'],
  userData: bytesOf('00000005'),
  ownedPartitions: owned,
  generationId: 5,
  rackId: 'r1',
}

describe('subscription', () => {
  test.each<[number, string, object]>([
    [0, `0000 ${v0Body}`, { ownedPartitions: [], generationId: null, rackId: null }],
    [1, `0001 ${v1Body}`, { generationId: null, rackId: null }],
    [2, `0002 ${v1Body} 00000005`, { rackId: null }],
    [3, `0003 ${v1Body} 00000005 0002 7231`, {}],
  ])('version %i', (version, hex, absent) => {
    expect(decodeSubscription(bytesOf(hex))).toEqual({ ...all, ...absent, problem: null })
    if (version === 3) expect(encodeSubscription(all)).toEqual(bytesOf(hex))
  })

  test.each([null, ''])('a member whose rack is %p sends a null rack', rackId => {
    const bytes = bytesOf('0003 00000001 0001 61 ffffffff 00000000 ffffffff ffff')
    expect(encodeSubscription({ topics: ['a'], rackId })).toEqual(bytes)
  })

  test('a future version is read as version 3', () => {
    const bytes = bytesOf(`0064 ${v1Body} 00000005 0002 7231 abcdef`)
    expect(decodeSubscription(bytes)).toEqual({ ...all, problem: null })
  })

  test.each([
    ['00000000', 0],
    ['fffffffe', null],
  ])('only a negative generation is unknown: %s', (hex, generationId) => {
    expect(decodeSubscription(bytesOf(`0002 ${v1Body} ${hex}`))).toMatchObject({ generationId, problem: null })
  })
})

describe('assignment', () => {
  const hex = '00000002 0001 61 00000002 00000000 00000002 0001 62 00000001 00000001 ffffffff'

  test.each([0, 1, 2, 3])('version %i: the layout is the same', version => {
    const bytes = bytesOf(`000${version} ${hex}`)
    expect(decodeAssignment(bytes)).toEqual({ partitions: owned, problem: null })
    if (version === 3) expect(encodeAssignment({ partitions: owned })).toEqual(bytes)
  })

  test('an empty assignment has an empty list and null userData', () => {
    expect(encodeAssignment({ partitions: [] })).toEqual(bytesOf('0003 00000000 ffffffff'))
  })
})

describe('userData of sticky', () => {
  // A Java member lists its partitions in the order in which it got them, so the ids in these bytes are not sorted.
  const java = '00000002 0001 61 00000002 00000003 00000002 0001 62 00000002 00000001 00000000 00000007'
  const asWritten = [
    { topic: 'a', partitions: [3, 2] },
    { topic: 'b', partitions: [1, 0] },
  ]

  test('version 1 has the partitions and a generation', () => {
    expect(decodeStickyUserData(bytesOf(java))).toEqual({ partitions: asWritten, generation: 7, problem: null })
    expect(encodeStickyUserData(owned, 7)).toEqual(
      bytesOf('00000002 0001 61 00000002 00000000 00000002 0001 62 00000001 00000001 00000007'),
    )
  })

  test.each([
    ['version 1 of an empty assignment', '00000000 00000007', [], 7],
    ['version 0 has no generation', '00000001 0001 74 00000001 00000002', [2], null],
    ['an empty list of version 0 (franz-go before its first assignment)', '00000000', [], null],
    ['trailing bytes are ignored', '00000001 0001 74 00000001 00000002 00000003 abcd', [2], 3],
  ])('%s', (_, hex, ids, generation) => {
    const partitions = ids.length > 0 ? [{ topic: 't', partitions: ids }] : []
    expect(decodeStickyUserData(bytesOf(hex))).toEqual({ partitions, generation, problem: null })
  })

  test('an unknown generation is written as -1', () => {
    expect(encodeStickyUserData([], null)).toEqual(bytesOf('00000000 ffffffff'))
  })
})

describe('userData of cooperative-sticky', () => {
  test.each([
    [10, '0000000a'],
    [null, 'ffffffff'],
  ])('generation %p', (generation, hex) => {
    expect(encodeCooperativeUserData(generation)).toEqual(bytesOf(hex))
    expect(decodeCooperativeUserData(bytesOf(hex))).toBe(generation)
  })

  test.each(['', '0000', '00000000 00000007', 'fffffffe'])('%p holds no generation', hex => {
    expect(decodeCooperativeUserData(bytesOf(hex))).toBeNull()
  })
})
