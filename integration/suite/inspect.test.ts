import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { listsOf } from '../../src/planner/input/claims'
import { partitionsByTopic } from '../../src/planner/partition-lists'
import type { WhatIf } from '../../src/tools/inspect/what-if'
import { clientOf, movedBetween } from '../../test/support/broker-view'
import type { GroupDriver, Settled } from '../../test/support/driver'
import { groupFlags, inspect, runCommand } from '../../test/support/inspect'
import { javaMember } from '../../test/support/java-member'
import { partitionKeys } from '../../test/support/ledger'
import { sharedKafka, startGroup } from '../../test/support/shared-kafka'
import { isMissing } from '../../test/support/tools'
import { until } from '../../test/support/wait'
import { temporaryDirectory } from '../../test/support/watchdog'

test(`a group of kafkajs${isMissing('Java') ? '' : ', Java'} and malformed members is shown, predicted, saved and replayed`, async () => {
  const [audit, orders] = ['inspect-audit', 'inspect-orders']
  const group = await startGroup({ topics: { [audit]: 5, [orders]: 12 }, consumer: { metadataMaxAge: 1000 } })
  await group.add('ours')
  await group.settled()
  await group.add('ours-2')
  if (!isMissing('Java')) await group.addWith('java', {}, await javaMember())
  await group.addWith('one-topic', { topics: [orders] })
  await group.addWith('malformed', { assigner: 'malformed' })
  const before = await group.settled()

  const { group: shown } = await inspect(group)
  expect(shown).toMatchObject({
    groupId: group.groupId,
    state: 'Stable',
    protocol: 'cooperative-sticky',
    topics: { [audit]: 5, [orders]: 12 },
    notes: [],
    verdict: { optimum: true, movesToBest: 0, stray: [] },
  })
  expect(shown!.verdict).toEqual(expect.objectContaining({ unassigned: {}, assignedTwice: {} }))
  const members = group.running.map(member => ({
    memberId: member.memberId,
    clientId: member.name,
    host: expect.stringMatching(/^\/\d+\.\d+\.\d+\.\d+$/),
    assigned: partitionsByTopic(listsOf(member.assignment)),
    ...(member.name === 'malformed'
      ? { unreadable: 'version at byte 0: its version, count or length is negative' }
      : { unreadable: null, subscription: { topics: member.config.topics, rackId: null } }),
  }))
  expect(shown!.members).toHaveLength(members.length)
  expect(shown!.members).toEqual(expect.arrayContaining(members.map(member => expect.objectContaining(member))))
  const { stdout } = await runCommand(['inspect', ...groupFlags(group)])
  for (const { memberId } of group.running) expect(stdout).toContain(memberId)

  const file = join(temporaryDirectory('inspect'), 'request.json')
  const joining = (await inspect(group, '--save', file, '--add', '1')).whatIf!
  const replayed = await runCommand(['inspect', '--replay', file, '--add', '1', '--format', 'json'])
  const answer = { ...joining.answer, planMs: expect.any(Number) }
  expect(JSON.parse(replayed.stdout).whatIf).toEqual({ ...joining, answer })
  await group.add('newcomer')
  const joined = await group.settled()
  expectPredicted(group, joining, before, joined)

  const leaver = group.member('ours-2')
  const leaving = (await inspect(group, '--remove', leaver.memberId!)).whatIf!
  await leaver.stop()
  const left = await group.settled()
  expectPredicted(group, leaving, joined, left)

  const growing = (await inspect(group, '--partitions', `${orders}=15`)).whatIf!
  // Stop the producer and wait until all records are handled, so the lag is 0 before `expectLag` below produces more.
  await group.nothingLost()
  await group.grow(orders, 15)
  expectPredicted(group, growing, left, await group.settled())

  await expectLag(group, audit, 5)
})

test('a stable stock group is predicted exactly, whatever the order of its topics', async () => {
  const topics = { 'stock-orders': 12, 'stock-payments': 5, 'stock-audit': 3 }
  const group = await startGroup({ topics, assigner: 'stock', traffic: 0 })
  await group.add('a', 'b', 'c')
  const before = await group.settled()
  const { whatIf, deploy } = await inspect(group, '--reasons', '--deploy')
  expect(whatIf!.answer).toMatchObject({ strategy: 'kafkajs', moved: 0 })
  expect(deploy!.now!.moved.max).toBeGreaterThan(deploy!.sticky.moved.max)
  expect(deploy!.handOver.moved).toEqual({ min: 20, max: 20 })

  const leaving = (await inspect(group, '--remove', group.member('b').memberId!)).whatIf!
  await group.member('b').stop()
  const moved = movedBetween(before.owners, (await group.settled()).owners)
  expect(moved.sort()).toEqual(leaving.members.flatMap(({ gains }) => partitionKeys(gains)).sort())
})

/** Stalls all handlers, produces records, and waits until `inspect` reports those records as the group's lag. */
async function expectLag(group: GroupDriver, topic: string, partitions: number): Promise<void> {
  for (const member of group.running) await member.call('delay', 3_600_000)
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  const messages = Array.from({ length: 3 * partitions }, (_, i) => ({ partition: i % partitions, value: 'x' }))
  await producer.send({ topic, messages })
  await producer.disconnect()
  await until(`a lag of ${messages.length}`, async () => (await inspect(group)).group!.lag?.records === messages.length)
}

/**
 * Checks that the group has changed from `before` to `after` exactly as `inspect` had predicted. `inspect --add` cannot
 * know the id of the added member, so a predicted id that no running member has is taken to mean the member `newcomer`.
 */
function expectPredicted(group: GroupDriver, { members, answer }: WhatIf, before: Settled, after: Settled): void {
  for (const predicted of members) {
    const member = group.running.find(({ memberId }) => memberId === predicted.memberId) ?? group.member('newcomer')
    expect(partitionKeys(member.assignment)).toEqual(partitionKeys(predicted.after))
  }
  const moved = movedBetween(before.owners, after.owners)
  expect(moved.sort()).toEqual(members.flatMap(({ gains }) => partitionKeys(gains)).sort())
  expect(moved).toHaveLength(answer.minimumMoves)
}

test('an unreachable broker or unknown group gives one error line and exit status 1', async () => {
  // The server reads and drops the requests, because a socket with unread data stays open after its client has gone.
  const silent = createServer(socket => socket.resume()).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`
  const errorOf = async (brokers: string, ...more: string[]) => {
    const flags = ['--brokers', brokers, '--group', 'nobody\u001b[31m', ...more]
    const { stderr, ...result } = await runCommand(['inspect', ...flags])
    expect(result).toEqual({ status: 1, stdout: '' })
    return stderr
  }
  expect(await errorOf(address, '--timeout', '3000')).toBe(
    `inspect: broker ${address} cannot be reached: timed out; if the cluster is slow, raise --timeout\n`,
  )
  silent.close()
  expect(await errorOf('127.0.0.1:1')).toBe('inspect: broker 127.0.0.1:1 cannot be reached: connection refused\n')
  // The first bootstrap broker is unreachable. The error "no group" shows that `inspect` went on to the second.
  const noGroup = /^inspect: no group "nobody\\u001b\[31m"; the cluster shows .*\n$/
  expect(await errorOf(`127.0.0.1:1,${sharedKafka.brokers}`)).toMatch(noGroup)
})
