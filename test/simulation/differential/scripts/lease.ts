// Tests of a member that is cut off from Kafka: it starts no record that another member may own by then.
import { rebalanceEvents } from '../../driver/events'
import type { EachBatch, EachMessage, RunOptions, Service, ServiceOptions } from '../../driver/service'
import { below, oneByOne, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'

/** Makes the options of `run()` for a handler that calls `work` for each record. */
type Handler = (work: () => Promise<void>) => RunOptions

const batchWithHeartbeats =
  (resolves: boolean): Handler =>
  work => {
    const eachBatch: EachBatch = async ({ batch, resolveOffset, heartbeat, isRunning, isStale }) => {
      for (const { offset } of batch.messages) {
        if (!isRunning() || isStale()) break
        await work()
        if (resolves) resolveOffset(offset)
        await heartbeat()
      }
    }
    return { eachBatch, eachBatchAutoResolve: !resolves }
  }

/** Builds a test in which the owner of a backlog is cut off for three minutes, and another member takes over. */
function cutOffInABatch(handler: Handler): Script {
  return async testbed => {
    const sim = testbed({ partitions: 1 })
    const calls: { member: number; at: number }[] = []
    const work = (member: number) => () => {
      calls.push({ member, at: sim.now })
      return sleep(100)
    }
    const services: Service[] = []
    for (const member of range(2)) services.push(await sim.start(handler(work(member))))
    await sleep(15_000)
    const owner = services.findIndex(each => each.assigned.length > 0)
    sim.send(0, 1500)
    await sleep(6000)
    const backAt = sim.now + 180_000
    sim.network.cuts.set(services[owner]!.name, backAt)
    await sleep(400_000)
    const takenAt = calls.find(({ member }) => member !== owner)!.at
    const beside = calls.filter(({ member, at }) => member === owner && at > takenAt && at < backAt)
    sim.check('recordsBesideTheNewOwner', beside.length, 0)
    sim.expect({ committed: [1500] })
  }
}

/** Builds a test in which a member's heartbeats get lost, while its other requests succeed. */
function stopsWithin(leaseMs: number, options: ServiceOptions, handler: Handler): Script {
  return withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    let startedAt = 0
    const work = () => {
      startedAt = sim.now
      return sleep(100)
    }
    const service = await sim.start(handler(work), options)
    sim.send(0, 1000)
    // These records keep the fetches busy.
    const traffic = setInterval(() => sim.send(1), 500)
    await sleep(5000)
    const lostAt = sim.now
    service.process.lossOf = api => (api === 'Heartbeat' ? { what: 'request' } : undefined)
    await sleep(2 * leaseMs)
    clearInterval(traffic)
    sim.check('lastStartMs', startedAt - lostAt, ms => ms > leaseMs / 2 && ms <= leaseMs)
  })
}

/** A member hears of a round, but its JoinGroup is lost. Just before the round gives up on it, so are its heartbeats. */
const missesARound: Script = async testbed => {
  const sim = testbed({ brokers: 2 })
  sim.cluster.moveLeader(sim.partition(), 2)
  await sleep(500)
  const calls: { member: number; at: number }[] = []
  const run = (member: number) => ({ eachMessage: () => calls.push({ member, at: sim.now }) })
  const first = await sim.start(run(0))
  sim.stream(200)
  await sleep(10_000)
  first.process.lossOf = api => (api === 'JoinGroup' ? { what: 'request', silently: true } : undefined)
  void sim.start(run(1))
  await sleep(58_000)
  sim.network.cuts.set(`${first.name}-b1`, sim.now + 60_000)
  await sleep(55_000)
  const takenAt = calls.find(({ member }) => member === 1)!.at
  sim.check('recordsBesideTheNewOwner', calls.filter(({ member, at }) => member === 0 && at > takenAt).length, 0)
}

const shortRounds = { rebalanceTimeout: 8000 }

