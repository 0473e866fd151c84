// Tests of services whose REBALANCING and GROUP_JOIN listeners rely on when stock kafkajs emits these events.
import type { Batch } from 'kafkajs'
import type { EachMessage, RunOptions, Service, ServiceOptions } from '../../driver/service'
import { after, asStock, at, atMost, joinsInTraffic, oneByOne, quick, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'

const patient = { ...quick, sessionTimeout: 30_000 }

/**
 * Builds a test in which three members join one after another while records arrive. No record may be lost or repeated.
 * `setUp(service)` adds a member's listeners and returns its options for `consumer.run()`.
 */
function rebalances(setUp: (service: Service) => RunOptions | undefined): Script {
  return async testbed => {
    const sim = testbed({ partitions: 6 })
    await joinsInTraffic(sim, () => {
      const service = sim.service()
      return service.start(setUp(service))
    })
    await sleep(10_000)
    sim.expect({ duplicates: 0, unhandled: 0, crashes: 0 })
  }
}

function handle({ sim }: Service, { partition, messages }: Batch) {
  for (const { offset } of messages) sim.handled.push({ partition, offset: Number(offset) })
}

/**
 * Builds a test in which a second member joins while partition 0, which stays, is in a handler call of 20 s. The other
 * three partitions have traffic, and two of them move. The service commits `offset + ahead` before its handler returns.
 */
function duringLongCall(ahead: number, duplicates: number): Script {
  return async testbed => {
    const sim = testbed({ partitions: 4 })
    const start = () => {
      const service = sim.service(patient)
      const eachMessage: EachMessage = async ({ partition, message }) => {
        if (partition === 0 && message.offset === '5') await sleep(20_000)
        await service.consumer.commitOffsets([at(Number(message.offset) + ahead, partition)])
      }
      return service.start({ eachMessage, autoCommit: false, partitionsConsumedConcurrently: 4 })
    }
    await start()
    sim.stream(100)
    await sleep(3000)
    void start()
    await sleep(25_000)
    const waitMs = sim.longestWait(({ partition }) => partition !== 0)
    sim.check('waitMs', waitMs, atMost(1))
    sim.expect({ duplicates: atMost(0, duplicates) })
  }
}

/**
 * Builds a test in which a job of 10 minutes calls `heartbeat()`, and the other partitions have quick records. Then the
 * other member stops. The job is interrupted and begun again, which must not count as an error: no retry is allowed.
 */
function longJob(autoCommit: boolean): Script {
  return async testbed => {
    const sim = testbed({ brokers: 3, partitions: 6 })
    for (const each of sim.cluster.partitions) sim.cluster.moveLeader(each, each.id === 0 ? 1 : 2 + (each.id % 2))
    await sleep(500)
    const job = { offset: -1, member: -1, starts: 0 }
    for (const member of range(2)) {
      // Its only listener is one for GROUP_JOIN, as in NestJS.
      const service = sim.service({ retry: { retries: 0 } }, ['REBALANCING'])
      const eachMessage: EachMessage = async payload => {
        if (payload.partition === 0 && Number(payload.message.offset) === job.offset) {
          job.member = member
          job.starts++
          for (const _ of range(200)) await sleep(3000).then(payload.heartbeat)
        }
        if (!autoCommit) await service.consumer.commitOffsets([after(payload)])
      }
      await service.start({ autoCommit, partitionsConsumedConcurrently: 6, eachMessage })
    }
    await sleep(20_000)
    const end = sim.stream(1000)
    await sleep(10_000)
    job.offset = sim.partition(0).end
    await sleep(10_000)
    void sim.services[1 - job.member]!.consumer.disconnect()
    await sleep(700_000)
    end()
    await sleep(6000)
    const waitMs = sim.longestWait(({ partition }) => partition !== 0)
    sim.check('waitMs', waitMs, atMost(1, 5000))
    sim.check('starts', job.starts, asStock)
    sim.check('hasLoggedAnError', sim.services[job.member]!.hasLogged(/Error when calling/), false)
    sim.expect({ unhandled: 0, duplicates: atMost(1), crashes: 0 })
  }
}

/**
 * Builds a test of a long batch that resolves each record without autoCommit, and that a rebalance interrupts. Its
 * partition stays. Reading must go on at the commit of the REBALANCING listener if that `commits`, else at the start.
 */
function interruptedBatch(commits: boolean): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2 })
    let calls = 0
    const eachBatch = oneByOne(100, ({ heartbeat }) => {
      calls++
      return heartbeat()
    })
    const service = sim.service(patient)
    let callsBefore = 0
    service.on('REBALANCING', () => {
      callsBefore = calls
      if (commits) return service.consumer.commitOffsets([at(calls)])
    })
    await service.start({ eachBatch, autoCommit: false })
    sim.send(0, 300)
    await sleep(2000)
    await sim.start({ eachBatch, autoCommit: false }, patient)
    await sleep(60_000)
    sim.check('wasInterrupted', callsBefore > 0 && callsBefore < 300, true)
    sim.check('callsAfterwards', calls - (commits ? 0 : callsBefore), 300)
  }
}

