// Before Kafka 3.3.2, a coordinator keeps the timeouts of a member's first JoinGroup, and so of a static member's
// predecessor (KAFKA-14009).
import type { Service, ServiceOptions } from '../../driver/service'
import { partitionsOf } from '../../kafka/protocol'
import { below, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

type Timeouts = Pick<ServiceOptions, 'sessionTimeout' | 'rebalanceTimeout'>

function useOldBrokers({ cluster, group }: Testbed) {
  cluster.maxVersions.Fetch = 12
  group.updatesTimeouts = false
}

const start = (sim: Testbed, pod: number, timeouts: Timeouts) =>
  sim.start({}, { ...timeouts, assignor: { groupInstanceId: `pod-${pod}` } })

/** Restarts the pods one after another. */
async function deploy(sim: Testbed, pods: Service[], timeouts: Timeouts) {
  for (const [pod, { consumer }] of pods.entries()) {
    await consumer.disconnect().then(() => sleep(2000))
    pods[pod] = await start(sim, pod, timeouts)
    await sleep(10_000)
  }
}

/** After the timeout was raised from 10 to 60 s, the heartbeats of one pod get lost for 40 s. It can still fetch. */
const raisedTimeout: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  useOldBrokers(sim)
  const pods = await Promise.all(range(2).map(pod => start(sim, pod, { sessionTimeout: 10_000 })))
  await sleep(5000).then(() => deploy(sim, pods, { sessionTimeout: 60_000 }))
  const end = sim.stream(100)
  const { process } = pods[0]!
  process.lossOf = api => (api === 'Heartbeat' || api === 'OffsetCommit' ? { what: 'request' } : undefined)
  await sleep(40_000)
  process.lossOf = () => undefined
  await sleep(10_000).then(end)
  await sleep(10_000)
  sim.expect({ duplicates: 0, unhandled: 0, crashes: 0 })
}

/** Ten pods get new `timeouts`. Each restart may cost `roundsEach` rounds, and those of a further deploy none. */
const deployOf = (timeouts: Timeouts, roundsEach: number, prepare = useOldBrokers): Script =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 30 })
    prepare(sim)
    const pods = await Promise.all(range(10).map(pod => start(sim, pod, {})))
    await sleep(15_000)
    const end = sim.stream(200)
    const owners = () => sim.group.all.map(({ instanceId, assignment }) => `${instanceId} ${partitionsOf(assignment)}`)
    const [before, generation] = [owners().sort(), sim.group.generation]
    await deploy(sim, pods, timeouts)
    await deploy(sim, pods, timeouts)
    end()
    await sim.until(() => sim.unhandled === 0)
    const granted = sim.group.all.map(({ sessionTimeout, rebalanceTimeout }) => ({ sessionTimeout, rebalanceTimeout }))
    sim.check('granted', granted, Array(10).fill({ sessionTimeout: 30_000, rebalanceTimeout: 60_000, ...timeouts }))
    sim.check('rounds', sim.group.generation - generation, 10 * roundsEach)
    sim.check('movedPods', owners().filter(each => !before.includes(each)).length, 0)
    sim.check('waitMs', Math.round(sim.longestWait()), below(3000 + 4000 * roundsEach))
    sim.expect({ duplicates: 0, unhandled: 0, crashes: 0 })
  })

export default {
  'old coordinator: a static member gets the session timeout that it counts on': withoutStock(raisedTimeout),
  'old coordinator: a new sessionTimeout costs each static member one round': deployOf({ sessionTimeout: 45_000 }, 1),
  'old coordinator: so does a new rebalanceTimeout': deployOf({ rebalanceTimeout: 90_000 }, 1),
  'old coordinator: the same timeouts cost no round': deployOf({}, 0),
  'old coordinator: a newer one takes new timeouts without a round': deployOf({ sessionTimeout: 45_000 }, 0, () => {}),
} satisfies Scripts
