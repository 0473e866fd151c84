// Tests of a deploy that adds a topic, of which the first new member is at first the only subscriber, or drops one.
import type { AssignorOptions } from '../../../../src'
import type { Service } from '../../driver/service'
import { partitionsOf } from '../../kafka/protocol'
import { range, sleep } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

type OptionsOf = (pod: number, version: string) => AssignorOptions

/** Starts four members on three topics of 12. `deploy()` replaces them with members that read all topics that exist. */
async function fourPods(sim: Testbed, optionsOf: OptionsOf) {
  for (const topic of ['payments', 'refunds']) sim.createTopic(topic, 12)
  const all: Service[] = []
  const start = async (assignor: AssignorOptions) => {
    all.push(await sim.start({}, { assignor }))
    await sleep(8000)
  }
  for (const pod of range(4)) await start(optionsOf(pod, '1'))
  const deploy = async (version: string) => {
    for (const [pod, old] of all.slice(-4).entries()) {
      const options = optionsOf(pod, version)
      if (!options.groupInstanceId) await start(options)
      await old.assignor!.handOver()
      await old.consumer.disconnect()
      if (options.groupInstanceId) await start(options)
    }
    await sleep(30_000)
  }
  return { all, deploy }
}

const sharesOf = ({ group }: Testbed, topic: string) =>
  group.all
    .map(({ assignment }) => partitionsOf(assignment).filter(name => name.startsWith(`${topic}-`)).length)
    .sort((a, b) => a - b)

const addsTopic = (optionsOf: OptionsOf, setup?: Setup) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 12, ...setup })
    const { all, deploy } = await fourPods(sim, optionsOf)
    sim.createTopic('added', 12)
    await deploy('2')
    for (const topic of ['added', 'payments', 'refunds']) sim.check(topic, sharesOf(sim, topic), [3, 3, 3, 3])
    sim.check(
      'logsAvoidableMoves',
      all.some(pod => pod.hasLogged(/least possible/)),
      false,
    )
    sim.expect({ crashes: 0 })
  })

const dropsTopic = (options: AssignorOptions) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 12 })
    const { all } = await fourPods(sim, (_, version) => ({ ...options, version }))
    const outcomes = []
    for (const old of all) {
      const next = sim.service({ assignor: { ...options, version: '2' } })
      await next.consumer.connect()
      await next.consumer.subscribe({ topics: ['payments', 'refunds'] })
      await next.run()
      outcomes.push((await old.assignor!.handOver()).outcome)
      await old.consumer.disconnect()
    }
    await sleep(30_000)
    sim.check('outcomes', outcomes, ['complete', 'complete', 'complete', 'timeout'])
    for (const topic of ['payments', 'refunds']) sim.check(topic, sharesOf(sim, topic), [3, 3, 3, 3])
    sim.expect({ crashes: 0 })
  })

const asStatic = (pod: number) => ({ groupInstanceId: `pod-${pod}` })

export default {
  'a topic that a deploy adds is spread evenly': addsTopic(() => ({})),
  'a topic that a deploy adds is spread evenly with hand-overs': addsTopic((_, version) => ({ version })),
  'a topic that a deploy adds is spread evenly over racks': addsTopic(
    (pod, version) => ({ version, rackId: `rack${pod % 3}` }),
    { brokers: 3, racks: 3 },
  ),
  'a topic that a deploy adds is spread evenly over static members': addsTopic(asStatic),
  'a topic that a deploy adds is spread evenly over eager static members': addsTopic(asStatic, { assigner: 'sticky' }),

  'a topic that a deploy adds moves only after onWarmUp, and the moves are logged': withoutStock(async testbed => {
    const sim = testbed({ partitions: 12 })
    let warmUp: Promise<unknown> | undefined
    const { all, deploy } = await fourPods(sim, pod => ({
      ...asStatic(pod),
      takeOverTimeoutMs: 600_000,
      onWarmUp: () => warmUp,
    }))
    sim.createTopic('added', 12)
    warmUp = sleep(120_000)
    await deploy('2')
    sim.check('whileWarming', sharesOf(sim, 'added'), [0, 0, 0, 12])
    const logged = () => all.flatMap(({ lines }) => lines).reduce((sum, { moved = 0 }) => sum + Number(moved), 0)
    const before = logged()
    await warmUp
    await sleep(10_000)
    sim.check('afterwards', sharesOf(sim, 'added'), [3, 3, 3, 3])
    sim.check('loggedMoves', logged() - before, 9)
  }),

  'a topic that a deploy adds stays on one static member without evenTopics, and restarts cause no round': withoutStock(
    async testbed => {
      const sim = testbed({ partitions: 12 })
      const { deploy } = await fourPods(sim, pod => ({ ...asStatic(pod), evenTopics: false }))
      sim.createTopic('added', 12)
      await deploy('2')
      const { generation } = sim.group
      await deploy('3')
      sim.check('shares', sharesOf(sim, 'added'), [0, 0, 0, 12])
      sim.check('rounds', sim.group.generation - generation, 0)
    },
  ),

  'in a deploy that drops a topic, only the last old member waits in vain': dropsTopic({}),
  'in a deploy that drops a topic, only the last old member waits in vain, with onWarmUp': dropsTopic({
    onWarmUp: () => sleep(500),
  }),

  "on kafkajs' loop, the evenTopics of the leader decides on a topic that a deploy adds": leaderDecides(true, [2, 2]),
  "on kafkajs' loop, a leader without evenTopics leaves a topic that a deploy adds": leaderDecides(false, [0, 4]),
} satisfies Scripts

function leaderDecides(evenTopics: boolean, shares: number[]) {
  return withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    const follower = await sim.start({}, { assignor: { keepKafkaJSLoop: true, evenTopics: !evenTopics } })
    sim.createTopic('added', 4)
    await sim.start({}, { assignor: { keepKafkaJSLoop: true, evenTopics } })
    // The other member becomes the leader, and this one returns with its claims before the next round.
    await follower.consumer.stop()
    await follower.start()
    await sleep(15_000)
    sim.check('shares', sharesOf(sim, 'added'), shares)
  })
}
