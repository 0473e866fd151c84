import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { canonicalPartitions, decodeAssignment, decodeSubscription, encodeAssignment, encodeSubscription } from '.'
import { bytesOf } from './testing/write'
import {
  decodeCooperativeUserData,
  decodeStickyUserData,
  encodeCooperativeUserData,
  encodeStickyUserData,
} from './user-data'

// The hex strings in this file are the bytes that Kafka's Java client writes for subscriptions, assignments and
// userData. Our decoders must read them, and our encoders must write the same.

const list = (topic: string, ...partitions: number[]) => ({ topic, partitions })
const owned = [list('a', 0, 2), list('b', 1)]
const ownedHex = '00000002 0001 61 00000002 00000000 00000002 0001 62 00000001 00000001'
const v0Body = '00000002 0001 61 0001 62 00000004 00000005'
const v1Body = `${v0Body} ${ownedHex}`
const all = { topics: ['a', 'b'], userData: bytesOf('00000005'), ownedPartitions: owned, generationId: 5, rackId: 'r1' }
const withoutRack = '0003 00000001 0001 61 ffffffff 00000000 ffffffff ffff'

test.each([
  ['a subscription', encodeSubscription(all), `0003 ${v1Body} 00000005 0002 7231`],
  ['a subscription without a rack', encodeSubscription({ topics: ['a'], rackId: null }), withoutRack],
  ['an empty rack as null', encodeSubscription({ topics: ['a'], rackId: '' }), withoutRack],
  ['an assignment', encodeAssignment({ partitions: owned }), `0003 ${ownedHex} ffffffff`],
  ['an empty assignment', encodeAssignment({ partitions: [] }), '0003 00000000 ffffffff'],
  ['sticky userData', encodeStickyUserData(owned, 7), `${ownedHex} 00000007`],
  ['sticky userData without a generation', encodeStickyUserData([], null), '00000000 ffffffff'],
  ['cooperative userData', encodeCooperativeUserData(10), '0000000a'],
  ['cooperative userData without a generation', encodeCooperativeUserData(null), 'ffffffff'],
])('writes %s', (_, bytes, hex) => {
  expect(bytes).toEqual(bytesOf(hex))
})

test.each<[string, string, object]>([
  ['version 0', `0000 ${v0Body}`, { ownedPartitions: [], generationId: null, rackId: null }],
  ['version 1', `0001 ${v1Body}`, { generationId: null, rackId: null }],
  ['version 2', `0002 ${v1Body} 00000005`, { rackId: null }],
  ['version 3', `0003 ${v1Body} 00000005 0002 7231`, {}],
  ['a future version, as version 3', `0064 ${v1Body} 00000005 0002 7231 abcdef`, {}],
  ['generation 0', `0002 ${v1Body} 00000000`, { generationId: 0, rackId: null }],
  ['a negative generation, as unknown', `0002 ${v1Body} fffffffe`, { generationId: null, rackId: null }],
])('reads a subscription of %s', (_, hex, differences) => {
  expect(decodeSubscription(bytesOf(hex))).toEqual({ ...all, ...differences, problem: null })
})

test.each([0, 1, 2, 3])('reads an assignment of version %i', version => {
  expect(decodeAssignment(bytesOf(`000${version} ${ownedHex} ffffffff`))).toEqual({ partitions: owned, problem: null })
})

// A Java member lists its partitions in the order in which it got them, so the ids in these bytes are not sorted.
const unsorted = '00000002 0001 61 00000002 00000003 00000002 0001 62 00000002 00000001 00000000 00000007'

test.each([
  ['version 1', unsorted, [list('a', 3, 2), list('b', 1, 0)], 7],
  ['version 1 of an empty assignment', '00000000 00000007', [], 7],
  ['version 0, which has no generation', '00000001 0001 74 00000001 00000002', [list('t', 2)], null],
  ['an empty list of version 0 (franz-go before its first assignment)', '00000000', [], null],
  ['trailing bytes are ignored', '00000001 0001 74 00000001 00000002 00000003 abcd', [list('t', 2)], 3],
])('reads sticky userData: %s', (_, hex, partitions, generation) => {
  expect(decodeStickyUserData(bytesOf(hex))).toEqual({ partitions, generation, problem: null })
})

test('cooperative userData holds a generation only if it is 4 bytes long and not negative', () => {
  const read = (hex: string) => decodeCooperativeUserData(bytesOf(hex))
  expect(read('0000000a')).toBe(10)
  for (const hex of ['', '0000', '00000000 00000007', 'ffffffff', 'fffffffe']) expect(read(hex)).toBeNull()
})

/** Bytes that other Kafka clients really sent, each with an independent decoder's result. See test/cases/README.md. */
const rows = readFileSync(join(__dirname, '../../test/cases/client-wire.jsonl'), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line, i) => ({ line: i + 1, ...JSON.parse(line) }))
const subscriptions = rows.filter(row => 'metadata_base64' in row)
const assignments = rows.filter(row => 'assignment_base64' in row)

const fromBase64 = (base64: string): Uint8Array => new Uint8Array(Buffer.from(base64, 'base64'))
/** The test data give an unknown generation as -1 or omit it, whereas our decoders return null. */
const generationOf = (generation = -1) => (generation < 0 ? null : generation)

test.each(subscriptions)('line $line: a subscription of $client, $strategy, $phase', row => {
  const { topics, userData_base64, ownedPartitions = [], generationId, rackId = null } = row.decoded
  const userData = userData_base64 === null ? null : fromBase64(userData_base64)
  const expected = { topics, userData, ownedPartitions, generationId: generationOf(generationId), rackId }
  expect(decodeSubscription(fromBase64(row.metadata_base64))).toEqual({ ...expected, problem: null })
  const { kind, partitions = [] } = row.userData
  const generation = generationOf(row.userData.generation)
  if (kind === '4-bytes') expect(decodeCooperativeUserData(userData)).toBe(generation)
  else expect(decodeStickyUserData(userData)).toEqual({ partitions, generation, problem: null })
})

test.each(assignments)('line $line: an assignment of $client, $strategy, $phase', row => {
  // librdkafka can list a topic twice. Our decoder merges the two entries, so merge them in the expected result too.
  const partitions = canonicalPartitions(row.decoded.partitions)
  expect(decodeAssignment(fromBase64(row.assignment_base64))).toEqual({ partitions, problem: null })
})
