// Tests of services whose REBALANCING and GROUP_JOIN listeners rely on the moments at which stock kafkajs emits these events.

import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { at, atMost, below, longestWait, quick, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/**
 * Builds a test in which three members join one after another while records arrive. No record may be lost or repeated.
 * `setUp(service)` adds a member's listeners and returns its options for `consumer.run()`.
 */
const rebalances = (setUp: (service: Service) => RunOptions | undefined, options?: ServiceOptions): Script => ({
  cluster: { partitions: 6 },
  async run(sim) {
    const end = sim.stream(20)
    for (const _ of range(3)) {
      const service = sim.service(options)
      await service.start(setUp(service))
      await sleep(12_300)
    }
    end()
    await sleep(10_000)
    return { duplicates: sim.duplicates, lost: sim.unhandled, crashes: sim.crashes }
  },
  expect: { duplicates: 0, lost: 0, crashes: 0 },
})

/** Builds a test of a service that stores its offsets in a database. Its GROUP_JOIN listener takes `queryMs` to seek to them. */
const ownOffsets = (queryMs: number, autoCommit: boolean, fromBeginning = true): Script => ({
  cluster: { partitions: 4 },
  async run(sim) {
    sim.stream(100)
    const stored = [0, 0, 0, 0]
    const start = () => {
      const service = sim.service({ fromBeginning }).on('GROUP_JOIN', async () => {
        const targets = service.assigned.map(id => at(stored[id]!, id))
        if (queryMs) await sleep(queryMs)
        for (const target of targets) service.consumer.seek(target)
      })
      return service.start({
        autoCommit,
        partitionsConsumedConcurrently: 4,
        // Partitions 2 and 3 will move. The handler of 3 is slow, so that both a busy and an idle partition are revoked.
        async eachMessage({ partition, message }) {
          await sleep(partition === 3 && sim.now < 15_000 ? 399 : 0)
          stored[partition] = Number(message.offset) + 1
        },
      })
    }
    await start()
    await sleep(10_000)
    const { consumer } = await start()
    await sleep(20_000)
    await consumer.disconnect()
    await sleep(20_000)
    return { duplicates: sim.duplicates }
  },
  expect: { duplicates: atMost(1) },
})

/**
 * Builds a test in which a second member joins while partition 0, which stays, is in a handler call of 20 s. The other
 * three partitions have traffic, and two of them move. The service commits `offset + ahead` before its handler returns.
 */
const duringLongCall = (ahead: number, duplicates: number): Script => ({
  cluster: { partitions: 4 },
  difference: 'rebalance',
  async run(sim) {
    const start = () => {
      const service = sim.service({ ...quick, sessionTimeout: 30_000 })
      return service.start({
        autoCommit: false,
        partitionsConsumedConcurrently: 4,
        async eachMessage({ partition, message }) {
          if (partition === 0 && message.offset === '5') await sleep(20_000)
          await service.consumer.commitOffsets([at(Number(message.offset) + ahead, partition)])
        },
      })
    }
    await start()
    sim.stream(100)
    await sleep(3000)
    await start()
    await sleep(32_000)
    const waitMs = longestWait(sim.handled.filter(({ partition }) => partition !== 0))
    return { waitMs, duplicates: sim.duplicates }
  },
  expect: { waitMs: below(1500), duplicates: atMost(0, duplicates) },
})

/** Starts two members on a topic with one partition, and returns both: first the partition's owner, then the other. */
async function ownerAndOther(sim: Testbed, run?: RunOptions): Promise<[Service, Service]> {
  const [first, second] = [await sim.start(run), await sim.start(run)]
  await sleep(6200)
  return first.assigned.length > 0 ? [first, second] : [second, first]
}

/**
 * Builds a test in which the owner of a partition has committed all 100 records, pauses, and calls `seek(service)`. The other
 * member leaves, which causes a rebalance. After `resume()` the owner must handle `handled` records again.
 */
const replays = (handled: number, seek: (service: Service) => unknown): Script => ({
  assigner: 'sticky',
  async run(sim) {
    sim.send(0, 100)
    sim.commit(0, 100)
    const [owner, other] = await ownerAndOther(sim, { autoCommit: false })
    owner.consumer.pause([{ topic }])
    seek(owner)
    await other.consumer.disconnect()
    await sleep(8000)
    owner.consumer.resume([{ topic }])
    await sleep(15_000)
    return { handled: sim.handled.length }
  },
  expect: { handled },
})

/** Builds a test of a service that never commits. A second member joins after `ms`, and nothing may be repeated. */
const neverCommits = (ms: number, options: ServiceOptions): Script => ({
  cluster: { partitions: 2 },
  async run(sim) {
    await sim.start({ autoCommit: false }, { ...options, fromBeginning: false })
    await sleep(100)
    sim.fill(10)
    await sleep(ms)
    await sim.start({ autoCommit: false }, { ...options, fromBeginning: false })
    await sleep(10_000)
    return { handled: sim.handled.length }
  },
  expect: { handled: 20 },
})

export default {
  'a handler that returns early between REBALANCING and GROUP_JOIN loses nothing': rebalances(service => {
    let isRebalancing = false
    service.on('REBALANCING', () => (isRebalancing = true)).on('GROUP_JOIN', () => (isRebalancing = false))
    return {
      eachBatch({ batch: { partition, messages } }) {
        if (isRebalancing) return
        for (const { offset } of messages) service.sim.handled.push({ partition, offset: Number(offset) })
      },
    }
  }),

  'a REBALANCING listener that cancels the work in progress loses nothing': rebalances(service => {
    let cancellations = 0
    service.on('REBALANCING', () => cancellations++)
    return {
      partitionsConsumedConcurrently: 2,
      async eachBatch({ batch: { partition, messages } }) {
        const before = cancellations
        await sleep(100)
        if (cancellations > before) return
        for (const { offset } of messages) service.sim.handled.push({ partition, offset: Number(offset) })
      },
    }
  }),

  'an async listener pauses at REBALANCING before GROUP_JOIN resumes': rebalances(service => {
    service.on('REBALANCING', () => Promise.resolve().then(() => service.consumer.pause([{ topic }])))
    service.on('GROUP_JOIN', () => service.consumer.resume([{ topic }]))
  }),

  'state that is rebuilt at GROUP_JOIN is there for every running handler': rebalances(service => ({
    partitionsConsumedConcurrently: 6,
    async eachMessage({ partition }) {
      await sleep(100)
      if (!service.assigned.includes(partition)) throw new TypeError(`no state for partition ${partition}`)
    },
  })),

  'a rebalance that changes nothing for a member makes it emit and log nothing': {
    difference: 'rebalance',
    async run(sim) {
      const members = await ownerAndOther(sim)
      const since = sim.now
      for (const { lines } of members) lines.length = 0
      const { consumer } = await sim.start()
      await sleep(10_000)
      await consumer.disconnect()
      await sleep(10_000)
      const events = members.flatMap(each => [each.emitted('REBALANCING', since), each.emitted('GROUP_JOIN', since)])
      const lines = members.flatMap(({ lines }) => lines).filter(({ message }) => /re-joining|has joined/.test(message))
      return { events: events.flat().length, lines: lines.filter(({ label }) => label !== 'DEBUG').length }
    },
    expect: { events: 0, lines: 0 },
  },

  'a member that hands partitions over in two rounds emits one pair of events': {
    cluster: { partitions: 4 },
    async run(sim) {
      const first = await sim.start()
      await sim.start()
      await sleep(10_000)
      return { rebalancing: first.emitted('REBALANCING').length, joins: sim.emitted('GROUP_JOIN').length }
    },
    expect: { rebalancing: 1, joins: 3 },
  },

  'a member without partitions is told that it has become the leader': {
    async run(sim) {
      const members = [await sim.start(), await sim.start(), await sim.start()]
      await members.shift()!.consumer.disconnect()
      await sleep(10_000)
      await members.shift()!.consumer.disconnect()
      await sleep(10_000)
      return { isLeader: members[0]!.emitted('GROUP_JOIN').at(-1)!.isLeader }
    },
    expect: { isLeader: true },
  },

  'a service that commits before its handler returns notices no rebalance': duringLongCall(1, 0),
  // Each of the four partitions repeats its last record, as with stock kafkajs.
  'a service that commits the offset of its record, as NestJS advises, holds up no other partition': duringLongCall(
    0,
    4,
  ),

  'a partition with a backlog does not wait with the events for a long call of another partition': {
    cluster: { partitions: 4 },
    difference: 'rebalance',
    async run(sim) {
      const run: RunOptions = {
        partitionsConsumedConcurrently: 4,
        eachMessage: ({ partition, message }) => sleep(partition === 0 && message.offset === '0' ? 20_000 : 50),
      }
      sim.fill(100)
      await sim.start(run, { ...quick, sessionTimeout: 30_000 })
      sim.send(1, 100)
      void sim.start(run, { ...quick, sessionTimeout: 30_000 })
      await sleep(15_000)
      return { handled: sim.handled.filter(({ partition }) => partition === 1).length }
    },
    expect: { handled: 200 },
  },

  'a seek to stored offsets at GROUP_JOIN repeats no more than with stock': ownOffsets(0, false),
  'a seek to stored offsets after a query repeats no more than with stock': ownOffsets(50, false),
  'a seek to stored offsets after a slow query repeats no more than with stock': {
    ...ownOffsets(1500, false, false),
    breaks: { skipped: 'until its listener seeks, a new owner without a commit reads from the end' },
  },
  'a seek to stored offsets with autoCommit repeats no more than with stock': ownOffsets(400, true),

  'a seek back from a timer that a GROUP_JOIN listener has started is carried out': {
    cluster: { partitions: 2 },
    async run(sim) {
      const first = await sim.start({}, quick)
      first.on('GROUP_JOIN', () => {
        const id = first.assigned[0]
        sim.send(id, 10)
        setTimeout(() => first.consumer.seek(at(4, id)), 3000)
      })
      await sim.start({}, quick)
      await sleep(10_000)
      return { handled: sim.handled.length }
    },
    expect: { handled: 16 },
  },

  'a record that arrives after GROUP_JOIN does not overtake the uncommitted ones that are delivered again': {
    cluster: { partitions: 2 },
    async run(sim) {
      const options = { heartbeatInterval: 500, maxWaitTimeInMs: 10_000 }
      const offsets: number[] = []
      let kept: number | undefined
      sim.fill(3)
      const first = await sim.start(
        {
          autoCommit: false,
          eachMessage: ({ partition, message }) => partition === kept && offsets.push(+message.offset),
        },
        options,
      )
      await sleep(2000)
      first.on('GROUP_JOIN', () => {
        kept = first.assigned[0]
        // The committed offset cannot be read for a while, and the Fetch from before the rebalance is still waiting.
        setTimeout(() => sim.group.failOver(1500), 200)
        setTimeout(() => sim.send(kept), 1000)
      })
      await sim.start({ autoCommit: false }, options)
      await sleep(30_000)
      return { offsets }
    },
    expect: { offsets: [0, 1, 2, 3] },
  },

  'a service that has read from the end for minutes without a commit repeats nothing': neverCommits(120_000, {}),
  'a service that keeps its uncommitted records does not get them again': neverCommits(5000, {
    assignor: { serviceKeepsUncommittedRecords: true },
  }),

  'pods that commit manually and have listeners start as fast as with stock': {
    cluster: { partitions: 6 },
    async run(sim) {
      const start = () => sim.time(sim.start({ autoCommit: false }, quick))
      await start()
      return { ms: (await start()) + (await start()) }
    },
    expect: { ms: atMost(1, 500) },
  },

  'a seek that replays a paused partition survives an eager rebalance': replays(80, ({ consumer }) =>
    consumer.seek(at(20)),
  ),
  'a seek to the earliest offset survives an eager rebalance': replays(100, ({ consumer }) => consumer.seek(at(-2))),
  'a seek in a REBALANCING listener survives an eager rebalance': replays(80, service =>
    service.on('REBALANCING', () => service.consumer.seek(at(20))),
  ),
} satisfies Scripts
