// A service that loads its state in onPartitionsAssigned is no worse off than one that loads it in a stock handler.
import type { PartitionsEvent } from '../../../../src'
import type { Service, ServiceOptions } from '../../driver/service'
import { at, atMost, below, fail, forever, quick, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { type Load, stateful } from '../stateful'
import type { Setup, Testbed } from '../testbed'

const noRestart = { retry: { restartOnFailure: async () => false } }
const isHealthy = (service: Service) => service.status!.healthy

// ---- An onPartitionsAssigned that throws

/** One of four pods stops. The store is away for `ms`, from the first load after that. */
const storeOutage =
  (ms: number, options: ServiceOptions = {}, setup: Setup = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions: 12, ...setup })
    let [isArmed, backAt] = [false, 0]
    const load = () => {
      if (isArmed) backAt ||= sim.now + ms
      return sim.now < backAt ? fail('the store is away') : sleep(20)
    }
    const pods = await Promise.all(range(4).map(() => stateful(sim, load, { ...quick, ...options }).start()))
    await sleep(10_000)
    const end = sim.stream(100)
    await sleep(10_000)
    isArmed = true
    await pods[3]!.consumer.disconnect()
    await sleep(120_000).then(end)
    await sleep(10_000)
    sim.expect({ crashes: 0, members: 3, unhandled: 0 })
  }

/** The state of one partition can never be loaded. Counts the records of the others that are not handled in 5 minutes. */
const oneBadPartition =
  (pods: number, bad: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    const load: Load = ids => (ids.includes(bad) ? fail('the snapshot is damaged') : sleep(20))
    await Promise.all(range(pods).map(() => stateful(sim, load, { maxWaitTimeInMs: 1000 }).start()))
    const end = sim.stream(500)
    await sleep(300_000).then(end)
    await sleep(60_000)
    const isGood = ({ partition }: { partition: number }) => partition !== bad
    const handled = new Set(sim.handled.filter(isGood).map(({ partition, offset }) => `${partition}@${offset}`))
    sim.check('unreadOfTheOthers', sim.sent - sim.partition(bad).end - handled.size, atMost(1))
    sim.check('longestWaitOfTheOthers', Math.round(sim.longestWait(isGood)), atMost(1, 30_000))
    sim.check(
      'isReported',
      sim.services.some(each => each.hasLogged(/the snapshot is damaged/)),
      true,
    )
  }

/** The first `failures` loads throw `error`. */
const firstLoadsThrow =
  (failures: number, error: Error, options: ServiceOptions, expected: { crashes: number; unhandled: number }): Script =>
  async testbed => {
    const sim = testbed({ records: 5 })
    let loads = 0
    await stateful(sim, () => loads++ < failures && Promise.reject(error), { ...quick, ...options }).start()
    await sleep(120_000)
    sim.expect(expected)
  }
const away = new Error('the store is away')
const patient = { retry: { retries: 30, maxRetryTime: 1000, ...noRestart.retry } }

/** One query of 2 s loads any number of partitions. The first `failures` fail. */
const oneFailureManyPartitions =
  (failures: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 100, records: 1 })
    let loads = 0
    const load = async () => {
      const fails = loads++ < failures
      await sleep(2000)
      if (fails) throw new Error('the connection was reset')
    }
    void stateful(sim, load, {}, { partitionsConsumedConcurrently: 20 }).start()
    sim.check('allReadMs', await sim.until(() => sim.unhandled === 0, 600_000), atMost(1, 10_000))
  }

/** In the normal case a service may rely on one call for all its new partitions. */
const oneCall: Script = async testbed => {
  const sim = testbed({ partitions: 6, records: 1 })
  const calls: number[][] = []
  await stateful(sim, ids => calls.push(ids)).start()
  await sleep(10_000)
  sim.check('calls', calls, [range(6)])
}

// ---- An onPartitionsAssigned that hangs, or is slow

/** The second pod's first load never returns. */
async function hangsOnce(sim: Testbed, options: ServiceOptions = {}) {
  await stateful(sim, () => {}, options).start()
  let loads = 0
  const pod = stateful(sim, () => loads++ === 0 && forever(), options)
  await pod.start()
  return pod
}

const hangWithLimit =
  (maxPollIntervalMs: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4 })
    await hangsOnce(sim, { assignor: { maxPollIntervalMs } })
    const end = sim.stream(1000)
    await sleep(maxPollIntervalMs + 120_000).then(end)
    await sleep(10_000)
    sim.expect({ unhandled: 0 })
  }

/** Without maxPollIntervalMs, either the records are read or the liveness probe fails, as with a handler that hangs. */
const hangWithoutLimit: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  const { service } = await hangsOnce(sim, {})
  const end = sim.stream(1000)
  await sleep(420_000).then(end)
  await sleep(10_000)
  sim.check('unreadWhileHealthy', isHealthy(service) ? sim.unhandled : 0, 0)
}

