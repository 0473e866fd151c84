// Tests of services that choose where reading starts: they store their offsets, or seek if the group has none.
import { AsyncResource } from 'node:async_hooks'
import type { PartitionsEvent } from '../../../../src'
import { rebalanceEvents } from '../../driver/events'
import type { RunOptions, Service } from '../../driver/service'
import { at, fail, quick, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { stateful } from '../stateful'
import type { Setup, Testbed } from '../testbed'

const distinct = (sim: Testbed, counts: (record: Testbed['handled'][number]) => boolean = () => true) =>
  new Set(sim.handled.filter(counts).map(({ partition, offset }) => `${partition}@${offset}`)).size

// ---- A seek counts, whoever makes it

/**
 * A client with callbacks (pg, mysql2, redis 3, memcached) that connects at its first request. As in Node, whatever
 * its socket calls runs in the async context in which the socket was opened.
 */
function storeClient() {
  let socket: AsyncResource | undefined
  return (onResponse: () => void) =>
    new Promise<void>((resolve, reject) => {
      const opened = (socket ??= new AsyncResource('TCPWRAP'))
      const respond = () => {
        try {
          resolve(onResponse())
        } catch (error) {
          reject(error)
        }
      }
      setTimeout(() => opened.runInAsyncScope(respond), 5)
    })
}

/** The offsets are in a store. The second pod's first `failures` queries fail. A minute later the first pod stops. */
const offsetsInAStore =
  (failures: number, setup: Setup = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4, ...setup })
    const stored = [0, 0, 0, 0]
    const start = (failuresLeft: number) => {
      const query = storeClient()
      const restore = (ids: readonly number[]) => {
        const targets = ids.map(id => at(stored[id]!, id))
        return query(() => {
          if (failuresLeft-- > 0) throw new Error('the database system is starting up')
          for (const target of targets) service.consumer.seek(target)
        })
      }
      const onPartitionsAssigned = ({ partitions }: PartitionsEvent) => restore(partitions[topic]!)
      const assignor = { onPartitionsAssigned, serviceKeepsUncommittedRecords: true }
      const service: Service = sim.service({ ...quick, fromBeginning: false, assignor })
      const onJoin = (): unknown => restore(service.assigned).catch(onJoin)
      if (!service.assignor) service.on('GROUP_JOIN', onJoin)
      const eachMessage: RunOptions['eachMessage'] = async ({ partition, message }) => {
        await sleep(100)
        stored[partition] = Number(message.offset) + 1
      }
      return service.start({ autoCommit: false, eachMessage })
    }
    const first = await start(0)
    await sleep(5000)
    await start(failures)
    await sleep(60_000)
    sim.fill(100)
    await sleep(2000)
    await first.consumer.disconnect()
    await sleep(120_000)
    sim.check('skipped', sim.sent - distinct(sim), 0)
  }

/** If a write fails, the handler seeks back to its record. One write fails, `laterMs` after `firstLoad`. */
const handlerSeeksBack =
  (firstLoad: () => unknown, laterMs: number): Script =>
  async testbed => {
    const sim = testbed()
    const query = storeClient()
    const written = new Set<string>()
    let [loads, isBroken] = [0, false]
    const load = () => query(() => {}).then(() => loads++ === 0 && firstLoad())
    const eachMessage: RunOptions['eachMessage'] = ({ message: { offset } }) =>
      query(() => {
        if (isBroken) pod.service.consumer.seek(at(offset))
        else written.add(offset)
        isBroken = false
      })
    const pod: ReturnType<typeof stateful> = stateful(sim, load, quick, { eachMessage })
    await pod.start()
    sim.send()
    await sleep(laterMs)
    isBroken = true
    sim.send(0, 5)
    await sleep(20_000)
    sim.check('lost', sim.sent - written.size, 0)
    sim.expect({ committed: [6] })
  }

/** The service finds that it has to repeat some records, and is stopped before it has fetched them. */
const seeksAndStops: Script = async testbed => {
  const sim = testbed({ records: 10 })
  const { consumer } = await sim.start({}, quick)
  await sleep(2000)
  consumer.seek(at(7))
  await consumer.disconnect()
  await sim.start({}, quick)
  await sleep(2000)
  sim.expect({ offsets: [...range(10), 7, 8, 9] })
}

/** After run() the service seeks to the log's start, to repeat it. It is stopped while its first load still fails. */
const seekToEarliestAndMove: Script = async testbed => {
  const sim = testbed({ records: 10 })
  sim.commit(0, 10)
  const { consumer } = await stateful(sim, () => fail('the store is away'), quick).start()
  consumer.seek(at(-2))
  await sleep(3000)
  await consumer.disconnect()
  await stateful(sim, () => {}, quick).start()
  await sleep(10_000)
  sim.expect({ offsets: range(10) })
}

