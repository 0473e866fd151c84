// Tests of an onPartitionsAssigned that is slow, throws or never returns. Each runs in a cooperative and an eager group.
import type { PartitionsEvent } from '../../../../src'
import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { at, below, fail, forever, quick, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const storeIsAway = () => fail('the database is away')

/** Offsets are kept in a store, which says 100 of 200. `fault` hits its first read. */
const ownOffsets =
  (fault: () => unknown, retries: number): Script =>
  async testbed => {
    const sim = testbed({ records: 200 })
    let [stored, reads] = [100, 0]
    const onPartitionsAssigned = async () => {
      if (reads++ === 0) await fault()
      service.consumer.seek(at(stored))
    }
    const assignor = { serviceKeepsUncommittedRecords: true, onPartitionsAssigned }
    const service: Service = sim.service({ fromBeginning: false, assignor })
    await service.start({ autoCommit: false, eachMessage: ({ message }) => (stored = Number(message.offset) + 1) })
    // A record that is handled too early would move the stored offset past the pending ones.
    const end = sim.stream(1000)
    await sleep(120_000).then(end)
    await sleep(6000)
    sim.expect({ offsets: range(sim.sent - 100, 100), crashes: 0 })
    sim.check('reads', reads, retries + 1)
  }

/** A service whose callback gets the number of its call, from 0, and the ids of the partitions. */
function serviceWith(
  sim: Testbed,
  callback: (call: number, ids: number[]) => unknown,
  options?: ServiceOptions,
): Service {
  let calls = 0
  const onPartitionsAssigned = ({ partitions }: PartitionsEvent) => callback(calls++, [...partitions.orders!])
  return sim.service({
    ...quick,
    ...options,
    assignor: { onPartitionsAssigned, onPartitionsRevoked() {} },
  })
}

/** The callback throws until the consumer, which has two retries, has crashed. */
const crashesWith =
  (thrown: unknown, restarts: boolean, retry?: ServiceOptions['retry']): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3, records: 5 })
    let throws = 0
    const callback = () => {
      if (sim.crashes > 0) return
      throws++
      throw thrown
    }
    const service = await serviceWith(sim, callback, { retry: { retries: 2, ...retry } }).start()
    await sim.until(() => sim.crashes > 0)
    // kafkajs' retrier needs an object, so an error stands for `undefined`.
    const crashes = service.emitted('CRASH').map(({ error, restart }) => [!thrown || error.cause === thrown, restart])
    sim.check('crash', [crashes, sim.members, sim.handled.length], [[[true, restarts]], 0, 0])
    sim.check('throws', throws, thrown instanceof TypeError ? 1 : count => count >= 3)
    await sleep(60_000)
    sim.expect({ handled: restarts ? 5 : 0 })
  }

/** During a call that ends with `end`, the consumer is stopped, another one reads on, and it is run again. */
const comesBack =
  (end: () => unknown): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2 })
    const stored = [0, 0]
    const run: RunOptions = { eachMessage: ({ partition }) => stored[partition]!++ }
    const first = await sim.start(run, quick)
    const service = serviceWith(sim, async (call, ids) => {
      const targets = ids.map(id => at(stored[id]!, id))
      if (call === 0) await sleep(60_000).then(end)
      for (const target of targets) service.consumer.seek(target)
    })
    await service.start(run)
    await sleep(5000)
    await service.consumer.stop()
    sim.fill(5)
    await sleep(5000)
    await first.consumer.disconnect()
    await service.run(run)
    sim.fill(5)
    await sleep(90_000)
    sim.expect({ duplicates: 0, unhandled: 0, crashes: 0 })
  }

/**
 * The group's offset changes at the very end of each call, as when the recipe for transactions fences a previous owner
 * that has just committed. The second call is for a partition that comes back after a visit to another member.
 */
const offsetChangesInTheCall: Script = async testbed => {
  const sim = testbed({ partitions: 2 })
  let gains = 0
  const service = serviceWith(sim, async (_, ids) => {
    await sleep(1000)
    for (const id of ids) {
      gains++
      sim.send(id, 5)
      sim.commit(id, sim.partition(id).end)
    }
  })
  await service.start({ autoCommit: false })
  const visitor = await sleep(5000).then(() => sim.start({}, quick))
  await sleep(10_000).then(() => visitor.consumer.disconnect())
  await sleep(10_000).then(() => sim.fill(1))
  await sleep(5000)
  sim.check('gains', gains, count => count > 2)
  sim.expect({ handled: 2 })
}

