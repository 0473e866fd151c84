import { expect, jest, test } from '@jest/globals'
import { countIn, PartitionCounts } from './partition-counts'

test.each([
  ['kafkajs-sticky-assignor partitions=6', 6],
  ['kafkajs-sticky-assignor partitions=6 later=1', 6],
  ['kafkajs-sticky-assignor partitions=0', Infinity],
  ['kafkajs-sticky-assignor partitions=6.5', Infinity],
  ['partitions=6', Infinity],
  ['6', Infinity],
  ['', Infinity],
  [null, Infinity],
])('the metadata %p give the count %p', (metadata, count) => {
  expect(countIn(metadata)).toBe(count)
})

function create(fromBeginning = false) {
  const oldSize = jest.fn<() => number | undefined>(() => 4)
  const counts = new PartitionCounts({ fromBeginning: () => fromBeginning }, { oldSize })
  counts.note('t', '')
  const sent = (entry = {}, topic = 't') => counts.addTo(topic, { partition: 0, offset: '5', ...entry }).metadata
  return { oldSize, counts, sent }
}

test('a commit has the lowest count that the member has seen', () => {
  const { oldSize, counts, sent } = create()
  oldSize.mockReturnValue(9)
  expect([sent(), sent({ metadata: null })]).toEqual(Array(2).fill('kafkajs-sticky-assignor partitions=4'))
  counts.note('t', 'kafkajs-sticky-assignor partitions=3')
  oldSize.mockReturnValue(undefined)
  expect(sent()).toBe('kafkajs-sticky-assignor partitions=3')
})

test("a service's own metadata, a topic that it does not read, and one with fromBeginning get no count", () => {
  const { sent } = create()
  expect(['mine', ''].map(metadata => sent({ metadata }))).toEqual(['mine', ''])
  expect([sent({}, 'other'), create(true).sent()]).toEqual([undefined, undefined])
})
