/** Tests the parts of static membership (KIP-345) that need a real broker. test/simulation/ tests the rest. */
import { expect, test } from '@jest/globals'
import { groupFlags, runCommand } from '../../test/support/inspect'
import { startGroup } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'
import { withInstanceId } from '../versions/scenarios'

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
  const leave = (instance: string) => runCommand(['leave', ...groupFlags(group), '--instance', instance])
  expect(await leave('pod-1')).toMatchObject({ status: 0, stderr: '' })
  expect((await group.settled()).moved).toBe(3)
  const none = `leave: group "${group.groupId}" has no member with the instance id "pod-1"\n`
  expect(await leave('pod-1')).toEqual({ status: 1, stdout: '', stderr: none })
})

test('a topic that static members add one after another ends up spread evenly', async () => {
  const group = await startGroup({ topics: { known: 12, added: 6 } })
  const pods = ['pod-0', 'pod-1', 'pod-2']
  for (const pod of pods) await group.addWith(pod, { ...withInstanceId(pod), topics: ['known'] })
  await group.settled()
  const sharesOf = (topic: string) => group.running.map(({ assignment }) => assignment[topic]?.length ?? 0)
  for (const pod of pods) {
    await group.member(pod).stop()
    const restarted = await group.addWith(`new-${pod}`, withInstanceId(pod))
    await until(`that ${pod} is back`, () => restarted.joins.at(-1))
    if (pod === pods[0]) await until('that it has all of the added topic', () => sharesOf('added').includes(6))
    await group.settled()
  }
  await until('that all read the added topic', () => !sharesOf('added').includes(0))
  await group.settled()
  expect({ known: sharesOf('known'), added: sharesOf('added') }).toEqual({ known: [4, 4, 4], added: [2, 2, 2] })
  await group.everyRecordOnce()
})
