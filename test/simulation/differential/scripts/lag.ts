// What `status()` knows of each partition's lag and pause, what that costs, and waits that only the log can explain.
import type { EachMessage, Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { below, forever, range, sleep, some, statusEachSecond, topic } from '../helpers'
import { createPod, launch, startPod, stop } from '../pods'
import { type Scripts, withoutStock } from '../script'
import { minutes } from '../shop'

const lagsOf = ({ status }: Service) => Object.values(status!.lag[topic] ?? {})

const asksNothing = (slots: number, everyMs?: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 12, brokers: 3 })
    sim.cluster.sessionRules.slots = slots
    const pod = await sim.start()
    if (everyMs) setInterval(() => sim.send(0), everyMs)
    await sleep(10_000)
    const before = pod.sent('ListOffsets').length
    const lags = (await statusEachSecond(pod, 300)).flatMap(({ lag }) => Object.values(lag[topic]!))
    sim.check('unknown or high lags', lags.filter(lag => lag === null || lag > 1).length, 0)
    sim.check('lookups', pod.sent('ListOffsets').length - before, 0)
  })

/** One call takes 12 s, and meanwhile a pod joins. */
const waitsForListener = (options: ServiceOptions, lines: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    const eachMessage = ({ partition }: { partition: number }) => partition === 0 && sleep(12_000)
    const pod = await sim.start({ eachMessage, partitionsConsumedConcurrently: 4 }, options)
    sim.send(0)
    await sleep(1000).then(() => sim.start())
    await sleep(20_000)
    const advice = /for (9|1\d) s, .* handler of orders-0\. .* serviceKeepsUncommittedRecords/
    const logged = pod.lines.filter(({ event }) => event === 'listener-wait')
    sim.check(
      'lines',
      logged.map(({ message }) => advice.test(message) || message),
      range(lines).map(() => true),
    )
  })