/** Long after maxPollIntervalMs, the service restarts its consumer within the process. */
const hangAndNewRun: Script = async testbed => {
  const sim = testbed({ partitions: 2, records: 5 })
  let loads = 0
  const pod = stateful(sim, () => loads++ === 0 && forever(), { assignor: { maxPollIntervalMs: 60_000 } })
  await pod.start()
  await sleep(180_000)
  await pod.service.consumer.disconnect()
  await pod.start()
  await sleep(60_000)
  sim.expect({ unhandled: 0 })
  sim.check('healthy', isHealthy(pod.service), true)
}

/** Without maxPollIntervalMs, a load of eight minutes must get to its end, on whichever pod. */
const longLoad: Script = async testbed => {
  const sim = testbed({ partitions: 2, records: 5 })
  await Promise.all(range(2).map(() => stateful(sim, () => sleep(480_000)).start()))
  await sleep(1_100_000)
  sim.expect({ unhandled: 0, crashes: 0 })
}

/** A new group with fromBeginning: false. From 0.5 s after it has its partitions, a record arrives every 100 ms. */
const recordsDuringTheLoad =
  (load: () => Load, setup: Setup = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions: 3, records: 10, ...setup })
    void stateful(sim, load(), { ...quick, fromBeginning: false }).start()
    await sim.until(() => sim.group.generation > 0)
    await sleep(500)
    const end = sim.stream(100)
    await sleep(10_000).then(end)
    await sleep(60_000)
    sim.check('skipped', sim.unhandled - 30, 0)
    sim.check('oldRecords', sim.offsets.filter(offset => offset < 10).length, 0)
  }

/** A callback that commits an offset has always chosen the start by that. */
const commitInTheCallback: Script = async testbed => {
  const sim = testbed({ records: 10, breaks: { commitWentBack: 'the service commits an offset of its own' } })
  const load = () => sleep(2000).then(() => pod.service.consumer.commitOffsets([at(7)]))
  const pod: ReturnType<typeof stateful> = stateful(sim, load, { fromBeginning: false })
  await pod.start()
  await sleep(10_000)
  sim.expect({ offsets: [7, 8, 9] })
}

/** A second pod joins during the first load of a new group, and takes a partition of which nothing has been read. */
const movesDuringTheLoad: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  const start = () => stateful(sim, () => sleep(2500), { ...quick, fromBeginning: false }).start()
  void start()
  await sim.until(() => sim.group.generation > 0)
  await sleep(500)
  const end = sim.stream(100)
  await start()
  await sleep(10_000).then(end)
  await sleep(10_000)
  sim.expect({ unhandled: 0 })
}

/** The failed partitions are retried in the units in which the service joins them. */
const retriedByUnit: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  sim.createTopic('payments', 2)
  const calls: string[] = []
  const onPartitionsAssigned = ({ partitions }: PartitionsEvent) =>
    calls.push(`${partitions.orders} ${partitions.payments}`) === 1 && Promise.reject(away)
  await sim.start({}, { assignor: { coPartitioned: [[topic, 'payments']], onPartitionsAssigned } })
  await sleep(10_000)
  sim.check('calls', [calls[0], ...calls.slice(1).sort()], ['0,1 0,1', '0 0', '1 1'])
}

/** Each load runs into the store's timeout of 2 s, so the retries of 20 partitions pile up. */
const stopDuringRetries: Script = async testbed => {
  const sim = testbed({ partitions: 20 })
  const load = () => sleep(2000).then(() => Promise.reject(away))
  const service = await stateful(sim, load, { assignor: { version: '1', onPartitionsRevoked() {} } }).start()
  await sleep(5000)
  sim.check('outcome', (await service.assignor!.handOver()).outcome, 'failing')
  sim.check('stopMs', await sim.time(service.consumer.disconnect()), below(2100))
  await sleep(60_000)
  sim.expect({ crashes: 0, members: 0 })
}

/** A liveness probe that watches the HEARTBEAT event. */
const heartbeatEvents: Script = async testbed => {
  const sim = testbed({ records: 1 })
  const service = await stateful(sim, forever).start()
  await sleep(120_000)
  sim.check('inTheLastMinute', service.emitted('HEARTBEAT', sim.now - 60_000).length, 0)
}

// ---- A call that was given up, and seeks after all

/**
 * The first call seeks past unread records after 100 s. By then `meanwhile` has made the member give it up. The seek
 * counts if the member has the partition at that time.
 */
