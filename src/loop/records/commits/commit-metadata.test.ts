import { expect, test } from '@jest/globals'
import { AddedPartitions } from '../../../cluster/added-partitions'
import { CommitMetadata, parseMetadata } from './commit-metadata'

test.each<[string | null, number, number[][]]>([
  ['kafkajs-sticky-assignor partitions=6', 6, []],
  ['kafkajs-sticky-assignor partitions=6 later=1', 6, []],
  [
    'kafkajs-sticky-assignor partitions=6 committed=6-8,10 later=1',
    6,
    [
      [6, 8],
      [10, 10],
    ],
  ],
  ['kafkajs-sticky-assignor partitions=6 committed=6-', 6, []],
  ['kafkajs-sticky-assignor partitions=0', Infinity, []],
  ['kafkajs-sticky-assignor partitions=6.5', Infinity, []],
  ['partitions=6', Infinity, []],
  ['6', Infinity, []],
  ['', Infinity, []],
  [null, Infinity, []],
])('the metadata %p give the count %p and the ranges %j', (metadata, count, committed) => {
  expect(parseMetadata(metadata)).toEqual({ count, committed })
})

/** The topic has grown from 4 to 9 partitions. */
function create(fromBeginning = false) {
  const known = { partitions: () => new Array(9), maxAgeMs: 1000 }
  const added = new AddedPartitions(known)
  for (const size of [4, 9]) added.noteSize('t', size)
  const metadata = new CommitMetadata({ fromBeginning: () => fromBeginning }, { ...known, added })
  const read = (text: string, id = 0, offset = '-1') => metadata.read('t', id, { offset, metadata: text })
  read('')
  const sent = (entry = {}, topic = 't') => metadata.addTo(topic, { partition: 0, offset: '5', ...entry }).metadata
  return { added, metadata, read, sent }
}

test('a commit has the lowest count that the member has seen', () => {
  const { added, read, sent } = create()
  expect([sent(), sent({ metadata: null })]).toEqual(Array(2).fill('kafkajs-sticky-assignor partitions=4'))
  read('kafkajs-sticky-assignor partitions=3')
  added.forgetSizes()
  expect(sent()).toBe('kafkajs-sticky-assignor partitions=3')
})

test('a commit lists the added partitions that exist and have had a commit, in a form that 92193eb5 reads', () => {
  const { metadata, read, sent } = create()
  read('kafkajs-sticky-assignor partitions=4 committed=8-20,30')
  for (const id of [1, 5]) read('', id, '0')
  metadata.stored('t', 6)
  expect(sent()).toBe('kafkajs-sticky-assignor partitions=4 committed=5-6,8')
  expect(/^kafkajs-sticky-assignor partitions=([1-9]\d{0,8})(?: |$)/.exec(sent()!)?.[1]).toBe('4')
  expect(metadata.uncommitted.map(({ id }) => id)).toEqual([4, 7])
})

test("a service's own metadata, a topic that it does not read, and one with fromBeginning get no count", () => {
  const { sent } = create()
  expect(['mine', ''].map(metadata => sent({ metadata }))).toEqual(['mine', ''])
  expect([sent({}, 'other'), create(true).sent()]).toEqual([undefined, undefined])
})
