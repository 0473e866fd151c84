/** Checks how many partitions move when members join, are killed, freeze beyond their session timeout, and stop. */
import { expect, test } from '@jest/globals'
import { AssignerProtocol } from 'kafkajs'
import type { GroupDriver } from '../test/support/driver'
import { partitionKeys } from '../test/support/ledger'
import { startGroup } from '../test/support/shared-kafka'
import { until } from '../test/support/wait'
import { changeOverAndBack } from './versions/scenarios'

const Decoder = require('kafkajs/src/protocol/decoder')

/** Reads the partitions in the userData of Kafka's StickyAssignor, with kafkajs' decoder instead of this package's. */
function partitionsIn(userData: Buffer | null): Record<string, number[]> {
  if (!userData?.length) return {}
  const decoder = new Decoder(userData)
  return Object.fromEntries(
    decoder.readArray(() => [decoder.readString(), decoder.readArray(() => decoder.readInt32())]),
  )
}

const assigners = ['sticky', 'cooperative-sticky'] as const

/** Returns a function that waits for a stable group, and expects that `moved` of its 12 partitions have moved. */
const movesOf = (group: GroupDriver) => async (moved: number) => {
  const rebalance = { members: group.running.length, moved, kept: 12 - moved }
  expect(await group.settled()).toMatchObject({ moved, rebalance })
}

test.each(assigners)("%s with the package's loop: each change moves the fewest partitions, and logs it", async name => {
  // The handlers take their time, so that many rebalances meet one that is running.
  const group = await startGroup({ topics: { [`membership-${name}`]: 12 }, assigner: name, handlerDelayMs: 20 })
  const expectMoved = movesOf(group)
  const [a] = await group.add('a')
  expect((await group.settled()).rebalance).toMatchObject({ members: 1, partitions: 12, moved: 0, kept: 0 })
  const [b] = await group.add('b')
  await expectMoved(6)
  const [c] = await group.add('c')
  await expectMoved(4)
  await a!.kill()
  await expectMoved(4)
  b!.pause()
  await expectMoved(6)
  b!.resume()
  await expectMoved(6)
  await c!.terminate()
  await expectMoved(6)
  await group.everyRecordOnce()
  expect(b!.crashes).toEqual([])
})

/** The line of the README's first diff. */
const bareSticky = { assigner: 'sticky', defaultLoop: true } as const

test.each([
  ['stickyAssignor()', bareSticky],
  [
    'cooperativeStickyAssignor({ keepKafkaJSLoop: true })',
    { assigner: 'cooperative-sticky', options: { keepKafkaJSLoop: true } },
  ],
] as const)(
  '%s: each added or killed member moves the fewest partitions, logs it, and loses no record',
  async (_, config) => {
    const group = await startGroup({ topics: { [`kafkajs-loop-${config.assigner}`]: 12 }, ...config })
    const expectMoved = movesOf(group)
    const [leader] = await group.add('a')
    await group.settled()
    const [follower] = await group.add('b')
    await expectMoved(6)
    await group.add('c')
    await expectMoved(4)
    await group.add('d')
    await expectMoved(3)
    await follower!.kill()
    await expectMoved(3)
    await leader!.kill()
    await expectMoved(4)
    await group.add('e')
    await expectMoved(4)
    await group.nothingLost()
  },
)

test("the plain assigner's subscriptions carry each member's partitions in userData", async () => {
  const group = await startGroup({ topics: { 'user-data': 12 }, ...bareSticky })
  await group.add('a', 'b')
  await group.settled()
  await group.add('c')
  expect(await group.settled()).toMatchObject({ protocol: 'sticky', moved: 4 })

  // The broker keeps the subscriptions of the last rebalance, which name what each member owned before that rebalance.
  // kafkajs sometimes rebalances once more, so the comparison may have to be repeated.
  await until('that each userData has the previous assignment', async () => {
    const { members } = (await group.admin.describeGroups([group.groupId])).groups[0]!
    const claimed = members.map(({ clientId, memberMetadata }) => {
      const keys = partitionKeys(partitionsIn(AssignerProtocol.MemberMetadata.decode(memberMetadata)!.userData))
      expect(keys).toEqual(partitionKeys(group.member(clientId).joins.at(-2)?.assignment ?? {}))
      return keys
    })
    return claimed.flat().length > 0
  })
})

test('a group changes from stock kafkajs to this package and back, one member at a time', async () => {
  const group = await startGroup({ topics: { changeover: 12 } })
  await changeOverAndBack(group)
  await group.everyRecordOnce()
})