// ---- No start is committed while the service may still choose one

/**
 * A new group is to begin at offset 40 of 100 (a timestamp, or the offsets of the group that it replaces). So a pod
 * seeks there if the group has no offset. Each lookup takes `lookupMs`, and the store is away for the first `awayMs`.
 */
const seeksUnlessCommitted =
  ({ pods = 2, lookupMs = 1500, awayMs = 0, apartMs = 200 }, setup: Setup = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4, records: 100, ...setup })
    const startsOf = async (ids: readonly number[]) => {
      if (sim.now < awayMs) throw new Error('the store is away')
      const withoutOffset = ids.filter(id => sim.committed[id]! < 0)
      await sleep(lookupMs)
      return withoutOffset.map(id => at(40, id))
    }
    const start = async () => {
      const onPartitionsAssigned = async ({ partitions }: PartitionsEvent) => {
        for (const target of await startsOf(partitions[topic]!)) service.consumer.seek(target)
      }
      const service: Service = sim.service({ ...quick, fromBeginning: false, assignor: { onPartitionsAssigned } })
      if (service.assignor) return service.start()
      await sleep(awayMs)
      const targets = await startsOf(range(4))
      await service.start()
      for (const target of targets) service.consumer.seek(target)
    }
    void start()
    await sim.until(() => sim.group.generation > 0, awayMs + 60_000)
    for (const _ of range(pods - 1)) void sleep(apartMs).then(start)
    await sleep(awayMs + 90_000)
    sim.check('skipped', 4 * 60 - distinct(sim), 0)
  }

/** A GROUP_JOIN listener seeks to offset 40 of 100 if the group has no offset. A second pod joins during its lookup. */
const listenerSeeksUnlessCommitted =
  (lookupMs: number, apartMs: number, setup: Setup = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4, records: 100, ...setup })
    const start = () => {
      const service: Service = sim.service({ ...quick, fromBeginning: false })
      service.on('GROUP_JOIN', async () => {
        const withoutOffset = service.assigned.filter(id => sim.committed[id]! < 0)
        await sleep(lookupMs)
        for (const id of withoutOffset) service.consumer.seek(at(40, id))
      })
      return service.start()
    }
    void start()
    await sim.until(() => sim.group.generation > 0)
    void sleep(apartMs).then(start)
    await sleep(90_000)
    sim.check('skipped', 4 * 60 - distinct(sim), 0)
  }

/** The same without a listener or a callback: each pod asks for the group's offsets once `run()` has resolved. */
const seeksAfterRunUnlessCommitted: Script = async testbed => {
  const sim = testbed({ partitions: 4, records: 100 })
  const start = async () => {
    const { consumer } = await sim.service({ ...quick, fromBeginning: false }, rebalanceEvents).start()
    const withoutOffset = range(4).filter(id => sim.committed[id]! < 0)
    await sleep(1500)
    for (const id of withoutOffset) consumer.seek(at(40, id))
  }
  void start()
  await sim.until(() => sim.group.generation > 0)
  void sleep(200).then(start)
  await sleep(90_000)
  sim.check('skipped', 4 * 60 - distinct(sim), 0)
}

/** The first pod's lookup hangs. `onPartitionsRevoked` cancels it, so that the call returns without a seek. */
const lookupIsCancelled: Script = async testbed => {
  const sim = testbed({ records: 100 })
  let cancel = () => {}
  const onPartitionsAssigned = () => new Promise<void>(resolve => (cancel = resolve))
  const onPartitionsRevoked = () => Promise.all([cancel(), sleep(100)])
  const options = { ...quick, fromBeginning: false }
  const first = await sim.start({}, { ...options, assignor: { onPartitionsAssigned, onPartitionsRevoked } })
  await sleep(10_000)
  await first.consumer.disconnect()
  sim.expect({ committed: [-1] })
}

/** The store is away. The first pod is stopped while the retries of its lookup wait for their turn. */
const retryIsLeftOut: Script = async testbed => {
  const sim = testbed({ partitions: 4, records: 100 })
  const onPartitionsAssigned = () => sleep(2000).then(() => fail('the store is away'))
  const assignor = { onPartitionsAssigned, onPartitionsRevoked: () => sleep(100) }
  const first = await sim.start({}, { ...quick, fromBeginning: false, assignor })
  await sleep(7000)
  await first.consumer.disconnect()
  sim.expect({ committed: [-1, -1, -1, -1] })
}

// ---- Records that a new group has fetched are not skipped

/**
 * A new group gets ten records in each partition, and a second pod joins before the first has got to all partitions.
 * With `lookupMs`, a GROUP_JOIN listener seeks to offset 40 of 100 if the group has no offset.
 */
