// @ts-nocheck
// Tests of services whose REBALANCING and GROUP_JOIN listeners rely on the moments at which stock kafkajs emits these events.
import { at, atMost, below, quick, range, sleep, topic } from '../helpers'

/**
 * Builds a test in which three members join one after another while records arrive. No record may be lost or repeated.
 * `setUp(service)` adds a member's listeners and returns its options for `consumer.run()`. `assignor` holds the assignor's options.
 */
const rebalances = (setUp, assignor) => ({
  cluster: { partitions: 6 },
  async run(sim) {
    const end = sim.stream(20)
    for (const _ of range(3)) {
      const service = sim.service({ assignor })
      await service.start(setUp(service))
      await sleep(12_300)
    }
    end()
    await sleep(10_000)
    const { duplicates, sent, handled } = sim
    return { duplicates, lost: sent - handled.length + duplicates, crashes: sim.emitted('CRASH').length }
  },
  expect: { duplicates: 0, lost: 0, crashes: 0 },
})

/** Sets up a service without autoCommit that commits its handled offsets every five seconds, and also at each REBALANCING event. */
function commitsAtRebalancing(service) {
  const done = new Map()
  const commit = () => {
    service.consumer.commitOffsets([...done].map(([partition, offset]) => at(offset, partition))).catch(() => {})
    done.clear()
  }
  setInterval(commit, 5000)
  service.on('REBALANCING', commit)
  const eachMessage = async ({ partition, message }) => {
    await sleep(100)
    done.set(partition, Number(message.offset) + 1)
  }
  return { eachMessage, autoCommit: false, partitionsConsumedConcurrently: 6 }
}

/**
 * Sets up a service that buffers records, and writes and commits the buffer every second. Its listener for `event` discards the
 * buffer. That is safe with stock kafkajs, which delivers uncommitted records again after a rebalance.
 */
const discardsBufferAt = event => service => {
  let buffer = []
  setInterval(() => {
    service.sim.handled.push(...buffer)
    const next = new Map(buffer.splice(0).map(({ partition, offset }) => [partition, offset + 1]))
    service.consumer.commitOffsets([...next].map(([partition, offset]) => at(offset, partition))).catch(() => {})
  }, 1000)
  service.on(event, () => (buffer = []))
  const eachBatch = async ({ batch: { partition, messages } }) => {
    for (const { offset } of messages) buffer.push({ partition, offset: Number(offset) })
  }
  return { eachBatch, autoCommit: false }
}

/** Adds a service that discards its `buffer` at REBALANCING. The caller's handler fills that buffer. */
function discardingService(sim, options) {
  const service = Object.assign(sim.service(options), { buffer: [] })
  return service.on('REBALANCING', () => (service.buffer = []))
}

/** Adds a service whose GROUP_JOIN listener waits `queryMs`, as for a database, and seeks each partition to `stored[id]`. */
function seekingService(sim, stored, queryMs) {
  const service = sim.service()
  return service.on('GROUP_JOIN', async ({ memberAssignment }) => {
    await sleep(queryMs)
    for (const id of memberAssignment[topic] ?? []) service.consumer.seek(at(stored[id], id))
  })
}

/**
 * Builds a test of a service that buffers records, never commits, and discards its buffer at REBALANCING. The discarded records
 * must be delivered again. The callback `disturb` is the test's script: it produces records and starts members.
 */
const discardsEarly = (disturb, { isNewGroup = false } = {}) => ({
  cluster: { partitions: 4 },
  async run(sim) {
    if (!isNewGroup) for (const id of range(4)) sim.commit(id, 0)
    const start = () => {
      const service = discardingService(sim)
      const eachMessage = ({ message }) => sleep(20).then(() => service.buffer.push(message))
      return service.start({ eachMessage, autoCommit: false })
    }
    await disturb(sim, start)
    await sleep(30_000)
    return { lost: sim.sent - sim.services.flatMap(({ buffer }) => buffer).length, duplicates: sim.duplicates }
  },
  expect: { lost: 0, duplicates: atMost(1.3) },
})

async function joinsLater(sim, start, beforeJoin = () => {}) {
  sim.fill(50)
  const { consumer } = await start()
  await sleep(7000)
  await beforeJoin(consumer)
  await start()
}

const seeksBackFirst = (sim, start) =>
  joinsLater(sim, start, consumer => {
    for (const id of range(4)) consumer.seek(at(49, id))
    return sleep(7000)
  })

/** Starts two members on a topic with one partition, and returns both: first the partition's owner, then the other. */
async function ownerAndOther(start) {
  const services = [await start(), await start()]
  await sleep(6200)
  return services.sort((a, b) => b.assigned.length - a.assigned.length)
}

/**
 * Builds a test in which the owner of a partition has committed all 100 records, pauses, and calls `seek(service)`. The other
 * member leaves, which causes a rebalance. After `resume()` the owner must handle `handled` records again.
 */
