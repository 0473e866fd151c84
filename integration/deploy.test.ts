/** Rolling deploys from stock kafkajs to this package and back, under traffic. */
import { expect, test } from '@jest/globals'
import type { Group } from '../testkit/group'
import type { AssignerChoice } from '../testkit/member'
import { startGroup } from '../testkit/shared-kafka'

const stock = 'kafkajs-roundrobin'
const stockProtocol = 'RoundRobinAssigner'
const ours = 'cooperative-sticky'

/** Replaces the members one by one; returns the group's protocol after each step. */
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
  // As docs/operations.md says: before a rollback, static members have to leave the group when they stop.
  const staticMember = (groupInstanceId: string) => ({ name: ours, options: { groupInstanceId, onStop: 'leave' } })
  expect(await deploy(group, 3, staticMember)).toEqual([ours, ours, ours])
  expect(await deploy(group, 4, () => stock)).toEqual([stockProtocol, stockProtocol, stockProtocol])
  await group.everyRecordOnce()
  // A crash after which kafkajs restarts the consumer is allowed.
  expect([...group.members.values()].filter(({ dead }) => dead)).toEqual([])
})
