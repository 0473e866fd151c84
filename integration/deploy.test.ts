/** Rolling deploys from stock kafkajs to this package and back, under traffic. */
import { expect, test } from '@jest/globals'
import type { Group } from '../test/support/group'
import type { AssignerChoice } from '../test/support/member'
import { startGroup } from '../test/support/shared-kafka'

const stock = 'kafkajs-roundrobin'
const stockProtocol = 'RoundRobinAssigner'
const ours = 'cooperative-sticky'

/** Replaces the members one by one (a1 by a2 if `version` is 2). Returns the group's protocol after each replacement. */
async function deploy(group: Group, version: number, assigner: (name: string) => AssignerChoice): Promise<string[]> {
  const protocols: string[] = []
  for (const name of ['a', 'b', 'c']) {
    await group.member(`${name}${version - 1}`).terminate()
    await group.addWith(`${name}${version}`, { assigners: [assigner(name)] })
    protocols.push((await group.settled()).protocol)
  }
  return protocols
}

test('a group changes from stock to cooperative, to static members, and back to stock', async () => {
  const group = await startGroup({ topics: { deploys: 12 }, assigners: [stock] })
  await group.add('a1', 'b1', 'c1')
  await group.settled()
  expect(await deploy(group, 2, () => ours)).toEqual([stockProtocol, stockProtocol, ours])
  // The rollback to stock kafkajs stops these static members. Without `onStop: 'leave'`, they would stay in the group until their
  // sessions expire.
  const staticMember = (groupInstanceId: string) => ({ name: ours, options: { groupInstanceId, onStop: 'leave' } })
  expect(await deploy(group, 3, staticMember)).toEqual([ours, ours, ours])
  expect(await deploy(group, 4, () => stock)).toEqual([stockProtocol, stockProtocol, stockProtocol])
  await group.everyRecordOnce()
  // No consumer may have crashed for good (`dead`). A crash after which kafkajs restarts the consumer is allowed.
  expect([...group.members.values()].filter(({ dead }) => dead)).toEqual([])
})