export default {
  'lag: an idle consumer knows it without a request': asksNothing(1000),
  'lag: so does one that keeps up': asksNothing(1000, 700),
  'lag: so does one without a fetch session': asksNothing(0, 700),

  'lag: that of full, paused and unfetched partitions is at most 15 s old': withoutStock(async testbed => {
    const sim = testbed({ partitions: 3 })
    const limits = { maxBytes: 2000, maxBytesPerPartition: 2000 }
    const pod = await sim.start(
      { autoCommit: false, eachMessage: ({ message }) => message.offset === '5' && forever() },
      limits,
    )
    pod.consumer.pause([{ topic, partitions: [1] }])
    for (const _ of range(100)) sim.send(0, 10, { size: 100 })
    const before = pod.sent('ListOffsets').length
    for (const step of range(11, 1)) {
      await sleep(1000).then(() => sim.fill(10, { size: 100 }))
      await sleep(15_000)
      sim.check(`lags in step ${step}`, lagsOf(pod), [995 + 10 * step, 10 * step, 10 * step])
    }
    // Two requests each 10 s.
    sim.check('lookups', pod.sent('ListOffsets').length - before, below(39))
  }),

  'lag: that of a partition that is paused for back-pressure is at most 15 s old': withoutStock(async testbed => {
    const sim = testbed()
    const eachMessage: EachMessage = ({ pause }) => setTimeout(pause(), 25_000)
    const pod = await startPod(sim, { eachMessage }, { fromBeginning: true, maxBytesPerPartition: 500 })
    sim.stream(1000, 1, 100)
    await sleep(20_000)
    let oldest = 0
    for (const _ of range(300))
      oldest = Math.max(oldest, await sleep(1000).then(() => sim.sent - sim.handled.length - (lagsOf(pod)[0] ?? 0)))
    sim.check('age in seconds', oldest, below(16))
  }),

  'lag: a pod with a full buffer knows that of new partitions within 10 s': withoutStock(async testbed => {
    const sim = testbed({ partitions: 6 })
    const start = () => startPod(sim, { eachMessage: () => sleep(2000) }, { fromBeginning: true, maxBytes: 4000 })
    sim.fill(20, { batches: 20, size: 200 })
    const [pod, other] = [await start(), await start()]
    await minutes(1).then(() => stop(other))
    await sim.until(() => pod.status!.partitions === 6)
    sim.check('ms', await sim.timeUntil(() => lagsOf(pod).every(lag => lag !== null && lag > 300)), below(10_000))
  }),

  'lag: so does a pod that starts paused': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, records: 7 })
    const pod = createPod(sim, {
      fromBeginning: true,
      assignor: { onPartitionsAssigned: () => pod.consumer.pause([{ topic }]) },
    })
    await launch(sim, pod, {})
    sim.check('ms', await sim.timeUntil(() => String(lagsOf(pod)) === '7,7'), below(10_000))
    sim.expect({ handled: 0 })
  }),

  'lag: a pod that is cut off has no figures once its session is over': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    const pod = await startPod(sim, { eachMessage: () => sleep(1000) }, { fromBeginning: true, sessionTimeout: 15_000 })
    sim.stream(250)
    await minutes(8)
    const figures = () => {
      const { lag, waitMs, fallingBehind } = pod.status!
      return [lag, waitMs, fallingBehind].map(each => Object.values(each[topic] ?? {}).filter(x => x !== null).length)
    }
    sim.check('before', figures(), [2, 2, 2])
    sim.network.cuts.set(pod.name, sim.now + 60_000)
    await sleep(15_100)
    sim.check('after the session', figures(), [0, 0, 0])
    await minutes(2)
    sim.check('when it is back', figures().slice(0, 2), [2, 2])
  }),

  'lag: a failed lookup makes it unknown, and harms nothing': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, records: 1 })
    const pod = await sim.start()
    await sleep(1000).then(() => pod.consumer.pause([{ topic, partitions: [1] }]))
    await sleep(10_000).then(() => sim.send(1, 7))
    for (const [name, fault] of Object.entries({
      error: { error: errors.unknownTopicOrPartition },
      'no offset': { offset: -1 },
    })) {
      sim.cluster.distortLatest = fault
      await minutes(1).then(() => sim.send(0))
      await sleep(1000)
      sim.check(`lags with ${name}`, lagsOf(pod), [0, null])
      sim.cluster.distortLatest = undefined
      await minutes(1)
      sim.check(`lags after ${name}`, lagsOf(pod), [0, 7])
    }
    sim.check('stalledMs', pod.status!.stalledMs, 0)
    sim.expect({ crashes: 0, joins: 1, unhandled: 7 })
  }),

  'lag: it is unknown while the broker is down': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, records: 1 })
    const pod = await sim.start()
    await sleep(10_000)
    const outage = sim.outage(100_000)
    await sleep(65_000)
    sim.check('meanwhile', lagsOf(pod), [null, null])
    await outage.then(() => minutes(1))
    sim.check('afterwards', lagsOf(pod), [0, 0])
  }),

  'lag: a paused partition follows its leader': withoutStock(async testbed => {
    const sim = testbed({ brokers: 2, records: 1 })
    const pod = await sim.start()
    await sleep(1000).then(() => pod.consumer.pause([{ topic }]))
    await sleep(10_000).then(() => sim.reassign(sim.partition()))
    sim.send(0, 7)
    await minutes(2)
    sim.check('lags', lagsOf(pod), [7])
  }),

  'lag: so it does if that broker has died': withoutStock(async testbed => {
    const sim = testbed({ brokers: 3, partitions: 3, records: 1 })
    const pod = await sim.start()
    await sleep(1000).then(() => pod.consumer.pause([{ topic }]))
    await sleep(10_000).then(() => sim.cluster.stop(3, {}))
    sim.fill(7)
    // The first request for metadata may go to the dead broker too, so it can take three lookups.
    await minutes(3)
    sim.check('lags', lagsOf(pod), [7, 7, 7])
  }),

  'lag: it ends at an open transaction, and follows a seek': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, records: 5 })
    const pod = await sim.start()
    await sleep(1000).then(() => pod.consumer.pause([{ topic, partitions: [1] }]))
    for (const id of [0, 1]) sim.send(id, 3, { producer: 1 })
    await minutes(1)
    sim.check('while it is open', lagsOf(pod), [0, 0])
    for (const id of [0, 1]) sim.send(id, 1, { producer: 1, marker: 'commit' })
    await minutes(1)
    sim.check('after its commit', lagsOf(pod), [0, 4])
    pod.consumer.seek({ topic, partition: 1, offset: '2' })
    await sleep(1000)
    sim.check('after a seek', lagsOf(pod), [0, 7])
  }),

  'lag: it stays known during a long poll of two minutes': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, records: 1 })
    const pod = await sim.start({}, { maxWaitTimeInMs: 120_000 })
    await sleep(10_000)
    const before = pod.sent('ListOffsets').length
    const lags = (await statusEachSecond(pod, 600)).flatMap(({ lag }) => Object.values(lag[topic]!))
    sim.check('unknown or high lags', lags.filter(lag => lag !== 0).length, 0)
    sim.check('lookups', pod.sent('ListOffsets').length - before, below(14))
  }),

  'lag: a partition that comes back still paused shows as paused': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    const pod = await startPod(sim, {}, { fromBeginning: true })
    pod.consumer.pause([{ topic, partitions: [1] }])
    const other = await startPod(sim, {}, { fromBeginning: true })
    await sleep(10_000)
    sim.check('while it is away', [Object.keys(pod.status!.paused), lagsOf(pod)], [[], [0]])
    await stop(other).then(() => sim.send(1, 7))
    await minutes(1)
    sim.check('when it is back', [pod.status!.paused[topic], lagsOf(pod)], [[1], [0, 7]])
  }),

  'lag: a throttled consumer that has nothing to read is not stalled': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, records: 3 })
    const pod = await sim.start()
    await sleep(1000)
    sim.cluster.fetchThrottleMs = 2000
    const statuses = await statusEachSecond(pod, 180)
    sim.check('longest stall', Math.max(...statuses.map(({ stalledMs }) => stalledMs)), 0)
    sim.cluster.distortLatest = { offset: -1 }
    await sleep(20_000)
    sim.check('stall while the lag is unknown', pod.status!.stalledMs, some)
  }),

  'lag: the log names a wait for the sake of listeners': waitsForListener({}, 1),
  'lag: there is none with serviceKeepsUncommittedRecords': waitsForListener(
    { assignor: { serviceKeepsUncommittedRecords: true } },
    0,
  ),
} satisfies Scripts
