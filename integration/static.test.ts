/** Tests the parts of static membership (KIP-345) that need a real broker or Java. test/simulation/ tests the rest. */
import { expect, test } from '@jest/globals'
import { groupFlags, runCommand } from '../test/support/inspect'
import { javaMember, javaMissing } from '../test/support/java-member'
import { startGroup } from '../test/support/shared-kafka'
import { until } from '../test/support/wait'
import { restartStaticMember, withInstanceId } from './versions/scenarios'

test('a second process with the same instance id fences the first, and gets its partitions', async () => {
  const group = await startGroup({ topics: { fenced: 6 } })
  const older = await group.addWith('older', withInstanceId('pod-0'))
  await group.addWith('other', withInstanceId('pod-1'))
  const before = await group.settled()
  const newer = await group.addWith('newer', withInstanceId('pod-0'))
  await until('that the older one has ended', () => older.crashes[0])
  expect(older.crashes[0]).toMatchObject({ restart: false, error: expect.stringContaining('pod-0') })
  await until('that the newer one has its partitions', () => newer.joins.at(-1))
  expect(newer.assignment).toEqual(older.assignment)
  expect(newer.crashes).toEqual([])
  expect([...before.owners.values()].filter(name => name === 'older')).toHaveLength(3)
})

test('the command leave removes a stopped member, and fails for an unknown instance id', async () => {
  const group = await startGroup({ topics: { left: 6 }, traffic: 0 })
  await group.addWith('stays', withInstanceId('pod-0'))
  const stopped = await group.addWith('stops', withInstanceId('pod-1'))
  await group.settled()
  await stopped.stop()
  const leave = (instance: string) =>
    runCommand(['leave', ...groupFlags(group), '--instance', instance, '--timeout', '30000'])
  expect(await leave('pod-1')).toMatchObject({ status: 0, stderr: '' })
  expect((await group.settled()).moved).toBe(3)
  const none = `leave: group "${group.groupId}" has no member with the instance id "pod-1"\n`
  expect(await leave('pod-1')).toEqual({ status: 1, stdout: '', stderr: none })
})

const withJava = javaMissing ? test.skip : test
withJava('our static leader restarts without making a Java member rejoin', async () => {
  await restartStaticMember(await startGroup({ topics: { beside: 6 } }), ['killed', 'stays'], await javaMember())
})
