// Tests of `status().stalledMs` and its gauge: no outage may go unnoticed, and no healthy consumer may raise an alarm.
import client from 'prom-client'
import { prometheusMetrics } from '../../../../src/report/prometheus'
import type { EachMessage, RunOptions, Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { after, below, fail, forever, outcome, range, sleep, topic } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

/** Reads the figure of each service twice a second. Returns the readings of each service, which go on growing. */
function readings(...services: Service[]): number[][] {
  const all = services.map((): number[] => [])
  setInterval(() => services.forEach((service, i) => void all[i]!.push(service.status!.stalledMs)), 500)
  return all
}

interface Trouble extends Setup {
  /** Starts the trouble, and may return a function that ends it. */
  begin?(sim: Testbed): unknown
  run?(service: Service): RunOptions
  options?: ServiceOptions
  members?: number
  /** Whether the trouble begins before `consumer.run()`. */
  isEarly?: boolean
  isIdle?: boolean
  /** The time that the consumer may take to notice the trouble. */
  noticedAfterMs?: number
}

/** Builds a test of ten minutes of trouble. The figure of each member must grow steadily, and be 0 afterwards. */
const grows = ({ begin, run, options, members = 1, isEarly, isIdle, noticedAfterMs = 10_000, ...setup }: Trouble) =>
  withoutStock(async testbed => {
    const sim = testbed(setup)
    if (isIdle)
      for (const each of sim.cluster.partitions)
        sim.cluster.moveLeader(each, (each.id % sim.cluster.brokers.length) + 1)
    const services = range(members).map(() => sim.service(options))
    for (const service of services) await service.subscribe()
    const start = () => Promise.all(services.map(service => service.run(run?.(service))))
    if (!isEarly) await start().then(() => sleep(10_000))
    if (!isIdle) sim.stream(500)
    const end = begin?.(sim)
    if (isEarly) void start()
    const all = readings(...services)
    await sleep(600_000)
    for (const [member, figures] of all.entries()) {
      sim.check(`drops of m${member}`, figures.filter((ms, i) => ms < figures[i - 1]!).length, 0)
      // A stall stands still during a retry and then catches up, so a single reading would depend on the seed.
      const lastMinute = figures.slice(-120).map((ms, i) => 600_000 - 500 * (119 - i) - ms)
      const unnoticedMs = lastMinute.reduce((sum, ms) => sum + ms) / lastMinute.length
      sim.check(`unnoticedMs of m${member}`, unnoticedMs, below(noticedAfterMs))
    }
    if (typeof end !== 'function') return
    end()
    const isWell = () => services.every(({ status }) => status!.stalledMs === 0)
    sim.check('clearedAfterMs', await sim.timeUntil(isWell), below(45_000))
  })

function killBroker(sim: Testbed, how = {}) {
  sim.cluster.kill(Object.assign(sim.cluster.broker(1), how))
  return () => sim.cluster.start(1)
}

const refuse = (kind: keyof Testbed['cluster']['refusals'], error: keyof typeof errors) => (sim: Testbed) => {
  sim.cluster.refusals[kind] = errors[error]
  return () => (sim.cluster.refusals[kind] = 0)
}

/** An application that commits each record by hand, and ignores the errors of its commits. */
const commitsByHand = ({ consumer }: Service): RunOptions => ({
  autoCommit: false,
  eachMessage: each => void outcome(consumer.commitOffsets([after(each)])),
})

/** Builds a test in which the figure of every service that `play` passes to `watch` must stay 0. */
const staysZero = (setup: Setup, play: (sim: Testbed, watch: (service: Service) => Service) => Promise<unknown>) =>
  withoutStock(async testbed => {
    const sim = testbed(setup)
    const all: number[][] = []
    await play(sim, service => {
      all.push(...readings(service))
      return service
    })
    sim.check('longestStallMs', Math.max(...all.flat()), 0)
  })

const worksOff = (run: (sim: Testbed) => RunOptions, partitions = 30) =>
  staysZero({ partitions, records: 20 }, (sim, watch) =>
    watch(sim.service())
      .start(run(sim))
      .then(() => sleep(200_000)),
  )

const crashesForGood: EachMessage = () => Promise.reject(Object.assign(new Error('a bug'), { retriable: false }))

/** Creates services that share a registry and their labels, and a function that scrapes the gauge. */
function sharingAGauge(sim: Testbed) {
  const registry = new client.Registry()
  function create(options?: ServiceOptions) {
    const metrics = prometheusMetrics({ client, registry })
    const { started } = metrics
    // The checker tells members apart by their client ids, so only their labels are made equal.
    metrics.started = (consumer, labels, status) =>
      started!(consumer, { ...labels, client_id: labels.client_id.replace(/^m\d+$/, 'shared') }, status)
    return sim.service({ assignor: { metrics }, ...options })
  }
  const scrape = async () => {
    const { values } = await registry.getSingleMetric('kafka_consumer_longest_stall_seconds')!.get()
    return values.map(({ labels, value }) => `${labels.client_id} ${Math.round(value / 60)} min`)
  }
  return { create, scrape }
}

export default {
  'a stall grows in an outage, through the loss of the session': grows({ begin: killBroker }),
  'a stall grows in an outage of an idle topic, also on a member without partitions': grows({
    begin: killBroker,
    isIdle: true,
    members: 2,
  }),
  'a stall grows while the only broker is frozen': grows({
    begin: sim => killBroker(sim, { isSilent: true, isFrozen: true }),
    isIdle: true,
  }),
  'a stall grows while the leader of an idle partition is down, and the coordinator is not': grows({
    brokers: 2,
    partitions: 2,
    isIdle: true,
    begin(sim) {
      sim.cluster.kill(sim.cluster.broker(2))
      return () => sim.cluster.start(2)
    },
  }),
  'a stall grows from run() on if the broker is down by then': grows({ begin: killBroker, isEarly: true }),
  'a stall grows if the consumer can never join': grows({
    begin: refuse('join', 'inconsistentProtocol'),
    isEarly: true,
  }),
  'a stall grows if the consumer is denied access to its group': grows({
    begin: sim => void refuse('group', 'groupAuthorizationFailed')(sim),
  }),
  'a stall grows while auto commits fail and the handler goes on': grows({
    begin: refuse('commit', 'coordinatorNotAvailable'),
  }),
  'a stall grows while auto commits are denied': grows({
    begin: sim => void refuse('commit', 'topicAuthorizationFailed')(sim),
  }),
  'a stall grows while manual commits are retried': grows({
    begin: refuse('commit', 'coordinatorNotAvailable'),
    run: commitsByHand,
  }),
  'a stall grows while manual commits are rejected, and the application ignores that': grows({
    begin: refuse('commit', 'invalidCommitOffsetSize'),
    run: commitsByHand,
  }),
  'a stall grows while a handler hangs, also after the member has left its group for that': grows({
    run: () => ({ eachMessage: forever }),
  }),
  'a stall grows while one record crashes the consumer again and again': grows({
    partitions: 2,
    run: () => ({ eachMessage: ({ partition }) => partition === 0 && sleep(3000).then(() => fail('a bad record')) }),
  }),
  'a stall grows while one record crashes the consumer, and those before it are handled again': grows({
    run: () => ({
      autoCommit: false,
      eachMessage: ({ message }) => sleep(300).then(() => message.offset === '10' && fail('a bad record')),
    }),
  }),
  'a stall grows after a crash without a restart': grows({ run: () => ({ eachMessage: crashesForGood }) }),

  'no stall is reported for idle and paused partitions, or for a member without any': staysZero(
    { partitions: 2, initialDelay: 3000 },
    async (sim, watch) => {
      const services = await Promise.all(range(3).map(() => watch(sim.service()).start()))
      await sleep(60_000)
      for (const { consumer } of services) consumer.pause([{ topic }])
      sim.fill(10)
      await sleep(60_000)
    },
  ),
  'no stall is reported with a long heartbeatInterval': staysZero({}, (sim, watch) =>
    watch(sim.service({ heartbeatInterval: 60_000, sessionTimeout: 300_000 }))
      .start()
      .then(() => sleep(600_000)),
  ),
  'no stall is reported while eachMessage works off a backlog': worksOff(() => ({ eachMessage: () => sleep(3000) })),
  'no stall is reported while eachBatch works off a backlog': worksOff(() => ({ eachBatch: () => sleep(5000) })),
  'no stall is reported while partitions wait for a long job that calls heartbeat()': worksOff(() => ({
    async eachMessage({ heartbeat }) {
      for (const _ of range(30)) await sleep(3000).then(heartbeat)
    },
  })),
  'no stall is reported for a long job that has failed once, nor while it waits for its retry': worksOff(() => {
    let calls = 0
    return {
      async eachBatch({ heartbeat }) {
        if (calls++ === 0) await fail('a passing error')
        for (const _ of range(20)) await sleep(3000).then(heartbeat)
      },
    }
  }, 2),
  'no stall is reported while each record blocks the event loop for seconds': worksOff(sim => ({
    eachMessage: () => void (sim.clock.now += 7000),
  })),
  'no stall is reported in a deploy with hand-overs': staysZero({ partitions: 6 }, async (sim, watch) => {
    sim.stream(50)
    const start = (version: string) => watch(sim.service({ assignor: { version } })).start()
    for (const old of [await start('v1'), await start('v1')]) {
      await start('v2').then(() => sleep(20_000))
      await old.assignor!.handOver().then(() => old.consumer.disconnect())
    }
    await sleep(60_000)
  }),
  'no stall is reported by a member that reads on while its group waits for a killed one': staysZero(
    { partitions: 4 },
    async (sim, watch) => {
      sim.stream(50)
      const [staying, killed] = [watch(sim.service()), sim.service()]
      await staying.start()
      void sim.spawn(killed)
      await sleep(20_000)
      sim.kill(killed)
      void sim.start()
      await sleep(90_000)
    },
  ),

  'a stall ends when an outage does, although the backlog takes long': withoutStock(async testbed => {
    const sim = testbed({ partitions: 30 })
    const service = await sim.start({ eachBatch: () => sleep(5000) })
    const outage = sim.outage(100_000)
    sim.fill(5)
    await outage.then(() => sleep(10_000))
    const [figures] = readings(service)
    await sleep(200_000)
    sim.check('longestStallMs', Math.max(...figures!), 0)
  }),

  'a stall ends some time after a single manual commit was rejected': withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    refuse('commit', 'invalidCommitOffsetSize')(sim)
    const service = sim.service()
    await service.start(commitsByHand(service)).then(() => sleep(40_000))
    sim.check('stalledMs', service.status!.stalledMs, 0)
  }),

  'a stall ends with a stop, and the next run() does not continue it': withoutStock(async testbed => {
    const sim = testbed()
    const service = await sim.start()
    const end = killBroker(sim)
    await sleep(100_000).then(() => service.consumer.disconnect())
    const [figures] = readings(service)
    await sleep(100_000).then(end)
    await service.start().then(() => sleep(20_000))
    sim.check('longestStallMs', Math.max(...figures!), 0)
  }),

  'a stall ends when the application stops a crashed consumer': withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const service = await sim.start({ eachMessage: crashesForGood })
    await sleep(100_000).then(() => service.consumer.disconnect())
    const [figures] = readings(service)
    await service.consumer.connect().then(() => sleep(20_000))
    await service.run().then(() => sleep(20_000))
    sim.check('longestStallMs', Math.max(...figures!), 0)
  }),

  'the gauge has the longest stall of the consumers that share its labels': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    const { create, scrape } = sharingAGauge(sim)
    const crashing = await create().start({ eachMessage: crashesForGood })
    await create().start()
    sim.check('at first', await scrape(), ['shared 0 min'])
    await sleep(10_000).then(() => sim.fill(1))
    await sleep(120_000)
    sim.check('after a crash', await scrape(), ['shared 2 min'])
    await crashing.consumer.disconnect()
    sim.check('after its stop', await scrape(), ['shared 0 min'])
  }),

  'the gauge forgets the stall of a crashed consumer that the application has replaced': withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const { create, scrape } = sharingAGauge(sim)
    await create()
      .start({ eachMessage: crashesForGood })
      .then(() => sleep(120_000))
    sim.check('after the crash', await scrape(), ['shared 2 min'])
    await create().start()
    sim.check('afterwards', await scrape(), ['shared 0 min'])
  }),

  'the gauge has the stall of a consumer that has awaited nothing, and has never joined': withoutStock(
    async testbed => {
      const sim = testbed()
      const { create, scrape } = sharingAGauge(sim)
      killBroker(sim)
      void create().run()
      await sleep(120_000)
      sim.check('series', await scrape(), ['shared 2 min'])
    },
  ),

  "on kafkajs' loop an outage causes CRASH events, and the gauge of stalls has no series": withoutStock(
    async testbed => {
      const sim = testbed()
      const { create, scrape } = sharingAGauge(sim)
      await create({ keepKafkaJSLoop: true }).start()
      await sim.outage(100_000)
      sim.check('has crashed, and series', [sim.crashes > 0, await scrape()], [true, []])
    },
  ),
} satisfies Scripts