/** Builds a test of a service that never commits. A second member joins after `ms`, and nothing may be repeated. */
function neverCommits(ms: number, options?: ServiceOptions): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2 })
    const start = () => sim.start({ autoCommit: false }, { ...options, fromBeginning: false })
    await start()
    await sleep(100)
    sim.fill(10)
    await sleep(ms)
    await start()
    await sleep(10_000)
    sim.expect({ handled: 20 })
  }
}

/**
 * A service keeps its offsets in a store, and its GROUP_JOIN listener needs 1.5 s to seek to them. Its partitions' leader
 * fails just before a rebalance, and another broker takes over while the listener is at work.
 */
const leaderFailsBeforeSeek: Script = async testbed => {
  const sim = testbed({ brokers: 2, partitions: 4 })
  for (const partition of sim.cluster.partitions) sim.cluster.moveLeader(partition, 2)
  await sleep(500)
  const stored = [0, 0, 0, 0]
  const service = sim.service(quick).on('GROUP_JOIN', async () => {
    await sleep(1500)
    for (const id of service.assigned) service.consumer.seek(at(stored[id]!, id))
  })
  await service.start({ autoCommit: false, eachMessage: each => (stored[each.partition] = Number(after(each).offset)) })
  await sleep(3000)
  // The other partitions need no rewind, so their failing fetches make the member look for a new leader.
  sim.send(0, 50)
  await sleep(3000)
  sim.cluster.stop(2, { failOverMs: 600 })
  await sim.start({ autoCommit: false, eachBatch() {} }, quick)
  await sleep(10_000)
  sim.expect({ duplicates: 0, unhandled: 0 })
}