const replays = (handled, seek) => ({
  assigner: 'stickyAssignor' as const,
  async run(sim) {
    sim.send(0, 100)
    sim.commit(0, 100)
    const [owner, other] = await ownerAndOther(() => sim.start({ autoCommit: false }))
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

export default {
  'a handler that returns early between REBALANCING and GROUP_JOIN loses nothing': rebalances(service => {
    let isRebalancing = false
    service.on('REBALANCING', () => (isRebalancing = true)).on('GROUP_JOIN', () => (isRebalancing = false))
    return {
      async eachBatch({ batch: { partition, messages } }) {
        if (!isRebalancing) for (const { offset } of messages) service.sim.handled.push({ partition, offset })
      },
    }
  }),

  'an async listener pauses at REBALANCING before GROUP_JOIN resumes': rebalances(service => {
    service.on('REBALANCING', () => Promise.resolve().then(() => service.consumer.pause([{ topic }])))
    service.on('GROUP_JOIN', () => service.consumer.resume([{ topic }]))
  }),

  'state that is rebuilt at GROUP_JOIN is there for every running handler': rebalances(service => {
    let assigned = []
    service.on('GROUP_JOIN', ({ memberAssignment }) => (assigned = memberAssignment[topic] ?? []))
    const eachMessage = async ({ partition }) => {
      await sleep(100)
      if (!assigned.includes(partition)) throw new TypeError(`no state for partition ${partition}`)
    }
    return { eachMessage, partitionsConsumedConcurrently: 6 }
  }),

  'a commit at REBALANCING prevents duplicates': rebalances(commitsAtRebalancing, { onPartitionsRevoked() {} }),
  'a commit at REBALANCING prevents duplicates in an eager rebalance': rebalances(commitsAtRebalancing),

  ...Object.fromEntries(
    ['REBALANCING', 'GROUP_JOIN'].map(event => [
      `a sink that discards its buffer at ${event} loses nothing`,
      { ...rebalances(discardsBufferAt(event)), expect: { lost: 0, duplicates: atMost(1, 5), crashes: 0 } },
    ]),
  ),

  'a sink that discards its buffer during its first batch loses nothing': discardsEarly(async (sim, start) => {
    sim.send(0, 500)
    await start()
    await sleep(7000)
    await start()
  }),
  'a sink in a new group loses nothing before its first commit': discardsEarly(joinsLater, { isNewGroup: true }),
  'a sink that has called seek() loses nothing': discardsEarly(seeksBackFirst),
  'a sink in a new group that seeks back after a failed write loses nothing': discardsEarly(seeksBackFirst, {
    isNewGroup: true,
  }),
  'a sink whose first records come during a round loses nothing': {
    ...discardsEarly(async (sim, start) => {
      const [first] = [await start(), await start()]
      await sleep(10_000)
      first.onRequest = api => api === 'JoinGroup' && sim.sent === 0 && sim.fill(1)
      await start()
    }),
    // The four records are produced at the next JoinGroup. With this package, that is the request of `ProtocolProbe`, which is
    // sent while the member still consumes. So each record may be handled twice: before and after the rebalance.
    expect: { lost: 0, duplicates: atMost(1, 4) },
  },
  'a sink repeats few more records than with stock when pods join in quick succession': discardsEarly(
    async (sim, start) => {
      sim.fill(100)
      for (const _ of range(4)) {
        start()
        await sleep(800)
      }
    },
  ),

  'a service that seeks to its own offsets at GROUP_JOIN stays cooperative': {
    cluster: { partitions: 4 },
    async run(sim) {
      sim.stream(50)
      const stored = [0, 0, 0, 0]
      const start = () => {
        const service = seekingService(sim, stored, 5)
        const eachMessage = ({ partition, message }) => (stored[partition] = Number(message.offset) + 1)
        return service.start({ eachMessage, autoCommit: false })
      }
      const first = await start()
      await sleep(15_000)
      await start()
      await sleep(10_000)
      // A member asks for the committed offsets whenever it gains partitions, so after an eager rebalance it asks again.
      return { offsetFetches: first.sent('OffsetFetch').length }
    },
    expect: { offsetFetches: below(2) },
  },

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
  'a seek in a REBALANCING listener survives an eager rebalance': replays(80, service => {
    service.on('REBALANCING', () => service.consumer.seek(at(20)))
  }),

  'a sink that has committed only through a transaction loses nothing': {
    assigner: 'stickyAssignor' as const,
    async run(sim) {
      const start = () => {
        const service = discardingService(sim, { fromBeginning: false })
        return service.start({ eachMessage: ({ message }) => service.buffer.push(message), autoCommit: false })
      }
      const [owner, other] = await ownerAndOther(start)
      sim.send(0, 10)
      await sleep(1000)
      await owner.transact({ topics: [{ topic, partitions: [{ partition: 0, offset: '4' }] }] })
      await other.consumer.disconnect()
      await sleep(15_000)
      return { buffered: owner.buffer.length }
    },
    expect: { buffered: 6 },
  },

  'a late seek of a GROUP_JOIN listener does not rewind a revoked partition when it comes back': {
    cluster: { partitions: 4 },
    async run(sim) {
      sim.stream(100)
      const stored = [0, 0, 0, 0]
      const start = () => {
        const service = seekingService(sim, stored, 400)
        // Partitions 2 and 3 will move to the second member. The handler of partition 3 is slow, so that the test covers both
        // cases: revoking a busy partition and revoking an idle one.
        const eachMessage = ({ partition, message }) =>
          sleep(partition === 3 && sim.now < 15_000 ? 399 : 0).then(
            () => (stored[partition] = Number(message.offset) + 1),
          )
        return service.start({ eachMessage, partitionsConsumedConcurrently: 4 })
      }
      await start()
      await sleep(10_000)
      const { consumer } = await start()
      await sleep(60_000)
      await consumer.disconnect()
      await sleep(30_000)
      return { duplicates: sim.duplicates }
    },
    expect: { duplicates: atMost(1, 5) },
  },
}