const lateSeek =
  (
    counts: boolean,
    call: (seeking: Promise<void>) => unknown,
    meanwhile?: (pod: ReturnType<typeof stateful>) => unknown,
  ): Script =>
  async testbed => {
    const sim = testbed({ records: 200 })
    let [loads, reached] = [0, 0]
    const seek = async () => {
      await sleep(100_500)
      reached = sim.handled.length + 1
      if (counts) pod.service.consumer.seek(at(190))
      else pod.service.seekInVain(at(190))
    }
    const options = { assignor: { maxPollIntervalMs: 60_000 } }
    const pod: ReturnType<typeof stateful> = stateful(sim, () => loads++ === 0 && call(seek()), options)
    pod.run.eachMessage = () => sleep(1000)
    await pod.start()
    await meanwhile?.(pod)
    await sleep(400_000)
    sim.expect({ offsets: counts ? [...range(reached), ...range(10, 190)] : range(200), crashes: 0 })
    sim.check('warnings', pod.service.lines.filter(({ event }) => event === 'seek-ignored').length, counts ? 0 : 1)
  }

const throwsFor = (ms: number): Load => {
  const backAt = Date.now() + ms
  return () => Date.now() < backAt && Promise.reject(away)
}

// ---- A seek after run(), on a partition that is given up before its load has succeeded

const seekAndCrash: Script = async testbed => {
  const sim = testbed({ records: 10 })
  sim.commit(0, 10)
  const { consumer } = await stateful(sim, () => sim.crashes === 0 && Promise.reject(away), quick).start()
  consumer.seek(at(7))
  await sleep(70_000)
  sim.expect({ offsets: [7, 8, 9], crashes: 1 })
}

const seekAndMove: Script = async testbed => {
  const sim = testbed({ records: 10 })
  const options = { ...quick, fromBeginning: false }
  const { consumer } = await stateful(sim, () => Promise.reject(away), options).start()
  consumer.seek(at(7))
  await sleep(3000)
  await consumer.disconnect()
  await stateful(sim, () => {}, options).start()
  await sleep(10_000)
  sim.expect({ offsets: [7, 8, 9] })
}

/** One pod loads 50 partitions. Each takes 2 s, and the query times out after 5 s, so a call can load two at most. */
const loadTimesOut: Script = async testbed => {
  const sim = testbed({ partitions: 50, records: 1 })
  const load: Load = ids => (ids.length > 2 ? sleep(5000).then(() => fail('timeout')) : sleep(ids.length * 2000))
  void stateful(sim, load, { retry: { retries: 3 } }).start()
  await sim.until(() => sim.unhandled === 0, 1_200_000)
  await sleep(300_000)
  sim.expect({ unhandled: 0, crashes: 0 })
}

export default {
  'the store is away for 3 s while a pod stops': storeOutage(3000),
  'the store is away for 3 s, and restartOnFailure says no': storeOutage(3000, noRestart),
  'the store is away for 3 s in an eager group': storeOutage(3000, {}, { assigner: 'sticky' }),
  'one partition cannot be loaded': oneBadPartition(1, 5),
  'one partition cannot be loaded by any of three pods': oneBadPartition(3, 0),
  'the retry option counts for a load': firstLoadsThrow(20, away, patient, { crashes: 0, unhandled: 0 }),
  'a load that never succeeds ends in a CRASH': firstLoadsThrow(1e9, away, noRestart, { crashes: 1, unhandled: 5 }),
  'one load for 100 partitions fails once': oneFailureManyPartitions(1),
  'one load for 100 partitions fails twice': oneFailureManyPartitions(2),
  'the first load has all new partitions': withoutStock(oneCall),
  'a load of co-partitioned topics is retried by unit': withoutStock(retriedByUnit),
  'a stop waits for one retry of a load at most': withoutStock(stopDuringRetries),

  'a load hangs beyond maxPollIntervalMs': hangWithLimit(60_000),
  'a load hangs, and there is no maxPollIntervalMs': withoutStock(hangWithoutLimit),
  'a load hangs, and the consumer is run again': withoutStock(hangAndNewRun),
  'a load hangs, and the HEARTBEAT events end': heartbeatEvents,
  'a load takes eight minutes': withoutStock(longLoad),
  'records arrive during the first load': recordsDuringTheLoad(() => () => sleep(3000)),
  'records arrive while the first load is retried': recordsDuringTheLoad(() => throwsFor(3000), { latency: 10 }),
  'records arrive during the first load, and the partition moves': withoutStock(movesDuringTheLoad),
  'a commit in a load chooses the start': withoutStock(commitInTheCallback),

  'a load seeks in vain after its member has left the group': withoutStock(lateSeek(false, seeking => seeking)),
  'the seek of a load counts in the next run': withoutStock(
    lateSeek(
      true,
      seeking => seeking,
      pod => pod.service.consumer.disconnect().then(pod.start),
    ),
  ),
  'the seek of a failed load counts after the retry': withoutStock(
    lateSeek(true, seeking => Promise.all([seeking, Promise.reject(away)])),
  ),

  'a seek outlasts the crash after a failed load': seekAndCrash,
  'a seek during a failing load holds for the next owner': seekAndMove,

  'a load whose timeout is too short for many partitions causes no crash': loadTimesOut,
} satisfies Scripts
