// Tests of offset commits: automatic ones, manual ones, and those in a producer's transaction.
import type { EachBatch, EachMessage, Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { after, asStock, at, atLeast, atMost, below, forever, oneByOne, outcome, quick, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** Builds a test of a handler that passes `commitOffsetsIfNecessary()` an `argument` that its type does not allow. */
function commitsWith(argument: unknown): Script {
  return async testbed => {
    const sim = testbed({ records: 3 })
    const eachBatch: EachBatch = async ({ resolveOffset, commitOffsetsIfNecessary }) => {
      resolveOffset('1')
      await Reflect.apply(commitOffsetsIfNecessary, undefined, [argument])
    }
    await sim.start({ eachBatch, autoCommit: false })
    await sleep(1000)
    sim.expect({ committed: [2] })
  }
}

/**
 * Builds a test for the order of commits. The broker delays a Heartbeat response for 5 s, so a commit on the same
 * connection waits behind it. If the member sent its next commit on a new connection, the older commit would be applied
 * last and lower the offset. The optional `meanwhile(sim, service)` adds a further disturbance before the delay.
 */
function commitsInOrder(meanwhile?: (sim: Testbed, service: Service) => unknown): Script {
  return async testbed => {
    const sim = testbed()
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
    sim.expect({ committed: [2] })
  }
}

/**
 * Builds a test that a late commit does not overwrite a newer one. While a handler runs for 20 s, its member is evicted
 * and later gets the partition back. In between, the test commits offset 8, as another owner would. The handler then
 * commits offset 1. With `isRevoked`, a second member joins shortly before that late commit.
 */
function commitsLate({ isRevoked }: { isRevoked: boolean }): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2 })
    sim.send(1, 10)
    const eachMessage = (): unknown => sim.now < 1000 && sleep(20_000).then(() => consumer.commitOffsets([at(1, 1)]))
    const { consumer, name } = await sim.start({ eachMessage, autoCommit: false }, quick)
    await sleep(1000)
    sim.network.cuts.set(name, 10_000)
    sim.commit(1, 8)
    await sleep(15_000)
    if (isRevoked) sim.start({ autoCommit: false }, quick)
    await sleep(10_000)
    sim.expect({ committed: [-1, 8] })
  }
}

/**
 * Builds a test in which eachBatch resolves its offsets and then hangs as if in a database write. `disturb` runs
 * during that write, and then the process is killed. The write never finished, so nothing should be committed.
 */
function isKilledInWrite(disturb: (service: Service, sim: Testbed) => unknown): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2 })
    sim.send(0, 100)
    const eachBatch: EachBatch = ({ batch, resolveOffset }) => {
      resolveOffset(batch.lastOffset())
      return forever()
    }
    const service = await sim.start({ eachBatch })
    await sleep(1000)
    disturb(service, sim)
    await sleep(10_000)
    service.process.kill()
    sim.expect({ committed: [-1, -1] })
  }
}

/** Builds a test in which commits are refused with `error`. That must be logged by the end of `then`. */
function logsRefusals(error: number, then: (service: Service, sim: Testbed) => Promise<void>): Script {
  return async testbed => {
    const sim = testbed()
    const service = await sim.start()
    sim.stream(1000)
    await sleep(1500)
    sim.cluster.refusals.commit = error
    await then(service, sim)
    sim.check('isLogged', service.hasLogged(/"label":"(WARN|ERROR)"/), true)
  }
}

