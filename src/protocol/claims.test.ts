import { expect, test } from '@jest/globals'
import { claimsOf, decodeSubscription, type MemberClaims, type SubscriptionFields } from '.'
import { bytesOf, stickyUserDataBytes, subscriptionBytes } from './testing/write'

const owned = [{ topic: 'a', partitions: [0, 1] }]
const released = [{ topic: 'a', partitions: [2] }]
const empty = [{ topic: 'a', partitions: [] }]
const nothing: MemberClaims = { owned: [], released: [], generation: null, problem: null }
const problem = { field: 'userData', reason: 'unknown-layout', offset: 0 } as const

const owning = { ownedPartitions: owned, generationId: 9 }
const notOwning = { ...owning, ownedPartitions: empty }
const sticky = stickyUserDataBytes(released, 6)
const oldSticky = stickyUserDataBytes(released, 0, 'v0')
const fourBytes = bytesOf('00000004')
const json = Buffer.from('{"zone":"a"}')

type Case = [name: string, userData: Uint8Array | null, expected: Partial<MemberClaims>]

/** Returns a test that builds a subscription from `fields` and a case's userData, and checks what `claimsOf` reads. */
const check =
  (strategy: string, fields: Partial<SubscriptionFields>) =>
  (...[, userData, expected]: Case) => {
    const subscription = decodeSubscription(subscriptionBytes({ topics: ['a'], userData, ...fields }))
    expect(claimsOf(subscription, strategy)).toEqual({ ...nothing, ...expected })
  }

for (const strategy of ['sticky', 'kafka-sticky'])
  test.each<Case>([
    ["Java's layout", sticky, { released, generation: 6 }],
    ['no generation', oldSticky, { released }],
    ['null', null, {}],
    ['an empty list (franz-go)', bytesOf('00000000 00000002'), {}],
    ['an unknown layout', json, { problem }],
  ])(`${strategy} reads only userData: %s`, check(strategy, owning))

for (const strategy of ['cooperative-sticky', 'roundrobin'])
  test.each<Case>([
    ['4 bytes (Java)', fourBytes, { owned, generation: 9 }],
    ['the sticky layout (franz-go, librdkafka)', sticky, { owned, generation: 9 }],
  ])(`${strategy} prefers ownedPartitions to userData with %s`, check(strategy, owning))

test.each<Case>([
  ['4 bytes (Java before 3.4)', fourBytes, { owned, generation: 4 }],
  ['the sticky layout (older librdkafka)', sticky, { owned, generation: 6 }],
  ['no bytes (kafka-python)', bytesOf(''), { owned }],
  ['an unknown layout', json, { owned }],
])('a missing generation is taken from userData: %s', check('cooperative-sticky', { ownedPartitions: owned }))

test.each<Case>([
  ['the sticky layout', sticky, { released, generation: 6 }],
  ['no generation', oldSticky, { released }],
  ['a topic without partitions', stickyUserDataBytes(empty, 6), {}],
  ['4 bytes (Java)', fourBytes, {}],
  ['no bytes (librdkafka)', bytesOf(''), {}],
  ['an unknown layout', json, { problem }],
])('without owned partitions, claims are read from userData: %s', check('cooperative-sticky', notOwning))

test.each<Case>([
  ['reads the sticky layout', sticky, { released, generation: 6 }],
  ['ignores an unknown layout', json, {}],
])('range %s', check('range', {}))

test.each(['sticky', 'cooperative-sticky'])('%s: a malformed subscription claims nothing', strategy => {
  const bytes = subscriptionBytes({ topics: ['a'], userData: sticky, ownedPartitions: owned })
  const truncated = decodeSubscription(bytes.subarray(0, -1))
  expect(claimsOf(truncated, strategy)).toMatchObject({ ...nothing, problem: { field: 'rackId' } })
})