const joinsWhileBusy =
  (lookupMs: number | null, setup: Setup = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions: 4, records: 100, ...setup })
    const start = () => {
      const service: Service = sim.service({ maxWaitTimeInMs: 500, fromBeginning: false })
      if (lookupMs !== null)
        service.on('GROUP_JOIN', async () => {
          const withoutOffset = service.assigned.filter(id => sim.committed[id]! < 0)
          await sleep(lookupMs)
          for (const id of withoutOffset) service.consumer.seek(at(40, id))
        })
      return service.start({ eachMessage: () => sleep(100) })
    }
    await start()
    await sleep(200)
    sim.fill(10)
    await sleep(100).then(start)
    await sleep(60_000)
    sim.check('skipped', sim.sent - 4 * (lookupMs === null ? 100 : 40) - distinct(sim), 0)
  }

// ---- The package's other commits

/** Retention has deleted the group's offset, so the package replaces it. The service's own offset must still count. */
const storedOffsetAfterRetention: Script = async testbed => {
  const sim = testbed({ partitions: 2, records: 100 })
  for (const id of range(2)) {
    sim.commit(id, 5)
    sim.partition(id).start = 20
  }
  const stored = [40, 40]
  const start = () => {
    const service: Service = sim.service(quick)
    service.on('GROUP_JOIN', async () => {
      const { assigned } = service
      await sleep(1500)
      for (const id of assigned) service.consumer.seek(at(stored[id]!, id))
    })
    return service.start()
  }
  await start()
  await start()
  await sleep(30_000)
  sim.check('skipped', 2 * 60 - distinct(sim, ({ offset }) => offset >= 40), 0)
}

/** The store has no offset for a partition at first, so the service seeks to -1. It has one when the partition moves. */
const storedOffsetAfterSeekToLatest: Script = async testbed => {
  const sim = testbed({ records: 100 })
  sim.commit(0, 10)
  const start = (stored: number) => {
    const service: Service = sim.service({ ...quick, fromBeginning: false })
    return service.on('GROUP_JOIN', () => service.consumer.seek(at(stored))).start()
  }
  const first = await start(-1)
  await sleep(10_000)
  await first.consumer.disconnect()
  await start(40)
  await sleep(10_000)
  sim.expect({ offsets: range(60, 40), committed: [100] })
}

const scripts: Scripts = {
  'offsets in a store with callbacks': offsetsInAStore(0),
  'offsets in a store with callbacks, and one query has failed': offsetsInAStore(1),
  'offsets in a store with callbacks, and one query has failed in an eager group': offsetsInAStore(1, {
    assigner: 'sticky',
  }),
  'a handler seeks back from the callback of a store': handlerSeeksBack(() => {}, 60_000),
  'a handler seeks back a minute after a failed load': handlerSeeksBack(() => fail('not ready'), 60_000),
  'a seek just before disconnect() holds for the next owner': withoutStock(seeksAndStops),
  'a seek to -2 during a failing load holds for the next owner': seekToEarliestAndMove,

  'one pod seeks unless the group has an offset': seeksUnlessCommitted({ pods: 1 }),
  'two pods seek unless the group has an offset': seeksUnlessCommitted({}),
  'two pods seek unless the group has an offset, in an eager group': seeksUnlessCommitted({}, { assigner: 'sticky' }),
  'two pods seek unless the group has an offset, after a lookup of 8 s': seeksUnlessCommitted({
    lookupMs: 8000,
    apartMs: 6000,
  }),
  'two pods seek unless the group has an offset, and the store is away': seeksUnlessCommitted({ awayMs: 60_000 }),
  'a listener seeks unless the group has an offset': listenerSeeksUnlessCommitted(500, 200),
  'a listener seeks unless the group has an offset, after a lookup of 4 s': listenerSeeksUnlessCommitted(4000, 2000),
  'two pods seek after run() unless the group has an offset': seeksAfterRunUnlessCommitted,
  'no start is committed for a call that onPartitionsRevoked has cancelled': withoutStock(lookupIsCancelled),
  'no start is committed for a retry that was left out': withoutStock(retryIsLeftOut),

  'a second pod joins a new group that has fetched records': joinsWhileBusy(null),
  'a second pod joins a new eager group that has fetched records': joinsWhileBusy(null, { assigner: 'sticky' }),
  'a second pod joins a new group that has fetched records, during a lookup': joinsWhileBusy(1500),

  'a stored offset counts after the package has replaced a deleted one': storedOffsetAfterRetention,
  'a stored offset counts after the package has committed a seek to -1': storedOffsetAfterSeekToLatest,
}

export default Object.fromEntries(Object.entries(scripts).map(([name, script]) => [`own start: ${name}`, script]))