export default {
  'a short autoCommitInterval slows a consumer down no more than with stock': async testbed => {
    const sim = testbed({ records: 100, latency: 10 })
    await sim.start({ eachMessage: () => sleep(30), autoCommitInterval: 50 })
    sim.check('ms', await sim.until(() => sim.unhandled === 0), atMost(1.05))
  },

  'a handler from before an eviction does not lower the offset': commitsLate({ isRevoked: false }),
  'a handler from before an eviction does not lower the offset during a revocation': commitsLate({ isRevoked: true }),

  'a commit does not go back when the coordinator is slow': commitsInOrder(),
  'a commit does not go back when the connection of a JoinGroup breaks': commitsInOrder(async (sim, service) => {
    // Start a second member and cut it off from the network. When a third member then joins, the coordinator waits for
    // the second, so the first member's JoinGroup is still pending when the timer below resets its connection.
    const second = await sim.start()
    await sleep(3000)
    sim.network.cuts.set(second.name, sim.now + 10_000)
    sim.start()
    await sleep(1000)
    setTimeout(() => service.sent('JoinGroup').at(-1)!.link.reset(true), 2500)
  }),
  'a commit does not go back when its connection breaks while the coordinator waits for a replica': async testbed => {
    const sim = testbed({ partitions: 2 })
    await sim.start({ eachMessage: () => sleep(20), partitionsConsumedConcurrently: 2 }, quick)
    await sleep(3000)
    sim.cluster.heartbeatsWaitUntil = sim.cluster.commitsWaitUntil = sim.now + 4000
    await sleep(1500)
    // The end of the short batch commits a part of the long one. That commit waits at the broker, behind a heartbeat.
    sim.send(0, 10)
    sim.send(1, 5)
    await sleep(1000)
    // Only the member notices the break, so the broker still reads what it has received.
    for (const { socket } of [...sim.network.links]) socket.destroy(Object.assign(new Error(), { code: 'ECONNRESET' }))
    await sleep(30_000)
    sim.expect({ committed: [10, 5] })
  },

  'commitOffsetsIfNecessary() with an offset commits all that is resolved': commitsWith('0'),
  'commitOffsetsIfNecessary() with an array commits all that is resolved': commitsWith([at(1)]),

  'a stop does not commit what a running eachBatch has resolved': isKilledInWrite(({ consumer }) => consumer.stop()),
  'a hand-over does not commit what a running eachBatch has resolved': isKilledInWrite((_, sim) => sim.start()),

  'commits that fail for minutes are logged': logsRefusals(errors.coordinatorNotAvailable, () => sleep(120_000)),
  'a stop while commits fail logs a warning': logsRefusals(errors.loadInProgress, ({ consumer }, sim) => {
    setTimeout(() => (sim.cluster.refusals.commit = 0), 8000)
    return sleep(4000).then(consumer.disconnect)
  }),

  'commitOffsets() rejects when the broker returns an error that is not retriable': async testbed => {
    const sim = testbed()
    const { consumer } = await sim.start({ autoCommit: false })
    await sleep(1000)
    sim.cluster.refusals.commit = errors.invalidCommitOffsetSize
    sim.check('result', await outcome(consumer.commitOffsets([at(0)])), 'rejects')
    sim.check('events', sim.emitted('COMMIT_OFFSETS'), [])
    sim.expect({ crashes: 0 })
  },

  'an automatic commit that was refused does not count as done': async testbed => {
    const sim = testbed({ records: 1 })
    sim.cluster.refusals.commit = errors.invalidCommitOffsetSize
    const { consumer } = await sim.start()
    await sleep(2000)
    sim.check('events', sim.emitted('COMMIT_OFFSETS'), [])
    sim.cluster.refusals.commit = 0
    await consumer.disconnect()
    sim.check('isSilentlyLost', sim.committed[0] !== 1 && sim.crashes === 0, false)
  },

  'disconnect() does not overwrite a manual commit that is ahead of the handled records': async testbed => {
    const breaks = { foreignCommit: 'the service commits ahead', lost: 'its commit passes over records' }
    const sim = testbed({ records: 9, breaks })
    const { consumer } = await sim.start({ eachMessage: ({ pause }) => pause() })
    await sleep(1000)
    await consumer.commitOffsets([at(7)])
    await consumer.disconnect()
    sim.expect({ committed: [7] })
  },

  'a manual commit that rewinds a paused partition survives auto commits and a stop': async testbed => {
    const sim = testbed({ partitions: 2 })
    sim.send(0, 10)
    sim.commit(0, 10)
    const service = sim.service(quick)
    await service.on('GROUP_JOIN', () => service.consumer.pause([{ topic, partitions: [0] }])).start()
    await sleep(1000)
    await service.consumer.commitOffsets([at(2)])
    sim.send(1)
    await sleep(2000)
    await service.consumer.disconnect()
    sim.expect({ committed: [2, 1] })
  },

  'a handler that commits in a transaction is not held up by a rebalance': async testbed => {
    const sim = testbed({ partitions: 2 })
    const start = () => {
      const service = sim.service(quick)
      const eachMessage: EachMessage = each => service.transact({ topics: [{ topic, partitions: [after(each)] }] })
      return service.start({ eachMessage, autoCommit: false })
    }
    await start()
    sim.stream(20)
    await sleep(500)
    await start()
    await sleep(1500)
    const waitMs = sim.longestWait(({ partition }) => partition === 0)
    sim.check('waitMs', waitMs, below(100))
  },

  'uncommittedOffsets() follows transactions': async testbed => {
    const sim = testbed({ records: 2 })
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
    sim.check('seen', seen, asStock)
    sim.expect({ committed: [2] })
  },

  'uncommittedOffsets() lists the end of a replay while a lower commit is pending': async testbed => {
    const sim = testbed({ records: 2, stockFails: true })
    const eachBatch = oneByOne(1, each => void each.commitOffsetsIfNecessary(each.uncommittedOffsets()))
    const { consumer } = await sim.start({ eachBatch, autoCommit: false }, quick)
    await sleep(1000)
    consumer.seek(at(0))
    await sleep(2000)
    sim.expect({ committed: [2] })
  },

  'the progress of a long eachBatch is committed while another partition keeps getting records': async testbed => {
    const sim = testbed({ partitions: 2 })
    sim.send(0, 300)
    setInterval(() => sim.send(1), 500)
    const eachBatch = oneByOne(100, each => each.commitOffsetsIfNecessary().then(each.heartbeat))
    await sim.start({ eachBatch, partitionsConsumedConcurrently: 2, autoCommitInterval: 5000 })
    await sleep(25_000)
    sim.check('committed', sim.committed[0], atLeast(1))
  },

  'autoCommitThreshold commits after exactly that many records': async testbed => {
    const sim = testbed({ records: 7 })
    await sim.start({ autoCommitThreshold: 3 })
    await sleep(1000)
    const commits = sim.emitted('COMMIT_OFFSETS').map(({ topics }) => topics[0]?.partitions[0]?.offset)
    sim.check('commits', commits, ['3', '6', '7'])
  },

  'without a backlog, the next batch waits until the commit of the last one is stored': async testbed => {
    const sim = testbed({ partitions: 2, latency: 50 })
    sim.send()
    const committed: number[] = []
    const eachBatch: EachBatch = async () => {
      if (committed.push(sim.committed[0]!) === 1) sim.send()
      await sleep(1000)
    }
    await sim.start({ eachBatch })
    await sleep(5000)
    sim.check('committed', committed, [-1, 1])
  },

  'with a backlog, the next batch does not wait for the response to a commit': async testbed => {
    const sim = testbed({ latency: 50 })
    sim.fill(1, { batches: 10, size: 1000 })
    const gaps: number[] = []
    let endedAt: number | undefined
    const eachBatch: EachBatch = async () => {
      if (endedAt) gaps.push(sim.now - endedAt)
      await sleep(1000)
      endedAt = sim.now
    }
    await sim.start({ eachBatch }, { maxBytesPerPartition: 1200 })
    await sleep(5000)
    sim.check('longestGapMs', Math.max(...gaps), below(50))
  },

  'partitions that take turns are all committed once as many records as a batch has are handled': async testbed => {
    const batchSize = 300
    const sim = testbed({ partitions: 2, records: batchSize, difference: 'turns' })
    let handled = 0
    await sim.start({ eachMessage: () => sleep(50).then(() => handled++) })
    await sim.until(() => handled >= batchSize - 10)
    sim.check('isCommittedEarly', Math.max(...sim.committed) > 0, false)
    await sim.until(() => handled >= batchSize + 10)
    sim.check('leastCommitted', Math.min(...sim.committed), (ours: number) => ours > batchSize / 3)
  },
} satisfies Scripts
