// Tests of static members, which restart without a round, and of brokers on which DescribeGroups does not work.
import type { Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { below, quick, range, sleep, sum } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const omits =
  (field: string) =>
  ({ cluster }: Testbed) => {
    const none = { [field]: Buffer.alloc(0) }
    cluster.distortGroup = group => ({ ...group, members: group.members.map(each => ({ ...each, ...none })) })
  }

/** The ways in which a broker can fail at DescribeGroups. */
const obstacles: Record<string, (sim: Testbed, service: Service) => void> = {
  lacks: ({ cluster }) => (cluster.describesGroups = false),
  denies: ({ cluster }) => (cluster.distortGroup = group => ({ ...group, error: errors.groupAuthorizationFailed })),
  'says NOT_COORDINATOR to': ({ cluster }) =>
    (cluster.distortGroup = group => ({ ...group, error: errors.notCoordinator })),
  'lists no members in': ({ cluster }) => (cluster.distortGroup = group => ({ ...group, members: [] })),
  'lists no assignments in': omits('assignment'),
  'lists no subscriptions in': omits('metadata'),
  'hangs up at': (_, { process }) =>
    (process.lossOf = api => (api === 'DescribeGroups' ? { what: 'request' } : undefined)),
  ignores: (_, { process }) =>
    (process.lossOf = api => (api === 'DescribeGroups' ? { what: 'request', silently: true } : undefined)),
}

/** Starts three static members. `deploy()` restarts one after another, and they subscribe to all topics that exist. */
async function statefulSet(sim: Testbed, prepare?: (sim: Testbed, service: Service) => void) {
  const start = (pod: number) => {
    const service = sim.service({ assignor: { groupInstanceId: `pod-${pod}` } })
    prepare?.(sim, service)
    return service.start()
  }
  const pods: Service[] = []
  for (const pod of range(3)) pods.push(await start(pod))
  await sleep(15_000)
  const deploy = async () => {
    for (const pod of range(3)) {
      await pods[pod]!.consumer.disconnect()
      await sleep(5000)
      pods[pod] = await start(pod)
      await sleep(15_000)
    }
  }
  return { pods, deploy }
}

const warningsOf = ({ lines }: Service) => lines.filter(({ label }) => label === 'WARN').map(({ event }) => event)

function addsTopic(obstacle?: string): Script {
  return withoutStock(async testbed => {
    const sim = testbed({ partitions: 6 })
    const { pods, deploy } = await statefulSet(sim, obstacles[obstacle ?? ''])
    sim.createTopic('payments', 24)
    await deploy()
    const shares = pods.map(({ status }) => status!.partitions)
    sim.check('shares', shares, [10, 10, 10])
    sim.check('warnings', pods.map(warningsOf), Array(3).fill(obstacle ? ['feature-unavailable'] : []))
    sim.expect({ crashes: 0 })
  })
}

function changesNothing(assigner: NonNullable<Setup['assigner']>): Script {
  return withoutStock(async testbed => {
    const sim = testbed({ partitions: 7, assigner })
    sim.createTopic('payments', 4)
    const { deploy } = await statefulSet(sim)
    const { generation } = sim.group
    await deploy()
    sim.check('rounds', sim.group.generation - generation, 0)
  })
}

const scriptsFor = <Key extends string>(
  keys: readonly Key[],
  name: (key: Key) => string,
  build: (key: Key) => Script,
) => Object.fromEntries(keys.map(key => [name(key), build(key)]))

export default {
  'a deploy of static members that adds a topic ends balanced': addsTopic(),
  ...scriptsFor(
    Object.keys(obstacles),
    obstacle => `a deploy of static members ends balanced on a broker that ${obstacle} DescribeGroups`,
    addsTopic,
  ),
  ...scriptsFor(
    ['cooperative', 'sticky', 'range', 'roundrobin'] as const,
    assigner => `a deploy of static members that changes nothing causes no round: ${assigner}`,
    changesNothing,
  ),

  'a topic is read that an eager static member adds between disconnect() and run()': withoutStock(async testbed => {
    const sim = testbed({ partitions: 6, assigner: 'sticky' })
    const { pods } = await statefulSet(sim)
    const follower = pods.find(each => !each.emitted('GROUP_JOIN').at(-1)!.isLeader)!
    sim.createTopic('payments', 4)
    await follower.consumer.disconnect()
    await follower.start()
    await sleep(10_000)
    sim.check('partitions', sum(pods.map(({ status }) => status!.partitions)), 10)
  }),

  'a deploy of static members that adds coPartitioned ends with whole units': withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    sim.createTopic('payments', 4)
    const start = (pod: number, coPartitioned?: string[][]) =>
      sim.start({}, { assignor: { groupInstanceId: `pod-${pod}`, coPartitioned } })
    const pods: Service[] = []
    for (const pod of range(3)) pods.push(await start(pod))
    await sleep(10_000)
    for (const pod of range(3)) {
      await pods[pod]!.consumer.disconnect()
      pods[pod] = await start(pod, [['orders', 'payments']])
    }
    await sleep(15_000)
    const assignments = pods.map(each => each.emitted('GROUP_JOIN').at(-1)!.memberAssignment)
    sim.check(
      'orders',
      assignments.map(each => each.orders),
      assignments.map(each => each.payments),
    )
  }),

  'a static member that dies in a release leaves no partition unread, though a DescribeGroups is lost': withoutStock(
    async testbed => {
      const sim = testbed({ partitions: 4 })
      const killed = await sim.start({}, { assignor: { groupInstanceId: 'a', onPartitionsRevoked: () => sleep(5000) } })
      await sleep(10_000)
      await sim.start()
      killed.process.kill()
      sim.network.processDied(killed.process)
      sim.recorder.killed(killed)
      const restarted = sim.service({ assignor: { groupInstanceId: 'a' } })
      restarted.atNext('DescribeGroups', link => link.lose({ what: 'response' }))
      await restarted.start()
      sim.fill(1)
      await sleep(10_000)
      sim.check('warnings', warningsOf(restarted), [])
      sim.expect({ unhandled: 0 })
    },
  ),

  'a DescribeGroups that the broker ignores holds up no commit': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    await sim.start({}, quick)
    const service = sim.service({ ...quick, assignor: { groupInstanceId: 'a' } })
    obstacles.ignores!(sim, service)
    await service.start()
    await service.consumer.disconnect()
    const restarted = sim.service({ ...quick, assignor: { groupInstanceId: 'a' } })
    obstacles.ignores!(sim, restarted)
    await restarted.start()
    const waits: number[] = []
    for (const count of range(40, 1)) {
      sim.fill(1)
      waits.push(await sim.until(() => sim.committed.every(offset => offset === count)))
      await sleep(250)
    }
    sim.check('longestCommitMs', Math.max(...waits), below(1500))
    sim.check('warnings', warningsOf(restarted), ['feature-unavailable'])
  }),
} satisfies Scripts
