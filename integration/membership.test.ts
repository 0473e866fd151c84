/** Checks how many partitions move when members join, are killed, freeze beyond their session timeout, and stop. */
import { expect, test } from '@jest/globals'
import { startGroup } from '../test/support/shared-kafka'
import { changeOverAndBack } from './versions/scenarios'

test.each(['sticky', 'cooperative-sticky'] as const)(
  '%s: each change moves the fewest partitions, and logs it',
  async name => {
    // The handlers take their time, so that many rebalances meet one that is running.
    const group = await startGroup({ topics: { [`membership-${name}`]: 12 }, assigner: name, handlerDelayMs: 20 })
    async function expectMoved(moved: number): Promise<void> {
      const rebalance = { members: group.running.length, moved, kept: 12 - moved }
      expect(await group.settled()).toMatchObject({ moved, rebalance })
    }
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
  },
)

test('plansOnly: each member that is added or killed moves the fewest partitions, and the log says so', async () => {
  const group = await startGroup({ topics: { 'membership-plans-only': 12 }, options: { plansOnly: true } })
  async function expectMoved(moved: number): Promise<void> {
    const rebalance = { members: group.running.length, moved, kept: 12 - moved }
    expect(await group.settled()).toMatchObject({ moved, rebalance })
  }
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
})

test('a group changes from stock kafkajs to this package and back, one member at a time', async () => {
  const group = await startGroup({ topics: { changeover: 12 } })
  await changeOverAndBack(group)
  await group.everyRecordOnce()
})