export default {
  'a batch that resolves each record stops at heartbeat() when its member is cut off': cutOffInABatch(
    batchWithHeartbeats(true),
  ),
  'a batch that resolves no record stops at heartbeat() when its member is cut off': cutOffInABatch(
    batchWithHeartbeats(false),
  ),

  'no eachMessage starts a rebalanceTimeout after the last heartbeat': stopsWithin(8000, shortRounds, eachMessage => ({
    eachMessage,
  })),
  'no heartbeat() returns a rebalanceTimeout after the last heartbeat': stopsWithin(
    8000,
    shortRounds,
    batchWithHeartbeats(true),
  ),

  'no record starts beside the new owner after a round has given up on the member': withoutStock(missesARound),

  'an eager member whose handler outlasts its own rebalanceTimeout joins the round at its next heartbeat()':
    async testbed => {
      const sim = testbed({ records: 1, assigner: 'sticky' })
      let calls = 0
      await sim.start({ eachMessage: ({ heartbeat }) => calls++ === 0 && sleep(15_000).then(heartbeat) }, shortRounds)
      await sleep(1000)
      sim.check('joinMs', await sim.time(sim.start()), below(20_000))
    },

  'a member whose SyncGroup never arrives starts no record beside the next owner': withoutStock(async testbed => {
    const sim = testbed({ brokers: 2, partitions: 2 })
    for (const id of range(2)) sim.cluster.moveLeader(sim.partition(id), 2)
    const options = { rebalanceTimeout: 10_000 }
    let records = 0
    const first = await sim.start({ autoCommit: false, eachMessage: () => records++ }, options)
    sim.stream(50)
    first.process.lossOf = api => (api === 'SyncGroup' ? { what: 'request', silently: true } : undefined)
    const second = sim.start({}, options)
    await sim.until(() => sim.group.state === 'completing')
    await sleep(9000)
    sim.network.cuts.set(`${first.name}-b1`, sim.now + 20_000)
    await second
    const before = records
    await sleep(10_000)
    sim.check('furtherRecords', records - before, 0)
  }),

  'a rebalanceTimeout below the heartbeat interval holds no record up': async testbed => {
    const sim = testbed()
    await sim.start({}, { rebalanceTimeout: 600 })
    await sleep(10_000)
    sim.stream(50)
    await sleep(10_000)
    sim.check('waitMs', sim.longestWait(), below(50))
  },

  'a job that waits in heartbeat() through an outage is not taken for stuck, and goes on': withoutStock(
    async testbed => {
      const sim = testbed({ records: 1 })
      let calls = 0
      const eachMessage: EachMessage = async ({ heartbeat }) => {
        calls++
        for (const _ of range(20)) await sleep(1000).then(heartbeat)
      }
      const service = await sim
        .service({ assignor: { maxPollIntervalMs: 5000 } }, rebalanceEvents)
        .start({ eachMessage })
      const outage = sim.outage(120_000)
      await sleep(100_000)
      sim.check('status', [service.status?.healthy, /does not respond/.test(service.status!.reason)], [true, true])
      await outage
      await sleep(30_000)
      sim.check('calls', calls, 1)
      sim.check('hasLostPartitions', service.hasLogged(/partitions-lost/), false)
      sim.expect({ committed: [1] })
    },
  ),

  'a batch that waits in heartbeat() goes on when its leader is back, before the coordinator': withoutStock(
    async testbed => {
      const sim = testbed({ brokers: 2, records: 1000 })
      sim.cluster.moveLeader(sim.partition(), 2)
      await sleep(500)
      let records = 0
      const { name } = await sim.start({
        eachBatch: oneByOne(50, ({ heartbeat }) => heartbeat().then(() => records++)),
      })
      await sleep(3000)
      sim.network.cuts.set(`${name}-b1`, sim.now + 25_000).set(`${name}-b2`, sim.now + 6000)
      await sleep(6000)
      const before = records
      sim.check('goesOnAfterMs', await sim.timeUntil(() => records > before), below(2000))
    },
  ),

  'disconnect() ends a batch that waits in heartbeat(), and no further record starts': withoutStock(async testbed => {
    const sim = testbed({ records: 1000 })
    let records = 0
    const service = await sim.start({ eachBatch: oneByOne(100, ({ heartbeat }) => heartbeat().then(() => records++)) })
    sim.network.cuts.set(service.name, 300_000)
    await sleep(40_000)
    const before = records
    sim.check('stopMs', await sim.time(service.consumer.disconnect()), below(5000))
    sim.check('furtherRecords', records - before, 0)
    sim.check('hasLoggedAnError', service.hasLogged(/Error when calling/), false)
  }),
} satisfies Scripts
