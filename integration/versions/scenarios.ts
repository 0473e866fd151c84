/**
 * The scenarios that `npx tsx integration/versions/main.ts` runs on each broker. Each scenario gets a new consumer group
 * and a topic with twelve partitions.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { clientOf } from '../../test/support/broker-view'
import type { GroupDriver } from '../../test/support/driver'
import type { MemberConfig } from '../../test/support/member/protocol'
import type { MemberProcess } from '../../test/support/member-process'
import { until } from '../../test/support/wait'

const ours = 'cooperative-sticky'
const stock = 'stock'

/** Waits until the group is stable, and then until every running member has started to handle another record. */
async function working(group: GroupDriver) {
  const settled = await group.settled()
  const { handlings } = group.ledger
  const before = handlings.length
  await until('that every member handles records', () =>
    group.running.every(({ name }) => handlings.findLastIndex(({ member }) => member === name) >= before),
  )
  return settled
}

const loseMember = (how: 'terminate' | 'kill') => async (group: GroupDriver) => {
  await group.add('a', 'b', 'c')
  const { leader } = await working(group)
  await leader[how]()
  const { moved } = await working(group)
  equal(moved, 4)
}

async function join(group: GroupDriver, topic: string): Promise<void> {
  const members = await Promise.all(['a', 'b'].map(name => group.addWith(name, { observe: ['onPartitionsRevoked'] })))
  await working(group)
  const revoked = () => members.flatMap(({ callbacks }) => callbacks).flatMap(call => call.partitions[topic] ?? [])
  const before = revoked().length
  await group.add('c')
  const { moved } = await working(group)
  equal(moved, 4)
  equal(revoked().length - before, 4)
}

/** Replaces two members of stock kafkajs one by one with members that have the `next` assigner, and back. */
async function rollForthAndBack(group: GroupDriver, next: Pick<MemberConfig, 'assigner' | 'defaultLoop'>) {
  await Promise.all(['a', 'b'].map(name => group.addWith(name, { assigner: stock })))
  await working(group)
  const protocols: string[] = []
  for (const config of [next, { assigner: stock } as const])
    for (const member of group.running) {
      await member.terminate()
      await group.addWith(`${member.name}-next`, config)
      const { leader, protocol: reported } = await working(group)
      const { protocol } = (await group.admin.describeGroups([group.groupId])).groups[0]!
      // The GROUP_JOIN event of a plain assigner that leads always names that assigner, whatever the group uses.
      if (!leader.config.defaultLoop) equal(reported, protocol)
      protocols.push(protocol)
    }
  const eager = 'RoundRobinAssigner'
  deepEqual(protocols, [eager, next.assigner, eager, eager])
}

export const changeOverAndBack = (group: GroupDriver) => rollForthAndBack(group, { assigner: ours })

/** The deploy of the README's first diff, a bare `stickyAssignor()`, and its rollback. */
export const plainAssignerAndBack = (group: GroupDriver) =>
  rollForthAndBack(group, { assigner: 'sticky', defaultLoop: true })

export const withInstanceId = (groupInstanceId: string) => ({
  options: { groupInstanceId },
  properties: { 'group.instance.id': groupInstanceId },
  // The timeout is five minutes, so that a stopped member's session cannot expire while a test starts its replacement.
  consumer: { sessionTimeout: 300_000 },
})

/** Returns the generation of the member's next heartbeat. A round that changes nothing shows in no other event. */
async function generationOf({ name, events }: MemberProcess): Promise<unknown> {
  const seen = events.length
  return (await until(`a heartbeat of ${name}`, () => events[seen])).payload.groupGenerationId
}

/** @param order the first member to join is the leader. `command` runs `stays`, which must not have to rejoin. */
export async function restartStaticMember(group: GroupDriver, order = ['stays', 'killed'], command?: string[]) {
  const configOf = (id: string) => ({ ...withInstanceId(id), events: ['HEARTBEAT' as const] })
  for (const name of order) {
    await group.addWith(name, configOf(name), name === 'stays' ? command : undefined)
    await working(group)
  }
  const [stays, killed] = [group.member('stays'), group.member('killed')]
  const joins = stays.joins.length
  const generation = await generationOf(killed)
  await killed.kill()
  const restarted = await group.addWith('restarted', configOf('killed'))
  await working(group)
  deepEqual(restarted.assignment, killed.assignment)
  equal(stays.joins.length, joins)
  if ((await generationOf(restarted)) === generation) return undefined
  ok(group.kafka.quirks?.rebalancesStaticMembers, 'the restart has caused a round')
  return 'with a round'
}

/** Before Kafka 3.3.2, a static member would inherit its predecessor's session of five minutes (KAFKA-14009). */
async function changeSessionTimeout(group: GroupDriver): Promise<void> {
  await group.add('stays')
  const first = await group.addWith('first', withInstanceId('static'))
  await working(group)
  await first.kill()
  const second = await group.addWith('second', { ...withInstanceId('static'), consumer: { sessionTimeout: 10_000 } })
  await working(group)
  await second.kill()
  await working(group)
}

export async function transactions(group: GroupDriver, topic: string): Promise<void> {
  const producer = clientOf(group.kafka).producer({ transactionalId: topic, idempotent: true, maxInFlightRequests: 1 })
  /**
   * Writes one record in a transaction, commits or aborts it, and returns the record's offset. With `skip`, the
   * transaction also moves the group's committed offset past the record, which takes effect only if it commits.
   */
  const write = async (end: 'commit' | 'abort', { skip = false } = {}) => {
    const transaction = await until('that a transaction begins', () => producer.transaction())
    const [written] = await transaction.send({ topic, messages: [{ partition: 0, value: end }] })
    const offset = Number(written!.baseOffset)
    const topics = [{ topic, partitions: [{ partition: 0, offset: String(offset + 1) }] }]
    if (skip) await transaction.sendOffsets({ consumerGroupId: group.groupId, topics })
    await transaction[end]()
    return offset
  }
  await producer.connect()
  try {
    await write('commit', { skip: true })
    const first = await write('commit')
    await write('abort', { skip: true })
    await group.add('a')
    await group.settled()
    await write('abort')
    const last = await write('commit')
    const seen = () => group.ledger.handlings.map(({ offset }) => offset)
    await until('that the last record is handled', () => seen().includes(last))
    deepEqual(seen(), [first, last])
  } finally {
    await producer.disconnect()
  }
}

export const scenarios = {
  join,
  leave: loseMember('terminate'),
  kill: loseMember('kill'),
  'changeover and back': changeOverAndBack,
  'plain assigner and back': plainAssignerAndBack,
  'static members': (group: GroupDriver) => restartStaticMember(group),
  'new session timeout': changeSessionTimeout,
  transactions,
}
