// Tests of offset commits: automatic ones, manual ones, and those in a producer's transaction.

import type { EachBatch, EachMessage, Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { at, atLeast, atMost, below, forever, longestWait, outcome, quick, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** Builds a test of a handler that passes `commitOffsetsIfNecessary()` an `argument` that its type does not allow. */
const commitsWith = (argument: unknown): Script => ({
  async run(sim) {
    sim.fill(3)
    const eachBatch: EachBatch = async ({ resolveOffset, commitOffsetsIfNecessary }) => {
      resolveOffset('1')
      await Reflect.apply(commitOffsetsIfNecessary, undefined, [argument])
    }
    await sim.start({ eachBatch, autoCommit: false })
    await sleep(1000)
    return { committed: sim.committed }
  },
  expect: { committed: [2] },
})

/**
 * Builds a test for the order of commits. The broker delays a Heartbeat response for 5 s, so a commit on the same connection
 * waits behind it. If the member sent its next commit on a new connection, the older commit would be applied last and lower the
 * offset. The optional `meanwhile(sim, service)` adds a further disturbance before the delay.
 */
const commitsInOrder = (meanwhile?: (sim: Testbed, service: Service) => unknown): Script => ({
  async run(sim) {
    const service = await sim.start({}, { ...quick, sessionTimeout: 10_000 })
    await sleep(3000)
    await meanwhile?.(sim, service)
    sim.cluster.heartbeatsWaitUntil = sim.now + 5000
    await sleep(1000)
    sim.cluster.heartbeatsWaitUntil = 0
    sim.send()
    await sleep(1000)
    sim.send()
    await sleep(30_000)
    return { committed: sim.committed }
  },
  expect: { committed: [2] },
})

/**
 * Builds a test that a late commit does not overwrite a newer one. While a handler runs for 20 s, its member is evicted and
 * later gets the partition back. In between, the test commits offset 8, as another owner would. The handler then commits
 * offset 1. The optional `meanwhile(sim)` runs shortly before that late commit.
 */
const commitsLate = (meanwhile?: (sim: Testbed) => unknown): Script => ({
  cluster: { partitions: 2 },
  async run(sim) {
    sim.send(1, 10)
    const eachMessage = (): unknown => sim.now < 1000 && sleep(20_000).then(() => consumer.commitOffsets([at(1, 1)]))
    const { consumer, name } = await sim.start({ eachMessage, autoCommit: false }, quick)
    await sleep(1000)
    sim.network.cuts.set(name, 10_000)
    sim.commit(1, 8)
    await sleep(15_000)
    meanwhile?.(sim)
    await sleep(10_000)
    return { committed: sim.committed[1] }
  },
  expect: { committed: 8 },
})

/**
 * Builds a test in which eachBatch resolves its offsets first, and then hangs as if in a database write. `disturb(service, sim)`
 * runs during that write, and then the process is killed. The write never finished, so nothing should be committed.
 */
const isKilledInWrite = (disturb: (service: Service, sim: Testbed) => unknown): Script => ({
  cluster: { partitions: 2 },
  async run(sim) {
    sim.send(0, 100)
    const eachBatch: EachBatch = async ({ batch, resolveOffset }) => {
      resolveOffset(batch.lastOffset())
      await forever()
    }
    const service = await sim.start({ eachBatch })
    await sleep(1000)
    disturb(service, sim)
    await sleep(10_000)
    service.process.kill()
    return { committed: sim.committed[0] }
  },
  expect: { committed: -1 },
})

export default {
  'a handler from before an eviction does not lower the offset': commitsLate(),
  'a handler from before an eviction does not lower the offset during a revocation': commitsLate(sim =>
    sim.start({ autoCommit: false }, quick),
  ),

  'a commit does not go back when the coordinator is slow': commitsInOrder(),
  'a commit does not go back when the connection of a JoinGroup breaks': commitsInOrder(async (sim, service) => {
    // Start a second member and cut it off from the network. When a third member then joins, the coordinator waits for the
    // second, so the first member's JoinGroup is still pending when the timer below resets its connection.
    const second = await sim.start()
    await sleep(3000)
    sim.network.cuts.set(second.name, sim.now + 10_000)
    sim.service().start()
    await sleep(1000)
    setTimeout(() => service.sent('JoinGroup').at(-1)!.link.reset(true), 2500)
  }),

  'commitOffsetsIfNecessary() with an offset commits all that is resolved': commitsWith('0'),
  'commitOffsetsIfNecessary() with an array commits all that is resolved': commitsWith([at(1)]),

  'a record handled while the broker is down is committed, though no other follows': {
    stockFails: true,
    async run(sim) {
      sim.send()
      await sim.start({ eachMessage: () => sleep(4000) }, { ...quick, sessionTimeout: 20_000 })
      await sleep(1000)
      await sim.outage(10_000)
      await sleep(30_000)
      return { offsets: sim.offsets, committed: sim.committed }
    },
    expect: { offsets: [0], committed: [1] },
  },

  'commitOffsets() rejects when the broker returns an error that is not retriable': {
    async run(sim) {
      const { consumer } = await sim.start({ autoCommit: false })
      await sleep(1000)
      sim.cluster.refusals.commit = errors.invalidCommitOffsetSize
      const result = await outcome(consumer.commitOffsets([at(0)]))
      return { result, events: sim.emitted('COMMIT_OFFSETS').length, crashes: sim.crashes }
    },
    expect: { result: 'rejects', events: 0, crashes: 0 },
  },

  'an automatic commit that was refused does not count as done': {
    async run(sim) {
      sim.send()
      sim.cluster.refusals.commit = errors.invalidCommitOffsetSize
      const { consumer } = await sim.start()
      await sleep(2000)
      const events = sim.emitted('COMMIT_OFFSETS').length
      sim.cluster.refusals.commit = 0
      await consumer.disconnect()
      return { events, isSilentlyLost: sim.committed[0] !== 1 && sim.crashes === 0 }
    },
    expect: { events: 0, isSilentlyLost: false },
  },

  'disconnect() does not overwrite a manual commit that is ahead of the handled records': {
    breaks: { foreignCommit: 'the service commits ahead', lost: 'its commit passes over records' },
    async run(sim) {
      sim.fill(9)
      const { consumer } = await sim.start({ eachMessage: ({ pause }) => pause() })
      await sleep(1000)
      await consumer.commitOffsets([at(7)])
      await consumer.disconnect()
      return { committed: sim.committed }
    },
    expect: { committed: [7] },
  },

  'a stop does not wait for a commit whose generation the coordinator has lost in a failover': {
    async run(sim) {
      const eachMessage = (): unknown => consumer.commitOffsets([at(1)]).catch(() => {})
      const { consumer } = await sim.start({ eachMessage, autoCommit: false }, { maxWaitTimeInMs: 500 })
      sim.cluster.refusals.commit = errors.illegalGeneration
      sim.send()
      await sleep(1000)
      return { ms: await sim.time(consumer.disconnect()) }
    },
    expect: { ms: below(5000) },
  },

  'a handler can still commit during a stop': {
    difference: 'commits',
    async run(sim) {
      sim.fill(2)
      const eachMessage = (): unknown => sleep(2000).then(() => consumer.commitOffsets([at(1)]))
      const { consumer } = await sim.start({ eachMessage, autoCommit: false })
      await sleep(1000)
      await consumer.disconnect()
      return { offsets: sim.offsets, committed: sim.committed }
    },
    expect: { committed: [1] },
  },

  'a handler that commits in a transaction is not held up by a rebalance': {
    cluster: { partitions: 2 },
    async run(sim) {
      const start = () => {
        const service = sim.service(quick)
        const eachMessage: EachMessage = ({ partition, message }) => {
          const partitions = [at(Number(message.offset) + 1, partition)]
          return service.transact({ topics: [{ topic, partitions }] })
        }
        return service.start({ eachMessage, autoCommit: false })
      }
      await start()
      sim.stream(20)
      await sleep(2000)
      await start()
      await sleep(3000)
      return { waitMs: longestWait(sim.handled.filter(({ partition }) => partition === 0)) }
    },
    expect: { waitMs: below(100) },
  },

  'uncommittedOffsets() follows transactions': {
    async run(sim) {
      sim.fill(2)
      const seen: unknown[] = []
      const eachBatch: EachBatch = async ({ batch, resolveOffset, uncommittedOffsets }) => {
        resolveOffset(batch.lastOffset())
        const offsets = uncommittedOffsets()
        for (const outcome of ['abort', 'commit'] as const) {
          await service.transact(offsets, { outcome })
          seen.push([sim.committed, JSON.stringify(uncommittedOffsets())])
        }
      }
      const service = await sim.start({ eachBatch, autoCommit: false })
      await sleep(2000)
      return { seen, committed: sim.committed }
    },
    expect: { committed: [2] },
  },

  'a batch that the handler leaves early during a stop is committed only as far as it was resolved': {
    difference: 'early return',
    async run(sim) {
      sim.fill(10)
      const eachBatch: EachBatch = async ({ batch, resolveOffset, isRunning }) => {
        for (const { offset } of batch.messages) if (isRunning()) await sleep(1000).then(() => resolveOffset(offset))
      }
      const { consumer } = await sim.start({ eachBatch })
      await sleep(2500)
      await consumer.disconnect()
      return { committed: sim.committed }
    },
    expect: { committed: [3] },
  },

  'a stop does not commit what a running eachBatch has resolved': isKilledInWrite(({ consumer }) => consumer.stop()),
  'a hand-over does not commit what a running eachBatch has resolved': isKilledInWrite((_, sim) => sim.start()),

  'a stop while a new coordinator loads the group commits all handled records': {
    cluster: { brokers: 2 },
    async run(sim) {
      const { consumer } = await sim.start()
      sim.stream(20)
      await sleep(5000)
      sim.cluster.moveCoordinator(2, 8000)
      await sleep(2000)
      await consumer.disconnect()
      return { uncommitted: sim.handled.length - sim.committed[0]! }
    },
    expect: { uncommitted: below(1) },
  },

  'the progress of a long eachBatch is committed while another partition keeps getting records': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.send(0, 600)
      setInterval(() => sim.send(1), 500)
      const eachBatch: EachBatch = async ({ batch, resolveOffset, commitOffsetsIfNecessary, heartbeat }) => {
        for (const { offset } of batch.messages) {
          await sleep(100)
          resolveOffset(offset)
          await commitOffsetsIfNecessary().then(heartbeat)
        }
      }
      await sim.start({ eachBatch, partitionsConsumedConcurrently: 2, autoCommitInterval: 5000 })
      await sleep(50_000)
      return { committed: sim.committed[0] }
    },
    expect: { committed: atLeast(1) },
  },

  'a stop whose handler awaits a commit ends within seconds while the broker is down': {
    async run(sim) {
      sim.stream(100)
      const eachMessage: EachMessage = ({ message }) =>
        sleep(90).then(() => consumer.commitOffsets([at(message.offset)]))
      const { consumer } = await sim.start({ autoCommit: false, eachMessage })
      await sleep(3050)
      sim.cluster.kill(sim.cluster.brokers[0]!)
      await sleep(500)
      return { ms: await sim.time(consumer.disconnect()) }
    },
    expect: { ms: below(10_000) },
  },

  'a member that stops just before an outage ends still leaves the group': {
    cluster: { partitions: 4 },
    async run(sim) {
      const [{ consumer }] = await Promise.all([sim.start(), sim.start()])
      await sleep(7300)
      sim.outage(6000)
      await sleep(5500)
      await consumer.disconnect()
      await sleep(1000)
      sim.fill(1)
      return { ms: await sim.until(() => sim.handled.length === 4) }
    },
    expect: { ms: atMost(1, 1000) },
  },

  'a manual commit that rewinds a paused partition survives auto commits and a stop': {
    cluster: { partitions: 2 },
    async run(sim) {
      sim.send(0, 10)
      sim.commit(0, 10)
      const service = sim.service(quick)
      const { consumer } = await service
        .on('GROUP_JOIN', () => service.consumer.pause([{ topic, partitions: [0] }]))
        .start()
      await sleep(1000)
      await consumer.commitOffsets([at(2)])
      sim.send(1)
      await sleep(2000)
      await consumer.disconnect()
      return { committed: sim.committed }
    },
    expect: { committed: [2, 1] },
  },

  'autoCommitThreshold commits after exactly that many records': {
    async run(sim) {
      sim.fill(7)
      await sim.start({ autoCommitThreshold: 3 })
      await sleep(1000)
      return { commits: sim.emitted('COMMIT_OFFSETS').map(({ topics }) => topics[0]?.partitions[0]?.offset) }
    },
    expect: { commits: ['3', '6', '7'] },
  },
} satisfies Scripts
