import { expect, test } from '@jest/globals'
import { decodeSubscription, encodeSubscription, NameTable } from '.'

const read = (names: NameTable, name: string): string => {
  const bytes = new TextEncoder().encode(`>${name}<`)
  return names.read(bytes, 1, bytes.length - 1)
}

const many = Array.from({ length: 5000 }, (_, i) => [`topic-${i}`, `${i}`, `thème.${i}`][i % 3]!)
// "costarring" and "liquid" have the same FNV-1a hash, so they collide in the NameTable.
const alike = ['', 'a', 'aa', 'ab', 'a', '', 'b', 'aaa'.repeat(200), 'aaa'.repeat(201), 'costarring', 'liquid']

test.each([
  ['thousands of names, in several orders', [many, many, many.toReversed(), many.filter((_, i) => i % 2 === 0), many]],
  ['empty names, long names, and names with a common prefix or the same hash', [alike, alike, alike]],
])('%s, are all decoded correctly', (_, orders) => {
  const names = new NameTable()
  for (const order of orders) expect(order.map(name => read(names, name))).toEqual(order)
})

test('members with equal subscriptions share one list of topics', () => {
  const names = new NameTable()
  const member = (topics: string[], generationId: number) =>
    decodeSubscription(encodeSubscription({ topics, generationId }), names)
  const first = member(['a', 'b'], 1)
  expect(member(['a', 'b'], 2).topics).toBe(first.topics)
  expect(member(['a', 'c'], 2).topics).toEqual(['a', 'c'])
  expect(member(['a'], 2).topics).toEqual(['a'])
  expect(member(['a', 'b'], 3).topics).toEqual(['a', 'b'])
})

test('a truncated topic list is not mistaken for the previous one', () => {
  const names = new NameTable()
  const whole = encodeSubscription({ topics: ['a', 'b'] })
  decodeSubscription(whole, names)
  expect(decodeSubscription(whole.subarray(0, 11), names)).toEqual(decodeSubscription(whole.subarray(0, 11)))
})
