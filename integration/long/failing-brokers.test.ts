/** Tests a group while one of three brokers is killed, or frozen by SIGSTOP so its connections stay open but silent. */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { askUntil } from '../../test/support/broker-view'
import { clusterOptions, coordinatorOf, inSync } from '../../test/support/chaos/cluster'
import { inspect } from '../../test/support/inspect'
import { type KafkaNode, type RunningKafka, startKafka } from '../../test/support/kafka'
import { startGroup } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { sleep, until } from '../../test/support/wait'

/** The members' session timeout in ms, as test/support/member/kafkajs.ts sets it. */
const sessionTimeout = 6000
let kafka: RunningKafka

beforeAll(async () => {
  kafka = await startKafka(clusterOptions())
})
afterAll(() => kafka?.remove())

test("the coordinator's broker freezes: no member loses its partitions", async () => {
  const group = await startGroup({ topics: { frozen: 12 }, traffic: 0 }, kafka)
  const kafkajsDefaults = { kafka: { requestTimeout: 30_000 } }
  const members = await Promise.all(['a', 'b', 'c'].map(name => group.addWith(name, kafkajsDefaults)))
  await group.settled()
  const first = await coordinatorOf(kafka)
  await first.pause()
  // This admin client is given only the brokers that are not frozen, because a request to the frozen broker would hang.
  const brokers = kafka.brokers.filter(each => each !== first.address)
  await askUntil({ brokers }, 'that another coordinator has the group', async admin => {
    const { groups } = await admin.describeGroups([group.groupId])
    return groups[0]?.members.length === 3
  })
  // Wait for longer than the session timeout. A member that had failed to find the new coordinator would be expelled by
  // then, and the checks below would see its partitions move.
  await sleep(sessionTimeout + 1000)
  await first.resume()
  expect((await group.settled()).moved).toBe(0)
  expect(members.flatMap(({ logs }) => logs).filter(({ fields }) => fields.event === 'partitions-lost')).toEqual([])
})

test('inspect shows a group while a broker is frozen, and another topic has a partition without a leader', async () => {
  const [topic, alone] = ['shown', 'alone'] as const
  const group = await startGroup({ topics: { [topic]: 6 }, traffic: 0 }, kafka)
  await group.add('a')
  await group.settled()
  await inSync(kafka, topic)
  const frozen = await coordinatorOf(kafka)
  const others = kafka.nodes.filter(node => node !== frozen)
  await createTopics(group.admin, { [alone]: 2 }, [frozen.id, others[0]!.id])
  const flags = (nodes: KafkaNode[]) => ['--brokers', nodes.map(({ address }) => address).join(',')]
  await frozen.pause()
  try {
    // The frozen coordinator is replaced only when its session expires, and `inspect` has to wait for that.
    const first = await inspect(group, ...flags([...others, frozen]))
    expect(first.group).toMatchObject({ state: 'Stable', members: [{ clientId: 'a' }] })
    const shown = await inspect(group, ...flags([frozen, ...others]), '--add', `1=${alone}`)
    expect(shown.group).toMatchObject({
      topics: { [topic]: 6 },
      notes: [`offsets of topic "${alone}" cannot be read: a partition has no leader`],
    })
    // No real member reads the topic `alone`, only the hypothetical member of `--add`. So the topic is missing from
    // `topics` above, but its partitions must be in the predicted assignment.
    expect(shown.whatIf!.members.find(({ isNew }) => isNew)!.after).toEqual({ [alone]: [0, 1] })
  } finally {
    await frozen.resume()
  }
  await inSync(kafka, alone)
  await group.deleteTopic(alone)

  // Freeze a broker that is not the coordinator, and list it first in `--brokers`. The cluster has not noticed yet.
  // It has to be the same broker: that one may not have caught up yet, although its own metadata say so, and with a
  // second replica missing the coordinator could not store the group.
  await frozen.pause()
  try {
    const { group: shown } = await inspect(group, ...flags([frozen, ...others]))
    expect(shown).toMatchObject({ state: 'Stable', members: [{ clientId: 'a' }] })
  } finally {
    await frozen.resume()
  }
  await inSync(kafka, topic)
})

test("the coordinator's broker dies and comes back: every partition keeps its owner", async () => {
  const group = await startGroup({ topics: { outage: 12 } }, kafka)
  await group.add('a', 'b', 'c')
  await group.settled()
  const first = await coordinatorOf(kafka)
  await first.kill()
  // Run `inspect` while the coordinator is failing over, because that is when operators are likely to use the command.
  const shown = await inspect(group)
  expect(shown.group!.groupId).toBe(group.groupId)
  await until('that the group has another coordinator', async () => (await coordinatorOf(kafka)) !== first)
  expect((await group.settled()).moved).toBe(0)
  await group.member('a').terminate()
  expect((await group.settled()).moved).toBe(4)
  await first.start()
  await inSync(kafka, 'outage')
  await group.add('d')
  expect((await group.settled()).moved).toBe(4)
  await group.everyRecordOnce()
})
