import { expect, test } from '@jest/globals'
import { decodeSubscription, encodeSubscription, NameTable } from '.'

const read = (names: NameTable, name: string): string => {
  const bytes = new TextEncoder().encode(`>${name}<`)
  return names.read(bytes, 1, bytes.length - 1)
}

test('thousands of names, in several orders, are all decoded correctly', () => {
  const names = new NameTable()
  const all = Array.from({ length: 5000 }, (_, i) => (i % 3 === 0 ? `topic-${i}` : i % 3 === 1 ? `${i}` : `thème.${i}`))
  const backwards = [...all].reverse()
  const everySecond = all.filter((_, i) => i % 2 === 0)
  for (const order of [all, all, backwards, everySecond, all]) {
    expect(order.map(name => read(names, name))).toEqual(order)
  }
})

test('empty names, long names, and names with a common prefix or the same hash are distinguished', () => {
  const names = new NameTable()
  // "costarring" and "liquid" have the same FNV-1a hash, so they collide in the NameTable.
  const order = ['', 'a', 'aa', 'ab', 'a', '', 'b', 'aaa'.repeat(200), 'aaa'.repeat(201), 'costarring', 'liquid']
  for (let round = 0; round < 3; round++) for (const name of order) expect(read(names, name)).toBe(name)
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
