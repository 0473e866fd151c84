// The docs' advice on long jobs and on a group that lags: each problem, and then its remedies.
import type { AssignorOptions } from '../../../../src'
import { rebalanceEvents } from '../../driver/events'
import type { EachMessage, Service, ServiceOptions } from '../../driver/service'
import { partitionsOf } from '../../kafka/protocol'
import { atMost, below, type Expected, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const silentJob = () => sleep(120_000)

const jobWithTimer: EachMessage = ({ heartbeat }) => {
  const timer = setInterval(() => heartbeat().catch(() => {}), 3000)
  return silentJob().finally(() => clearInterval(timer))
}

const jobThatAwaitsHeartbeat: EachMessage = async ({ heartbeat }) => {
  for (const _ of range(60)) await sleep(2000).then(heartbeat)
}

/** A pod is stopped 5 s into a job of 120 s, and its successor joins 2 s later. The job must start `times` times. */
const stoppedJob =
  (job: EachMessage, times: number, options?: ServiceOptions): Script =>
  async testbed => {
    const why = 'the script counts how often the job starts'
    const sim = testbed({ brokers: 3, breaks: times > 1 ? { twoOwners: why, repeatedWithoutCause: why } : {} })
    let starts = 0
    const start = () =>
      sim.service({ rebalanceTimeout: 200_000, ...options }, rebalanceEvents).start({
        eachMessage(payload) {
          starts++
          return job(payload)
        },
      })
    const old = await start()
    sim.send()
    await sim.until(() => starts > 0).then(() => sleep(5000))
    await Promise.all([old.consumer.disconnect(), sleep(2000).then(start), sleep(400_000)])
    sim.check('starts', starts, times)
    sim.expect({ committed: [1] })
  }

type Step = (sim: Testbed) => unknown

const addPod = (sim: Testbed, assignor?: AssignorOptions) =>
  sim
    .service({ maxBytesPerPartition: 2000, metadataMaxAge: 2000, defaultLoop: true, assignor }, rebalanceEvents)
    .start({ eachMessage: () => sleep(200) })
const addTwoPods: Step = sim => Promise.all([addPod(sim), addPod(sim)])
const addSixPartitions: Step = sim => sim.createTopic(topic, 12)
const deployRoundRobin =
  (assignor: AssignorOptions): Step =>
  async sim => {
    if (sim.assigner !== 'stock') sim.assigner = 'roundrobin'
    for (const old of [...sim.services]) await addPod(sim, assignor).then(() => old.consumer.disconnect())
  }

/** The time that a pod needs for the backlog of one partition. */
const backlogMs = 1000 * 200

/** Two pods lag on six partitions, and then the `steps` are taken. */
const laggingGroup =
  (steps: Step[], caughtUpMs: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, initialDelay: 3000, ...setup })
    sim.fill(5, { batches: 200, size: 200 })
    for (const step of [addTwoPods, ...steps]) {
      await step(sim)
      await sleep(10_000)
    }
    await sim.until(() => sim.committed.slice(0, 6).every(offset => offset === 1000), 1_000_000)
    sim.check('caughtUpMs', Math.round(sim.now), caughtUpMs)
  }

/**
 * Four pods subscribe by a RegExp, and share 12 partitions. A second topic is created, and two pods restart. Then the
 * other two restart too.
 */
const newTopicMatches = (setup: Setup) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 12, ...setup })
    const start = () => sim.start({}, { defaultLoop: true }).then(() => sleep(10_000))
    async function sharesAfterRestartOf(pods: Service[]) {
      for (const { consumer } of pods) await start().then(() => consumer.disconnect())
      await sleep(20_000)
      const isOld = (name: string) => name.startsWith(`${topic}-`)
      return sim.group.all.map(({ assignment }) => partitionsOf(assignment).filter(isOld).length).sort()
    }
    for (const _ of range(4)) await start()
    // A service of the simulation subscribes to the topics that exist at its start, as a RegExp does.
    sim.createTopic('refunds', 12)
    sim.check('shares while subscriptions differ', await sharesAfterRestartOf(sim.services.slice(0, 2)), [0, 0, 6, 6])
    sim.check('shares after all restarts', await sharesAfterRestartOf(sim.services.slice(2, 4)), [3, 3, 3, 3])
  })

export default {
  'advice: a stop repeats a silent job, whatever maxPollIntervalMs is': stoppedJob(silentJob, 2, {
    assignor: { maxPollIntervalMs: 600_000 },
  }),
  'advice: a stop repeats a job that awaits heartbeat()': stoppedJob(jobThatAwaitsHeartbeat, 2),
  'advice: a stop repeats no job that calls heartbeat() from a timer': stoppedJob(jobWithTimer, 1),
  'advice: a stop repeats no job that is shorter than the session': stoppedJob(silentJob, 1, {
    sessionTimeout: 150_000,
  }),

  'advice: pods that come after new partitions do not share the backlog': laggingGroup(
    [addSixPartitions, addTwoPods],
    ms => ms > 3 * backlogMs,
  ),
  'advice: pods that come before new partitions share the backlog': laggingGroup(
    [addTwoPods, addSixPartitions],
    atMost(1.05),
  ),
  'advice: after new partitions, six pods have at most two old partitions each': laggingGroup(
    [addSixPartitions, addTwoPods, addTwoPods],
    below(2.5 * backlogMs),
  ),
  'advice: after new partitions, roundRobinAssignor spreads the backlog': laggingGroup(
    [addSixPartitions, addTwoPods, deployRoundRobin({ keepKafkaJSLoop: false })],
    atMost(1.05),
  ),
  "advice: after new partitions, a bare roundRobinAssignor spreads a plain assigner's backlog": laggingGroup(
    [addSixPartitions, addTwoPods, deployRoundRobin({})],
    // Two partitions a pod, from the deploy on. Stock spreads them 20 s sooner, when the pods are added.
    below(2.25 * backlogMs),
    { assigner: 'sticky' },
  ),

  'advice: a restart of all pods spreads a topic that different subscriptions have left uneven': newTopicMatches({}),
  'advice: such a restart helps with the plain assigner too': newTopicMatches({ assigner: 'sticky' }),
} satisfies Scripts
