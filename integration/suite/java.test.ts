/** Tests groups that mix this package's consumers with Kafka's Java consumers. Both kinds take a turn as the leader. */
import { describe, expect, test } from '@jest/globals'
import { planFromJson } from '../../src/tools/testing/plan-from-json'
import type { GroupDriver } from '../../test/support/driver'
import { groupFlags, runCommand } from '../../test/support/inspect'
import { javaMember } from '../../test/support/java-member'
import { partitionKeys } from '../../test/support/ledger'
import type { AssignerName, MemberConfig } from '../../test/support/member/protocol'
import { startGroup } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'
import { restartStaticMember } from '../versions/scenarios'

type Kind = 'ours' | 'java'

/** Each of our members has another version and a timeout of an hour, so a test hangs if one waits for a hand-over. */
const optionsOf = (version: string) => ({ version, takeOverTimeoutMs: 3_600_000 })

const add = async (group: GroupDriver, name: string, kind: Kind, changes: Partial<MemberConfig> = {}) =>
  group.addWith(name, { options: optionsOf(name), ...changes }, kind === 'java' ? await javaMember() : undefined)

const eager: [AssignerName, Kind, Kind][] = [
  ['sticky', 'ours', 'java'],
  ['sticky', 'java', 'ours'],
]
describe('beside Java members (needs Java)', () => {
  test.each<[AssignerName, Kind, Kind]>([
    // The eager `sticky` cases run only with FULL=1, because unit tests cover it with bytes recorded from Java.
    ...(process.env.FULL ? eager : []),
    ['cooperative-sticky', 'ours', 'java'],
    ['cooperative-sticky', 'java', 'ours'],
  ])('%s, %s leads, %s follows: members come and go with the fewest moves', async (strategy, leading, following) => {
    const group = await startGroup({ topics: { [`${strategy}-${leading}`]: 12 }, assigner: strategy })
    const { name } = await add(group, 'first', leading)
    await group.settled()
    const second = await add(group, 'second', following)
    expect(await group.settled()).toMatchObject({ leader: { name }, moved: 6 })
    const third = await add(group, 'third', following)
    expect(await group.settled()).toMatchObject({ leader: { name }, moved: 4 })
    if (following === 'ours') {
      const outcome = strategy === 'sticky' ? 'eager' : 'unsupported-leader'
      const result = await second.call('handOver', { timeoutMs: 3_600_000 })
      expect(result).toEqual(expect.objectContaining({ outcome, handedOver: {} }))
    }
    await second.stop()
    expect(await group.settled()).toMatchObject({ leader: { name }, moved: 4 })
    await third.kill()
    expect(await group.settled()).toMatchObject({ leader: { name }, moved: 6 })
    await group.everyRecordOnce()
  })

  test('a bare stickyAssignor() follows a Java leader, which moves the fewest partitions', async () => {
    const group = await startGroup({ topics: { 'plain-java': 12 }, assigner: 'sticky', defaultLoop: true })
    const { name } = await group.addWith('java', {}, await javaMember())
    await group.settled()
    const [second] = await group.add('second')
    expect(await group.settled()).toMatchObject({ leader: { name }, protocol: 'sticky', moved: 6 })
    await group.add('third')
    expect(await group.settled()).toMatchObject({ leader: { name }, moved: 4 })
    await second!.kill()
    expect(await group.settled()).toMatchObject({ leader: { name }, moved: 4 })
    await group.nothingLost()
  })

  test.each([
    ['range', 'java', 'ours'],
    ['roundrobin', 'ours', 'java'],
  ] as const)('%s, %s leads: the assignment is that of our planner', async (strategy, leading, following) => {
    const [audit, orders] = [`${strategy}-audit`, `${strategy}-orders`]
    const topics = { [audit]: 5, [orders]: 7 }
    const group = await startGroup({ topics, assigner: strategy })
    await add(group, 'first', leading)
    await group.settled()
    await Promise.all([add(group, 'second', following), add(group, 'third', following, { topics: [orders] })])
    const { leader, protocol } = await group.settled()
    expect([protocol, leader.name]).toEqual([strategy, 'first'])
    const members = group.running.map(({ memberId, config }) => ({ memberId, topics: config.topics }))
    const planned = planFromJson({ strategy, topics, members }).assignment
    for (const { memberId, assignment } of group.running)
      expect(partitionKeys(assignment)).toEqual(partitionKeys(planned[memberId!]!))
  })

  test('a member whose protocol the group refuses logs one line, and joins once it can', async () => {
    const group = await startGroup({ topics: { foreign: 4 }, assigner: 'range' })
    const foreign = await add(group, 'java', 'java')
    await group.settled()
    const { logs } = await add(group, 'ours', 'ours', { assigner: 'cooperative-sticky' })
    const refusals = () => logs.filter(({ fields }) => fields.event === 'protocol-refused').map(line => line.message)
    await until('that ours logs why it waits', () => refusals().length > 0)
    await foreign.stop()
    expect((await group.settled()).leader.name).toBe('ours')
    expect(refusals()).toEqual([
      expect.stringContaining('add rangeAssignor() to its partitionAssigners, as the last entry'),
    ])
    await group.everyRecordOnce()
  })

  // kafka-console-consumer has Java's default assignors.
  test.each<[AssignerName, 'joins' | 'is refused']>([
    ['cooperative-sticky', 'joins'],
    ['range', 'joins'],
    ['sticky', 'is refused'],
    ['roundrobin', 'is refused'],
    ['stock', 'is refused'],
  ])("in a %s group, a consumer with Java's default assignors %s", async (assigner, outcome) => {
    const group = await startGroup({ topics: { [`java-defaults-${assigner}`]: 4 }, assigner, traffic: 0 })
    await add(group, 'service', 'ours')
    await group.settled()
    const { joins, crashes } = await add(group, 'tool', 'java', { assigner: 'stock' })
    await until('that the broker answers', () => joins.length + crashes.length > 0)
    const refusal = expect.objectContaining({ error: expect.stringContaining('InconsistentGroupProtocolException') })
    expect(crashes).toEqual(outcome === 'joins' ? [] : [refusal])
  })

  test.each<[AssignerName, { defaultLoop?: true }]>([
    ['cooperative-sticky', {}],
    ['range', { defaultLoop: true }],
  ])('in a %s group, a Java member with the client id of the console consumer gets nothing', async (assigner, loop) => {
    const group = await startGroup({ topics: { [`console-${assigner}`]: 4 }, assigner })
    const service = await group.addWith('service', loop)
    await group.settled()
    const tool = await add(group, 'tool', 'java', {
      assigner: 'stock',
      properties: { 'client.id': 'console-consumer' },
    })
    await until('that the tool has joined', () => tool.joins.length > 0)
    await group.settled()
    expect([tool, service].map(({ assignment }) => partitionKeys(assignment).length)).toEqual([0, 4])
    expect(service.logs.filter(({ fields }) => fields.event === 'console-consumer')).toHaveLength(1)
  })

  test('in a KIP-848 group, our member revokes the partitions that a Java member gets, and regains them', async () => {
    const group = await startGroup({ topics: { 'kip-848': 6 }, observe: ['onPartitionsRevoked', 'onPartitionsLost'] })
    const ours = await add(group, 'ours', 'ours')
    await group.settled()
    const newcomer = await add(group, 'java', 'java', { properties: { 'group.protocol': 'consumer' } })
    await group.balanced()
    expect(ours.leader).toBeFalsy()
    // With two members, ours revokes three of the six partitions.
    const taken = ours.callbacks.flatMap(({ callback, partitions }) => partitionKeys(partitions).map(() => callback))
    expect(taken).toEqual(Array(3).fill('onPartitionsRevoked'))
    const refused = { status: 1, stderr: expect.stringContaining('KIP-848') }
    expect(await runCommand(['inspect', ...groupFlags(group)])).toMatchObject(refused)
    // DescribeGroups calls this group dead, and `check` must not take it for a free one.
    expect(await runCommand(['check', ...groupFlags(group), '--topic', 'kip-848'])).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('another protocol'),
    })
    await newcomer.kill()
    // The killed Java member was the only one on the KIP-848 protocol, where the broker assigns partitions. Without it
    // the broker returns the group to the classic protocol, so our member has to become the leader.
    expect((await group.settled()).leader.name).toBe('ours')
    await group.everyRecordOnce()
  })
})

test('our static leader restarts without making a Java member rejoin (needs Java)', async () => {
  await restartStaticMember(await startGroup({ topics: { beside: 6 } }), ['killed', 'stays'], await javaMember())
})
