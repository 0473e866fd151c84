// The docs' advice on long jobs and on a group that lags: each problem, and then its remedies.
import type { AssignorOptions } from '../../../../src'
import { rebalanceEvents } from '../../driver/events'
import type { EachMessage, ServiceOptions } from '../../driver/service'
import { atMost, below, type Expected, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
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
    [addSixPartitions, addTwoPods, deployRoundRobin({ plansOnly: false })],
    atMost(1.05),
  ),
  "advice: after new partitions, a bare roundRobinAssignor spreads a plain assigner's backlog": laggingGroup(
    [addSixPartitions, addTwoPods, deployRoundRobin({})],
    atMost(1.05),
    { assigner: 'sticky' },
  ),
} satisfies Scripts
