// Tests in which members join, leave or fail while handlers are running.
import type { Batch, KafkaMessage } from 'kafkajs'
import type { EachBatch, EachMessage, RunOptions, ServiceOptions } from '../../driver/service'
import { atMost, below, longestWait, quick, range, sleep, topic } from '../helpers'
import type { Expected, Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

type Work = (batch: Batch, message: KafkaMessage) => Promise<unknown>

/**
 * Builds a test in which a second member joins while the first is busy with a 20 s batch on each of two partitions. The result
 * `ms` is the time until the second member gets its partition. `handler(work)` returns the handler options for `consumer.run()`;
 * `work(batch, message)` processes one record in 200 ms.
 */
const handsOver = (handler: (work: Work) => RunOptions, expect: Expected): Script => ({
  cluster: { partitions: 2 },
  async run(sim) {
    sim.fill(100)
    const work: Work = ({ partition }, { offset }) =>
      sleep(200).then(() => sim.handled.push({ partition, offset: Number(offset) }))
    const run = { ...handler(work), partitionsConsumedConcurrently: 2 }
    const options = { ...quick, sessionTimeout: 30_000 }
    await sim.start(run, options)
    await sleep(1000)
    const ms = await timeToAssignment(sim, options, run)
    await sleep(25_000)
    return { ms, handled: sim.handled.length, duplicates: sim.duplicates, committed: sim.committed }
  },
  expect: { handled: 200, duplicates: 0, committed: [100, 100], ...expect },
})

/** Counts how often any partition has changed its owner since the virtual time `since`, according to the GROUP_JOIN events. */
function moves({ services }: Testbed, since: number) {
  const joins = services.flatMap(({ name, events }) =>
    events.filter(e => e.type === 'GROUP_JOIN').map(e => ({ ...e, name })),
  )
  const owners: string[] = []
  let count = 0
  for (const { name, at, payload } of joins.sort((a, b) => a.at - b.at))
    for (const partition of payload.memberAssignment[topic] ?? []) {
      if (at >= since && owners[partition] !== name) count++
      owners[partition] = name
    }
  return count
}

/** Starts another member, and resolves to the ms until it has a partition. */
function timeToAssignment(sim: Testbed, options?: ServiceOptions, run?: RunOptions) {
  const service = sim.service(options)
  service.start(run)
  return sim.until(() => service.assigned.length > 0)
}

export default {
  'eachMessage hands over after the current record': handsOver(() => ({ eachMessage: () => sleep(200) }), {
    ms: below(2000),
  }),

  'an eachBatch that resolves offsets hands over at its heartbeat()': handsOver(
    work => ({
      async eachBatch({ batch, resolveOffset, heartbeat }) {
        for (const message of batch.messages) {
          await work(batch, message)
          resolveOffset(message.offset)
          await heartbeat()
        }
      },
    }),
    { ms: below(2000) },
  ),

  'an eachBatch that breaks on isStale() and resolves its last offset loses nothing at a hand-over': handsOver(
    work => ({
      async eachBatch({ batch, resolveOffset, isStale }) {
        for (const message of batch.messages) if (!isStale()) await work(batch, message)
        resolveOffset(batch.lastOffset())
      },
    }),
    { ms: atMost(1, 1000) },
  ),

  'a hand-over that waits for a batch blocks no other partition': {
    cluster: { partitions: 2 },
    async run(sim) {
      // When the second member joins, the planner moves the highest partition, 1. So that partition gets the batch that takes 15 s.
      const eachBatch: EachBatch = async ({ batch: { partition, messages } }) => {
        const { offset, timestamp } = messages[0]!
        sim.handled.push({ partition, offset: Number(offset), waitMs: Date.now() - Number(timestamp) })
        if (partition === 1) await sleep(15_000)
      }
      const run = { eachBatch, partitionsConsumedConcurrently: 2 }
      sim.send(1)
      await sim.start(run)
      await sleep(1000)
      sim.start(run)
      for (const _ of range(100)) await sleep(250).then(() => sim.send(0))
      const [kept, moved] = [0, 1].map(id => sim.handled.filter(({ partition }) => partition === id))
      return { waitMs: longestWait(kept!), longBatches: moved!.length, assigned: sim.services[1]!.assigned }
    },
    expect: { waitMs: below(100), longBatches: 1, assigned: [1] },
  },

  'an idle partition is handed over after drainTimeoutMs, while another is still busy': {
    cluster: { partitions: 4 },
    async run(sim) {
      sim.send(3)
      await sim.start({ eachMessage: () => sleep(15_000) })
      await sleep(1000)
      return { ms: await timeToAssignment(sim) }
    },
    expect: { ms: below(3000) },
  },

  'a partition that is taken over does not wait for the long poll of another': {
    cluster: { partitions: 2 },
    async run(sim) {
      const start = () => sim.start({}, { ...quick, maxWaitTimeInMs: 20_000 })
      const [first] = [await start(), await start()]
      const [partition] = first.assigned
      await first.consumer.disconnect()
      sim.send(partition)
      return { ms: await sim.until(() => sim.handled.length > 0) }
    },
    expect: { ms: below(2500) },
  },

  'a static member that stops during a rebalance leaves, so that the others do not wait for it': {
    async run(sim) {
      const first = await sim.start({}, { assignor: { groupInstanceId: 'pod' } })
      await sleep(5000)
      const second = sim.service()
      second.start()
      await sim.until(() => sim.group.state === 'preparing')
      await first.consumer.disconnect()
      return { ms: await sim.until(() => second.assigned.length > 0) }
    },
    expect: { ms: below(3000) },
  },

  'a member that stops during its first JoinGroup does not hold up the next rebalance': {
    cluster: { latency: 20 },
    async run(sim) {
      await sim.start({}, quick)
      const brief = sim.service()
      brief.onRequest = api => api === 'JoinGroup' && brief.consumer.disconnect()
      brief.start()
      await sim.until(() => brief.emitted('DISCONNECT').length > 0)
      return { ms: await sim.time(sim.start({}, quick)) }
    },
    expect: { ms: below(5000) },
  },

  'a member that stops keeps its partitions until onPartitionsRevoked has returned': {
    async run(sim) {
      const first = await sim.start({}, { ...quick, assignor: { onPartitionsRevoked: () => sleep(2000) } })
      first.consumer.disconnect()
      return { ms: await timeToAssignment(sim, quick) }
    },
    expect: { ms: (ours, stock) => ours >= 2000 && stock < 2000 },
  },

  'a database that is down for minutes causes no storm of rebalances': {
    cluster: { partitions: 12 },
    async run(sim) {
      const [from, to] = [30_000, 330_000]
      const eachMessage = async () => {
        await sleep(10)
        if (sim.now > from && sim.now < to) throw new Error('the database is down')
      }
      for (const _ of range(4)) await sim.start({ eachMessage })
      const end = sim.stream(500)
      await sleep(to - sim.now)
      end()
      await sleep(60_000)
      return {
        moves: moves(sim, from),
        joins: sim.services.flatMap(service => service.emitted('GROUP_JOIN', from)).length,
        unhandled: sim.unhandled,
        namesCause: sim.services.every(service => service.hasLogged(/the database is down/)),
      }
    },
    expect: { moves: atMost(1), joins: atMost(2), unhandled: 0, namesCause: true },
  },

  'another member takes over when a handler awaits disconnect()': {
    breaks: { twoOwners: 'the first handler never returns' },
    async run(sim) {
      let calls = 0
      for (const _ of range(2)) {
        const service = sim.service(quick)
        await service.start({ eachMessage: () => calls++ === 0 && service.consumer.disconnect() })
      }
      await sleep(3000)
      sim.send()
      return { ms: await sim.until(() => calls === 2) }
    },
    expect: { ms: atMost(1, 2000) },
  },

  'disconnect() just after run() ends the consumer at once': {
    stockFails: true,
    cluster: { partitions: 4, brokers: 2 },
    async run(sim) {
      let [ms, stillActive] = [0, 0]
      // Call disconnect() 0, 1, ... 39 ms after run(), to hit every stage of the start, such as the opening of the Fetch
      // connection. Then repeat the delays of 0 to 19 ms with another member in the group.
      for (const i of range(60)) {
        if (i === 40) await sim.start({}, quick)
        const service = sim.service()
        await service.subscribe()
        service.run()
        await sleep(i % 40)
        ms = Math.max(ms, await sim.time(service.consumer.disconnect()))
        await sleep(10)
        const { length } = service.requests
        await sleep(2000)
        if (service.requests.length > length) stillActive++
        service.process.kill()
      }
      return { ms, stillActive, crashes: sim.crashes }
    },
    expect: { ms: below(1000), stillActive: 0, crashes: 0 },
  },

  'KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY can be set and removed again in rolling deploys': {
    cluster: { partitions: 6 },
    async run(sim) {
      const start = (plansOnly: boolean) => sim.start({ eachMessage: () => sleep(5) }, { ...quick, plansOnly })
      const running = [await start(false), await start(false), await start(false)]
      const end = sim.stream(50)
      const shares = new Set()
      for (const plansOnly of [true, true, true, false, false, false]) {
        running.push(await start(plansOnly))
        await sleep(3000)
        await running.shift()!.consumer.disconnect()
        await sleep(10_000)
        for (const { assigned } of running) shares.add(assigned.length)
      }
      end()
      await sleep(2000)
      return { shares: [...shares], duplicates: sim.duplicates, unhandled: sim.unhandled, crashes: sim.crashes }
    },
    expect: { shares: [2], duplicates: 0, unhandled: 0, crashes: 0 },
  },

  'a long job that calls heartbeat() does not hold up an eager rebalance': {
    assigner: 'sticky',
    cluster: { partitions: 2 },
    async run(sim) {
      sim.send()
      const eachMessage: EachMessage = async ({ heartbeat }) => {
        for (const _ of range(120)) await sleep(1000).then(heartbeat)
      }
      await sim.start({ eachMessage })
      await sleep(5000)
      return { ms: await sim.time(sim.start({ eachMessage })) }
    },
    expect: { ms: below(5000) },
  },

  'a failing handler that calls heartbeat() does not delay a rebalance': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.send()
      const eachMessage: EachMessage = ({ heartbeat }) =>
        heartbeat().then(() => Promise.reject(new Error('a bad record')))
      await sim.start({ eachMessage }, { retry: { retries: 1000, maxRetryTime: 1000 } })
      await sleep(5000)
      return { ms: await sim.time(sim.start()) }
    },
    expect: { ms: atMost(1, 1000) },
  },

  'a batch with heartbeats from a timer is handled once in an eager rebalance': {
    ...handsOver(
      work => ({
        async eachBatch({ batch, heartbeat }) {
          const timer = setInterval(() => heartbeat().catch(() => {}), 500)
          for (const message of batch.messages) await work(batch, message)
          clearInterval(timer)
        },
      }),
      { ms: atMost(1.1) },
    ),
    assigner: 'sticky',
  },
} satisfies Scripts