const scripts: Scripts = {
  'seeks to stored offsets': ownOffsets(() => {}, 0),
  'fences the previous owner ends before the committed offset is read': offsetChangesInTheCall,
  'throws once skips no record': ownOffsets(storeIsAway, 1),
  'takes 20 s skips no record': ownOffsets(() => sleep(20_000), 0),
  'outlasts the session skips no record': ownOffsets(() => sleep(100_000), 0),
  'throws after 40 s skips no record': ownOffsets(() => sleep(40_000).then(storeIsAway), 1),

  'throws is the cause of a CRASH': crashesWith(new Error('away', { cause: new Error('refused') }), true),
  'throws undefined restarts the consumer': crashesWith(undefined, true),
  'throws a TypeError ends the consumer, as a handler does': crashesWith(new TypeError('bug'), false),
  'throws obeys restartOnFailure': crashesWith(new Error('away'), false, {
    restartOnFailure: async () => false,
  }),

  "throws the errors of the service's admin client uses up its retries": async testbed => {
    const sim = testbed({ brokers: 3 })
    const closed = Object.assign(new Error('Closed'), { name: 'KafkaJSConnectionClosedError', retriable: true })
    await serviceWith(sim, () => Promise.reject(closed), { retry: { restartOnFailure: async () => false } }).start()
    await sleep(60_000)
    sim.expect({ crashes: 1 })
  },

  'seeks late does not rewind a partition that has come back': comesBack(() => {}),
  'rejects late does not crash the next run': comesBack(storeIsAway),

  'always throws causes no storm of rebalances': async testbed => {
    const sim = testbed({ partitions: 4 })
    await sim.start({}, quick)
    sim.stream(1000)
    await serviceWith(sim, storeIsAway, { retry: { retries: 0 } }).start()
    await sleep(600_000)
    // With kafkajs' default `retry`, a handler that always throws crashes three times a minute.
    sim.expect({ crashes: crashes => crashes > 5 && crashes < 30 })
    sim.check('roundsPerCrash', sim.group.generation / sim.crashes, below(3.5))
    sim.check('waitMs', sim.longestWait(), below(5000))
  },

  'never returns is reported, commits only its seek, and blocks neither the group nor disconnect()': async testbed => {
    const sim = testbed({ partitions: 2, records: 5 })
    const service = serviceWith(sim, () => {
      service.consumer.seek(at(3))
      return forever()
    })
    await service.start()
    await sleep(quick.sessionTimeout)
    const levels = service.lines.filter(({ event }) => event === 'callback-slow').map(({ label }) => label)
    sim.check('report', [levels, /onPartitionsAssigned/.test(service.status!.reason)], [['WARN'], true])
    await sleep(60_000)
    sim.expect({ handled: 0, committed: [-1, -1], members: 1 })
    void sim.start({}, quick)
    sim.check('moveMs', await sim.timeUntil(() => sim.handled.length === 5), below(3000))
    sim.check('stopMs', await sim.time(service.consumer.disconnect()), below(1000))
    await sleep(5000)
    sim.check('reason', service.status!.reason, 'stopped')
    sim.expect({ unhandled: 3, committed: [5, 5], crashes: 0 })
  },

  'still runs when a partition is revoked and given back is followed by a new call': async testbed => {
    const sim = testbed({ partitions: 2 })
    const events: string[] = []
    const service = serviceWith(sim, call => sleep(call === 0 ? 60_000 : 100).then(() => events.push(`call ${call}`)))
    await service.start({ eachMessage: () => events.push('record') })
    const visitor = await sim.start({}, quick)
    await sleep(10_000)
    const [moved] = visitor.assigned
    await visitor.consumer.disconnect()
    sim.send(moved)
    await sleep(60_000)
    sim.check('events', events, ['call 0', 'call 1', 'record'])
  },

  'rejects during disconnect() does not restart the consumer': async testbed => {
    const sim = testbed({ brokers: 3 })
    let closeStore = () => {}
    const service = serviceWith(sim, () => new Promise<void>(resolve => (closeStore = resolve)).then(storeIsAway))
    void service.start()
    await sleep(1050)
    await Promise.all([service.consumer.disconnect(), closeStore()])
    await sleep(60_000)
    sim.expect({ crashes: 0, members: 0, openSockets: 0 })
  },
}

export default Object.fromEntries(
  (['cooperative', 'sticky'] as const).flatMap(kind =>
    Object.entries(scripts).map(([name, script]) => [
      `an onPartitionsAssigned that ${name} (${kind})`,
      withoutStock(testbed => script(setup => testbed({ ...setup, assigner: kind }))),
    ]),
  ),
) satisfies Scripts