export default {
  'a handler that returns early between REBALANCING and GROUP_JOIN loses nothing': rebalances(service => {
    let isRebalancing = false
    service.on('REBALANCING', () => (isRebalancing = true)).on('GROUP_JOIN', () => (isRebalancing = false))
    return { eachBatch: ({ batch }) => isRebalancing || handle(service, batch) }
  }),

  'a REBALANCING listener that cancels the work in progress loses nothing': rebalances(service => {
    let cancellations = 0
    service.on('REBALANCING', () => cancellations++)
    return {
      partitionsConsumedConcurrently: 2,
      async eachBatch({ batch }) {
        const before = cancellations
        await sleep(100)
        if (cancellations === before) handle(service, batch)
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

  'a rebalance that changes nothing for a member makes it emit and log nothing': async testbed => {
    const sim = testbed({ difference: 'rebalance' })
    const members = [await sim.start(), await sim.start()]
    await sleep(6200)
    for (const { lines, events } of members) lines.length = events.length = 0
    const { consumer } = await sim.start()
    await sleep(10_000)
    await consumer.disconnect()
    await sleep(10_000)
    const events = members.flatMap(each => [...each.emitted('REBALANCING'), ...each.emitted('GROUP_JOIN')])
    sim.check('events', events.length, 0)
    sim.check('lines', members.filter(each => each.hasLogged(/re-joining|has joined/)).length, 0)
  },

  'a member without partitions is told that it has become the leader': async testbed => {
    const sim = testbed()
    const members = [await sim.start(), await sim.start(), await sim.start()]
    for (const { consumer } of members.slice(0, 2)) await consumer.disconnect().then(() => sleep(10_000))
    sim.check('isLeader', members[2]!.emitted('GROUP_JOIN').at(-1)!.isLeader, true)
  },

  'a service that commits before its handler returns repeats nothing, and waits no longer than with stock':
    duringLongCall(1, 0),
  // Each of the four partitions repeats its last record, as with stock kafkajs.
  "a service that commits its record's offset, as NestJS advises, waits no longer than with stock": duringLongCall(
    0,
    4,
  ),

  'a long job beside a listener holds up no other partition, with autoCommit': longJob(true),
  'a long job beside a listener holds up no other partition, with manual commits': longJob(false),
  "a batch that is interrupted for a listener goes on at the listener's commit": interruptedBatch(true),
  'a batch that is interrupted for a listener is delivered again without a commit': interruptedBatch(false),

  'a sink that discards at REBALANCING loses nothing beside two long calls': async testbed => {
    const sim = testbed({ partitions: 4 })
    let buffer: string[] = []
    const slow = new Set([0, 1])
    const eachMessage: EachMessage = async ({ partition, message }) => {
      if (message.offset === '3' && slow.delete(partition)) await sleep(8000)
      buffer.push(`${partition}@${message.offset}`)
    }
    const run = { eachMessage, autoCommit: false, partitionsConsumedConcurrently: 4 }
    await sim
      .service()
      .on('REBALANCING', () => (buffer = []))
      .start(run)
    sim.send(0, 4)
    sim.send(1, 3)
    await sleep(1000)
    void sim.start(run)
    await sleep(4000)
    sim.send(1)
    await sleep(40_000)
    sim.check('kept', new Set(buffer).size, 8)
  },

  'a record after GROUP_JOIN does not overtake the uncommitted ones that are delivered again': async testbed => {
    const sim = testbed({ partitions: 2, records: 3 })
    const options = { heartbeatInterval: 500, maxWaitTimeInMs: 10_000 }
    const offsets: number[] = []
    let kept: number | undefined
    const eachMessage: EachMessage = ({ partition, message }) => partition === kept && offsets.push(+message.offset)
    const first = await sim.start({ eachMessage, autoCommit: false }, options)
    await sleep(2000)
    first.on('GROUP_JOIN', () => {
      kept = first.assigned[0]
      // The committed offset cannot be read for a while, and the Fetch from before the rebalance is still waiting.
      setTimeout(() => sim.group.failOver(1500), 200)
      setTimeout(() => sim.send(kept), 1000)
    })
    await sim.start({ autoCommit: false }, options)
    await sleep(30_000)
    sim.check('offsets', offsets, [0, 1, 2, 3])
  },

  'a service that has read from the end for minutes without a commit repeats nothing': neverCommits(120_000),
  'a service that keeps its uncommitted records does not get them again': neverCommits(5000, {
    assignor: { serviceKeepsUncommittedRecords: true },
  }),

  'pods that commit manually and have listeners start as fast as with stock': async testbed => {
    const sim = testbed({ partitions: 6 })
    const start = () => sim.time(sim.start({ autoCommit: false }, quick))
    await start()
    sim.check('ms', (await start()) + (await start()), atMost(1, 500))
  },

  'a commit of offset 0 is rewound to even after minutes': async testbed => {
    const sim = testbed({ partitions: 2, records: 10 })
    for (const partition of [0, 1]) sim.commit(partition, 0)
    const start = () => sim.start({ autoCommit: false }, { fromBeginning: false })
    await start()
    await sleep(120_000)
    await start()
    await sleep(10_000)
    sim.expect({ handled: 40 })
  },

  'the handlers of a member that only gains partitions wait for the seeks of an async listener': async testbed => {
    const sim = testbed({ partitions: 2, difference: 'rebalance' })
    let isSeeking = false
    let early = 0
    const first = sim.service(quick)
    await first.start({ eachMessage: () => isSeeking && early++ })
    const second = await sim.start({}, quick)
    await sleep(3000)
    const seekToEnd = () => {
      for (const id of first.assigned) first.consumer.seek(at(sim.partition(id).end, id))
      isSeeking = false
    }
    seekToEnd()
    await sleep(1000)
    first.on('GROUP_JOIN', () => {
      isSeeking = true
      sim.fill(1)
      setTimeout(seekToEnd, 200)
    })
    await second.consumer.disconnect()
    await sleep(3000)
    sim.check('early', early, 0)
  },

  'a change of leader repeats no records while a listener is about to seek': withoutStock(leaderFailsBeforeSeek),
} satisfies Scripts
