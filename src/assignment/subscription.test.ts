import { expect, test } from '@jest/globals'
import { fakeGroup, fakeMember, metadata, t } from '../loop/group/testing/fake-group'
import { claimsOf, decodeSubscription, stockName } from '../protocol'
import { noHandOver, type Subscription, strategyOf } from './subscription'

const sent = (subscription: Subscription, name: string) => decodeSubscription(subscription.encodeFor(name).metadata)
const claims = (subscription: Subscription, name: string) => claimsOf(sent(subscription, name), name)

test("a member offers its assignors and then stock kafkajs', and speaks of hand-overs only in the cooperative one", () => {
  const { subscription } = fakeGroup()
  subscription.configure(['cooperative-sticky', 'range', 'range'])
  const offered = subscription.protocols({ ...noHandOver, version: '2' })
  expect(offered.map(({ name, metadata }) => [name, claimsOf(decodeSubscription(metadata), name).version])).toEqual([
    ['cooperative-sticky', '2'],
    ['range', undefined],
    [stockName, undefined],
  ])
  expect(subscription.isCooperative).toBe(false)
  expect([stockName, 'range'].map(strategyOf)).toEqual(['sticky', 'range'])
})

test('a new member sends no user data, except for the generation that Java expects of a cooperative one', () => {
  const { subscription } = fakeGroup()
  expect(sent(subscription, 'sticky').userData).toBeNull()
  expect(sent(subscription, 'cooperative-sticky').userData).toHaveLength(4)
})

test('a member claims no partition that has vanished, but one that its metadata have never had', () => {
  const { subscription, partitions, cluster } = fakeGroup()
  const held = partitions.assign([...t(0, 4, 5), { topic: 'other', partitions: [0] }], 3)
  subscription.rememberAssignment(3, t(0, 4, 5))
  subscription.configure(subscription.strategies, { rackId: 'east' })
  for (const partition of held.slice(0, 2)) partition.wasInMetadata = true
  expect(sent(subscription, 'range')).toMatchObject({
    ownedPartitions: t(0, 5),
    generationId: 3,
    rackId: 'east',
    userData: null,
  })
  partitions.giveUp(held)
  expect(claims(subscription, 'range')).toMatchObject({ released: t(0, 5), generation: 3 })
  cluster.update(metadata({ t: 0 }))
  expect(claims(subscription, 'range').released).toEqual(t(0, 4, 5))
})

test('a member names its revoked partitions and the co-partitioned lists that it subscribes to in full', () => {
  const { subscription, partitions } = fakeMember()
  subscription.subscribe(['t', 'u'])
  subscription.revoked = t(2)
  expect(['cooperative-sticky', 'sticky'].map(name => claims(subscription, name).revoked)).toEqual([t(2), undefined])
  subscription.configure(subscription.strategies, {
    coPartitioned: [
      ['t', 'u'],
      ['u', 'v'],
    ],
  })
  const noRole = { version: null, waiting: false, leaving: false, warmsUp: false, incoming: [], warming: [] }
  expect(claims(subscription, 'cooperative-sticky')).toMatchObject({ ...noRole, coPartitioned: [['t', 'u']] })
  // Other clients read the bytes before the extension: a generation, or an empty list of previous partitions.
  const head = () => [...sent(subscription, 'sticky').userData!.subarray(0, 4)]
  expect(head()).toEqual([255, 255, 255, 255])
  partitions.giveUp(partitions.held)
  expect(head()).toEqual([0, 0, 0, 0])
})
