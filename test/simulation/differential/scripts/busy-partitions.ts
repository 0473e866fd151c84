// Only partition 0 of each topic is busy, as in docs/assignment.md#what-no-sticky-assignor-does, and weights mend that.
import type { AssignorOptions, Weights } from '../../../../src'
import type { Service } from '../../driver/service'
import { partitionsOf } from '../../kafka/protocol'
import { range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

/** How many busy partitions each member has, the most first. */
const busyShares = ({ group }: Testbed) =>
  group.all
    .map(({ assignment }) => partitionsOf(assignment).filter(name => name.endsWith('-0')).length)
    .sort((a, b) => b - a)

const topics = ['orders', 'payments', 'refunds', 'returns']

function onFourTopics(testbed: Parameters<Script>[0], setup: Setup) {
  const sim = testbed({ partitions: 6, ...setup })
  for (const name of topics.slice(1)) sim.createTopic(name, 6)
  return sim
}

const weightsOf = (busy: number) => Object.fromEntries(topics.map(topic => [topic, { 0: busy }]))

/** Four pods start one by one. Then each deploy replaces them, the oldest or the newest first. */
const deploysWeights = (optionsOf: (pod: number, version: string) => AssignorOptions, order: number[]) =>
  withoutStock(async testbed => {
    const sim = onFourTopics(testbed, {})
    const pods: Service[] = []
    async function start(pod: number, assignor: AssignorOptions) {
      pods[pod] = await sim.start({}, { assignor })
      await sleep(8000)
    }
    for (const pod of range(4)) await start(pod, optionsOf(pod, 'first'))
    async function deploy(version: string, weights?: Weights) {
      for (const pod of order) {
        const [old, options] = [pods[pod]!, { ...optionsOf(pod, version), weights }]
        if (!options.groupInstanceId) await start(pod, options)
        await old.assignor!.handOver()
        await old.consumer.disconnect()
        if (options.groupInstanceId) await start(pod, options)
      }
      await sleep(30_000)
    }
    const counts = () => sim.group.all.map(({ assignment }) => partitionsOf(assignment).length).sort((a, b) => a - b)

    await deploy('added', weightsOf(10))
    sim.check('busy partitions of each pod', busyShares(sim), [1, 1, 1, 1])
    const { generation } = sim.group
    await deploy('kept', weightsOf(10))
    sim.check('busy partitions after a further deploy', busyShares(sim), [1, 1, 1, 1])
    if (optionsOf(0, '').groupInstanceId) sim.check('rounds', sim.group.generation - generation, 0)
    await deploy('changed', { payments: { 0: 100 } })
    sim.check('fewest partitions of a pod', counts()[0], 1)
    await deploy('removed')
    sim.check('partitions of each pod', counts(), [6, 6, 6, 6])
    sim.expect({ crashes: 0 })
  })

const kinds: Record<string, Parameters<typeof deploysWeights>[0]> = {
  'with hand-overs': (_, version) => ({ version }),
  'of static members': pod => ({ groupInstanceId: `pod-${pod}` }),
  "on kafkajs' loop": () => ({ keepKafkaJSLoop: true }),
}

export default {
  async 'busy partitions: the first pod keeps partition 0 of every topic'(testbed) {
    const sim = onFourTopics(testbed, { difference: 'lowest partitions' })
    for (const _ of range(4)) await sim.start().then(() => sleep(10_000))
    sim.check('busy partitions of each pod', busyShares(sim), [4, 0, 0, 0])
    sim.expect({ crashes: 0 })
  },
  ...Object.fromEntries(
    Object.entries(kinds).flatMap(([kind, optionsOf]) => [
      [
        `busy partitions: deploys ${kind} add, change and remove weights, oldest pod first`,
        deploysWeights(optionsOf, [0, 1, 2, 3]),
      ],
      [
        `busy partitions: deploys ${kind} add, change and remove weights, oldest pod last`,
        deploysWeights(optionsOf, [3, 2, 1, 0]),
      ],
    ]),
  ),
} satisfies Scripts
