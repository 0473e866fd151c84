import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { canonicalPartitions, encodeAssignment, encodeStickyUserData, encodeSubscription, type PartitionList } from '.'
import { strictSubscription } from './testing/strict'
import { assignmentBytes, stickyUserDataBytes, subscriptionBytes } from './testing/write'

// These names include cases in which Java's order, by UTF-16 code unit, differs from other orders: 'B' sorts before
// 'a', and an emoji (a surrogate pair) before U+FFFD. The encoders must sort as Java does.
const specialName = fc.constantFrom('a', 'B', '__proto__', '10', '9', '\x7f', '\x80', '\ud800', '\ufffd', '\u{1f600}')
const name = fc.oneof(specialName, fc.string({ unit: 'binary' }))
const lists = fc.array(fc.record({ topic: name, partitions: fc.array(fc.integer({ min: -2, max: 20 })) }))

/** A naive reimplementation of `canonicalPartitions`, for the expected order. It handles partition ids up to 20. */
function sorted(list: readonly PartitionList[]): PartitionList[] {
  const has = (topic: string, id: number) => list.some(each => each.topic === topic && each.partitions.includes(id))
  return [...new Set(list.map(({ topic }) => topic))]
    .sort()
    .map(topic => ({ topic, partitions: [...Array(21).keys()].filter(id => has(topic, id)) }))
    .filter(({ partitions }) => partitions.length > 0)
}

test('encoders sort and deduplicate, match an independent encoder, and do not modify their input', () => {
  const property = fc.property(lists, fc.array(name), specialName, (list, topics, rackId) => {
    const input = JSON.stringify([list, topics])
    const userData = encodeStickyUserData(list, 3)
    expect(userData).toEqual(stickyUserDataBytes(sorted(list), 3))
    expect(encodeAssignment({ partitions: list }).subarray(2)).toEqual(assignmentBytes(sorted(list)).subarray(2))
    expect(encodeSubscription({ topics, ownedPartitions: list, userData, rackId })).toEqual(
      subscriptionBytes({ topics: [...new Set(topics)].sort(), ownedPartitions: sorted(list), userData, rackId }),
    )
    expect(JSON.stringify([list, topics])).toBe(input)
  })
  fc.assert(property, { numRuns: 300 })
})

test.each([null, Number.POSITIVE_INFINITY, Number.NaN, -1, 0, 1.5, '1', 2 ** 31])('drops id %p after id 0', id => {
  const list = (...partitions: number[]) => [{ topic: 't', partitions }]
  expect(canonicalPartitions(list(0, id as number))).toEqual(list(0))
})

test('names longer than 32,767 bytes are omitted', () => {
  const fits = 'é'.repeat(16_383)
  const tooLong = 'é'.repeat(16_384)
  const list = [fits, tooLong].map(topic => ({ topic, partitions: [0] }))
  const bytes = encodeSubscription({ topics: [fits, tooLong], ownedPartitions: list, rackId: tooLong })
  expect(strictSubscription(bytes)).toMatchObject({ topics: [fits], ownedPartitions: [list[0]], rackId: null })
})
