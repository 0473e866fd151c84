// Tests of handlers that take long or hang: whether the member stays in the group, and what its health checks see.
import type { EachMessage, RunOptions, ServiceOptions } from '../../driver/service'
import { after, at, atLeast, below, type Expected, forever, oneByOne, quick, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Setup } from '../testbed'

/** Builds a test with two records, for which `run` takes six minutes each: longer than maxPollIntervalMs. */
function handlesOnce(run: RunOptions, setup?: Setup, options?: ServiceOptions): Script {
  return async testbed => {
    const sim = testbed({ records: 2, ...setup })
    await sim.start(run, options)
    await sleep(750_000)
    sim.expect({ committed: [2], joins: 1, offsets: [0, 1] })
  }
}
const silentJob = { eachMessage: () => sleep(360_000) }
const patient = { assignor: { maxPollIntervalMs: 400_000 } }

interface Hang extends Setup, Pick<ServiceOptions, 'assignor'> {
  concurrency?: number
  secondJoinsMs?: number
}

/**
 * Builds a test in which partition 0's handler never returns. After 320 s the consumer must report itself unhealthy.
 * `isMember` says whether it must still be in the group. A second member joins after `secondJoinsMs`, if that is set.
 */
function hangs(isMember: boolean, { concurrency = 1, secondJoinsMs, assignor, ...setup }: Hang): Script {
  return async testbed => {
    const sim = testbed({ brokers: 3, ...setup })
    for (const each of sim.cluster.partitions) sim.cluster.moveLeader(each, (each.id % sim.cluster.brokers.length) + 1)
    sim.stream(3000)
    const eachMessage: EachMessage = ({ partition }) => partition === 0 && forever()
    const service = await sim.start({ eachMessage, partitionsConsumedConcurrently: concurrency }, { assignor })
    if (secondJoinsMs) setTimeout(() => sim.start(), secondJoinsMs)
    await sleep(320_000)
    sim.check('isMember', sim.group.members.has(service.emitted('GROUP_JOIN')[0]!.memberId), isMember)
    sim.check('isHealthy', service.status?.healthy ?? false, false)
  }
}
const isExpelled = (hang: Hang) => hangs(false, hang)

/** Builds a test that counts the HEARTBEAT events from 10 s to 85 s after the start of a call that does not return. */
function beatsDuringCall(brokers: number, options: ServiceOptions, expected: Expected): Script {
  return async testbed => {
    const sim = testbed({ brokers, records: 1 })
    const service = await sim.start({ eachMessage: forever }, options)
    await sleep(85_000)
    sim.check('heartbeats', service.emitted('HEARTBEAT', 10_000).length, expected)
  }
}

function computes(ms: number): Script {
  return async testbed => {
    const sim = testbed({ records: 8 })
    const service = sim.service()
    const { on, events } = service.consumer
    const sentAt: number[] = []
    on(events.REQUEST, ({ payload }) => payload.apiName === 'Heartbeat' && sentAt.push(payload.sentAt))
    await service.start({ eachMessage: () => void (sim.clock.now += ms) })
    await sleep(200_000)
    sim.check('heartbeatGapMs', Math.max(...sentAt.slice(1).map((time, i) => time - sentAt[i]!)), below(30_000))
    sim.expect({ duplicates: 0, committed: [8] })
  }
}

export default {
  'a long job that calls heartbeat() is handled once': handlesOnce({
    async eachMessage({ heartbeat }) {
      for (const _ of range(36)) await sleep(10_000).then(heartbeat)
    },
  }),
  'a silent job within a long sessionTimeout is handled once': handlesOnce(silentJob, {}, { sessionTimeout: 900_000 }),
  'a silent job within maxPollIntervalMs is handled once': handlesOnce(
    silentJob,
    { difference: 'heartbeats' },
    patient,
  ),
  'a silent job is handled once if other brokers have no partition to fetch': handlesOnce(silentJob, { brokers: 3 }),

  'a batch that outlasts maxPollIntervalMs is not stuck while it resolves and commits offsets': async testbed => {
    const sim = testbed({ records: 20 })
    const eachBatch = oneByOne(300, each => each.commitOffsetsIfNecessary())
    await sim.start({ eachBatch, autoCommitThreshold: 1 }, { assignor: { maxPollIntervalMs: 1000 } })
    await sleep(10_000)
    sim.expect({ joins: 1, committed: [20] })
  },

  'a handler that hangs keeps the membership if other brokers have no partition to fetch': hangs(true, {}),
  'a handler that hangs while records of all brokers wait loses the membership': isExpelled({ partitions: 3 }),
  'a handler that hangs beside idle brokers loses the membership if maxPollIntervalMs is set': isExpelled({
    assignor: { maxPollIntervalMs: 300_000 },
    difference: 'heartbeats',
  }),
  'a handler that hangs through a rebalance loses the membership': isExpelled({
    partitions: 2,
    secondJoinsMs: 10_000,
    breaks: { twoOwners: 'the first handler never returns' },
  }),
  'with one broker, a handler that hangs loses the membership although other workers go on': isExpelled({
    brokers: 1,
    partitions: 2,
    concurrency: 2,
  }),

  'a handler that computes for 20 s keeps its session': computes(20_000),
  'a handler that computes for 12 s keeps its session': computes(12_000),

  'a liveness probe sees no heartbeats while a handler hangs': beatsDuringCall(1, quick, 0),
  'HEARTBEAT events go on in a long job if other brokers have nothing to fetch': beatsDuringCall(3, {}, atLeast(0.5)),

  'a liveness probe sees the events of members that have no partition or only paused ones': async testbed => {
    const sim = testbed()
    for (const _ of range(2)) (await sim.start({}, quick)).consumer.pause([{ topic }])
    await sleep(10_000)
    for (const service of sim.services)
      for (const type of ['FETCH_START', 'FETCH', 'HEARTBEAT'] as const)
        sim.check(`${service.name} ${type}`, service.emitted(type, sim.now - 2000).length > 0, true)
  },

  'after a seek past a failing record, status() reports no stall': async testbed => {
    const sim = testbed({ records: 1 })
    const eachMessage = async () => {
      service.consumer.seek(at(1))
      throw new Error('bad record')
    }
    const service = await sim.start({ eachMessage })
    await sleep(120_000)
    sim.check('stalledMs', service.status?.stalledMs ?? 0, 0)
  },

  'a handler that awaits its commit in an outage stays healthy': async testbed => {
    const sim = testbed({ records: 100 })
    const eachMessage: EachMessage = each => sleep(100).then(() => service.consumer.commitOffsets([after(each)]))
    const service = await sim.start({ autoCommit: false, eachMessage })
    await sleep(1000)
    sim.cluster.kill(sim.cluster.broker(1))
    const limitMs = service.status ? 400_000 : 0
    sim.check('unhealthyAfterMs', await sim.timeUntil(() => service.status?.healthy === false, limitMs), Infinity)
  },
} satisfies Scripts
