// Tests of what handlers and listeners rely on: retries, crashes, the async context, and the events of fetches.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { RetryOptions } from 'kafkajs'
import type { EachBatch, EachMessage, RunOptions, ServiceOptions } from '../../driver/service'
import { asStock, at, atLeast, below, fail, quick, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/**
 * Tests a common way to read a topic to its end: the service disconnects after two FETCH_START events without a batch
 * between them. `prepare(sim)` produces the records, and `handled` is how many the service must have handled by then.
 */
function readsToEnd(handled: number, prepare: (sim: Testbed) => void): Script {
  return async testbed => {
    const sim = testbed({ partitions: 2 })
    prepare(sim)
    let fetches = 0
    const service = sim.service({ maxBytesPerPartition: 200 }).on('END_BATCH_PROCESS', () => (fetches = 0))
    const end = new Promise<void>(resolve => service.on('FETCH_START', () => ++fetches === 2 && resolve()))
    await service.start({ eachMessage: () => sleep(40) })
    await end
    await service.consumer.disconnect()
    sim.expect({ handled })
  }
}

/**
 * Builds a test in which the handler rejects with `error` at the second of three records, until the consumer crashes.
 * It must get that many `attempts`. The CRASH events and the kinds of logged errors must match those of stock kafkajs.
 */
function crashes(error: Error, attempts: number, retry?: RetryOptions): Script {
  return async testbed => {
    const sim = testbed({ records: 3 })
    let calls = 0
    const eachMessage: EachMessage = ({ message }) =>
      message.offset === '1' && sim.crashes === 0 && ++calls && Promise.reject(error)
    const { events, lines } = await sim.start({ eachMessage }, { retry: { retries: 3, ...retry } })
    await sleep(40_000)
    const crashes = sim
      .emitted('CRASH')
      .map(({ error: e, restart }) => [e.name, e.message, Object(e.cause).name, Object(e).retryCount, restart])
    const types = events.map(({ type }) => type).filter(type => /CONNECT|JOIN|CRASH|STOP/.test(type))
    const errors = lines.filter(({ label }) => label === 'ERROR').map(({ message }) => message.replace(/\d+/, ''))
    sim.check('seen', { crashes, types, errors: [...new Set(errors)] }, asStock)
    sim.check('attempts', calls, ours => ours === attempts)
    sim.expect({ offsets: asStock, committed: asStock })
  }
}

/**
 * Builds a test in which partition 0's handler fails for 18 s. The default retries must not run out (CRASH) meanwhile.
 * With stock kafkajs they last that long, because each retry also waits for the long polls of the other two brokers.
 */
function outlastsOutage(partitions: number): Script {
  return async testbed => {
    const sim = testbed({ brokers: 3, partitions })
    sim.stream(4000 / partitions)
    await sim.start({ eachMessage: ({ partition }) => partition === 0 && sim.now < 18_000 && fail('no database') })
    await sleep(35_000)
    sim.check('hasRecovered', sim.committed[0]! > 0, true)
    sim.expect({ crashes: 0 })
  }
}

/** Builds a test in which every handler fails for `ms`. Records arrive at `busyBrokers` of three brokers. */
function databaseIsAway(ms: number, busyBrokers: number): Script {
  return async testbed => {
    const sim = testbed({ brokers: 3, partitions: 6 })
    for (const each of sim.cluster.partitions) sim.cluster.moveLeader(each, (each.id % 3) + 1)
    await sleep(500)
    let backAt = 0
    await sim.start({ eachMessage: () => sleep(2).then(() => sim.now < backAt && fail('no database')) })
    const traffic = setInterval(() => range(busyBrokers).map(id => sim.send(id)), 50)
    await sleep(10_000)
    backAt = sim.now + ms
    await sleep(2 * ms + 10_000)
    clearInterval(traffic)
    await sleep(6000)
    // A back-off doubles, so the attempt that succeeds can come twice as late as the end of the outage.
    sim.check('waitMs', sim.longestWait(), below(2.2 * ms + 500))
    sim.expect({ crashes: 0, unhandled: 0 })
  }
}

/** Builds a test of how long the default retries last while every handler fails. */
function keepsRetrying(brokers: number, partitions: number, options?: ServiceOptions): Script {
  return async testbed => {
    const sim = testbed({ brokers, partitions })
    const calledAt: number[] = []
    await sim.start({ eachMessage: () => calledAt.push(sim.now) && fail('no database') }, options)
    // Stock kafkajs lasts longest if the first error comes just after the long polls of the other brokers have begun.
    await sleep(100)
    sim.fill(1)
    await sim.until(() => sim.crashes > 0)
    sim.check('lastAttemptMs', calledAt.at(-1)! - calledAt[0]!, atLeast(0.99))
  }
}

/** Builds a test of a handler that calls `count` for each of 2000 records. That must take few turns of the event loop. */
function sharesTurns(run: (count: () => void) => RunOptions): Script {
  return async testbed => {
    const sim = testbed({ records: 2000 })
    let turns = 0
    let isNewTurn = true
    const count = () => {
      if (!isNewTurn) return
      turns++
      isNewTurn = false
      setImmediate(() => (isNewTurn = true))
    }
    await sim.start(run(count))
    await sleep(1000)
    sim.check('turns', turns, below(10))
    sim.expect({ committed: [2000] })
  }
}

/**
 * Each batch has one record, and the handler resolves it before its transaction. The fault ends `spared` calls before the
 * second crash. The records that have failed since the last restart are lost then, also with stock kafkajs: at worst one
 * for each retry, of which the package's loop makes twice as many.
 */
const resolvesAndFails =
  (spared: 0 | 1): Script =>
  async testbed => {
    const sim = testbed()
    sim.fill(1, { batches: 50, size: 900 })
    const written = new Set()
    const failures = { beforeCrash: 0, afterCrash: 0 }
    const eachBatch: EachBatch = async ({ batch, resolveOffset, uncommittedOffsets }) => {
      resolveOffset(batch.lastOffset())
      if (sim.crashes === 0 || failures.afterCrash < failures.beforeCrash - spared) {
        failures[sim.crashes === 0 ? 'beforeCrash' : 'afterCrash']++
        throw new Error('the transaction was aborted')
      }
      await service.transact(uncommittedOffsets())
      for (const { offset } of batch.messages) written.add(offset)
    }
    const options = { ...quick, maxBytesPerPartition: 1000, retry: { retries: 5 } }
    const service = await sim.start({ eachBatch, autoCommit: false }, options)
    await sleep(80_000)
    sim.check('lost', 50 - written.size, spared ? (ours, stock) => stock === 5 && ours <= 10 : 0)
    sim.expect({ committed: [50], crashes: 2 - spared })
  }

export default {
  'a nightly job reads one record to the end': readsToEnd(1, sim => sim.send()),
  'a nightly job reads a backlog to the end': readsToEnd(100, sim => sim.fill(10, { batches: 5 })),
  'a nightly job reads to the end when another partition has nothing left to read': readsToEnd(1, sim => {
    sim.fill(1)
    sim.commit(0, 1)
  }),

  'a record that keeps failing crashes and restarts the consumer': crashes(new Error('bad record'), 7),
  'restartOnFailure can end the consumer': crashes(new Error('bad record'), 7, { restartOnFailure: async () => false }),
  'without retries, the first error crashes the consumer': crashes(new Error('bad record'), 1, { retries: 0 }),
  'a TypeError in a handler ends the consumer': crashes(new TypeError('a bug'), 1),
  'an error that is not retriable ends the consumer': crashes(Object.assign(new Error('no'), { retriable: false }), 1),

  'beside idle brokers, the default retries outlast a database outage of 18 s': outlastsOutage(1),
  'beside light traffic, the default retries outlast a database outage of 18 s': outlastsOutage(3),

  'a database outage of 1 s holds records up for no more than the back-offs': databaseIsAway(1000, 3),
  'a database outage of 3 s holds records up for no more than the back-offs': databaseIsAway(3000, 3),
  'beside two idle brokers, a database outage of 25 s causes no CRASH': databaseIsAway(25_000, 1),

  'retries last as long as in stock beside idle brokers': keepsRetrying(3, 1, { retry: { factor: 0 } }),
  'retries last as long as in stock if many partitions fail': keepsRetrying(1, 50, {
    maxWaitTimeInMs: 100,
    retry: { factor: 0 },
  }),

  'a handler that rejects with undefined loses no record': async testbed => {
    const sim = testbed({ records: 3, stockFails: true })
    await sim.start({ eachMessage: ({ message }) => message.offset === '1' && Promise.reject() })
    await sleep(30_000)
    sim.expect({ offsets: [0], committed: [1], crashes: count => count > 0 })
  },

  'occasional errors back off their own partition and never add up to a crash': async testbed => {
    const sim = testbed({ partitions: 2, difference: 'handler errors' })
    let calls = 0
    await sim.start({ eachMessage: ({ partition }) => partition === 0 && calls++ % 3 < 2 && fail('busy') })
    await sleep(1000)
    sim.stream(700)
    await sleep(60_000)
    const waitMs = sim.longestWait(({ partition }) => partition === 1)
    sim.check('waitMs', waitMs, below(50))
    sim.expect({ crashes: 0 })
  },

  'a batch that resolves and then fails counts as an error, so a crash brings it back': resolvesAndFails(0),
  'a batch that resolves and then fails is lost if the fault ends before the next crash': resolvesAndFails(1),

  'a batch that is left unresolved is delivered again with newer records': async testbed => {
    const sim = testbed({ latency: 5 })
    const eachBatch: EachBatch = ({ batch, resolveOffset }) =>
      batch.messages.length >= 10 && resolveOffset(batch.lastOffset())
    await sim.start({ eachBatch, eachBatchAutoResolve: false })
    sim.stream(50)
    sim.check('ms', await sim.timeUntil(() => sim.committed[0]! >= 20, 3000), below(1500))
  },

  'resolveOffset() takes effect after the handler has returned': async testbed => {
    const isLate = 'the checker is told only of offsets that are resolved during the call'
    const sim = testbed({ breaks: { lost: isLate, skipped: isLate, foreignCommit: isLate } })
    sim.fill(2, { batches: 3 })
    const firsts: unknown[] = []
    const eachBatch: EachBatch = async ({ batch, pause, resolveOffset }) => {
      firsts.push(batch.firstOffset())
      sleep(200)
        .then(() => resolveOffset(batch.lastOffset()))
        .then(pause())
    }
    await sim.start({ eachBatch, eachBatchAutoResolve: false }, { ...quick, maxBytesPerPartition: 100 })
    await sleep(5000)
    sim.check('firsts', firsts, ['0', '2', '4'])
  },

  'run() without a handler commits nothing': async testbed => {
    const sim = testbed({ records: 5 })
    const service = sim.service()
    await service.subscribe()
    await service.consumer.run()
    await sleep(200)
    await service.consumer.disconnect()
    sim.expect({ committed: [-1] })
  },

  'handlers keep the async context of run(), whoever calls resume(), seek() or commitOffsets()': async testbed => {
    const sim = testbed({ breaks: { commitWentBack: 'the service commits an old offset' } })
    const storage = new AsyncLocalStorage()
    const seen = new Set()
    const note = () => seen.add(storage.getStore())
    const service = sim.service(quick).on('START_BATCH_PROCESS', note).on('FETCH_START', note).on('HEARTBEAT', note)
    const { consumer } = await storage.run('run', () => service.start({ eachMessage: note }))
    for (const call of [
      () => consumer.pause([{ topic }]),
      () => consumer.resume([{ topic }]),
      () => consumer.seek(at(0)),
      () => consumer.commitOffsets([at(1)]),
    ]) {
      await sleep(1000)
      storage.run<unknown>('caller', call)
      sim.send()
    }
    await sleep(1000)
    // An enabled storage would slow down the promises of all later runs in this process.
    storage.disable()
    sim.check('contexts', [...seen], ['run'])
    sim.expect({ offsets: asStock })
  },

  'a handler that rejects without a reason crashes the consumer with a TypeError': async testbed => {
    const sim = testbed({ records: 1 })
    await sim.start(
      { eachMessage: () => Promise.reject() },
      { retry: { retries: 0, restartOnFailure: async () => false } },
    )
    await sleep(10_000)
    const [crash] = sim.emitted('CRASH')
    sim.check('namesTheValue', /undefined/.test(String(crash?.error.message)), true)
  },

  'the error of a handler whose partition was lost is not logged as its failure': async testbed => {
    const sim = testbed({ records: 1 })
    const eachMessage = () => sim.now < 1000 && sleep(20_000).then(() => fail('the connection was closed'))
    const service = await sim.start({ eachMessage }, quick)
    await sleep(500)
    sim.network.cuts.set(service.name, 10_000)
    await sleep(30_000)
    sim.check('errors', Number(service.hasLogged(/Error when calling/)), below(1))
    sim.expect({ committed: [1] })
  },

  'quick calls of eachMessage do not each wait for a turn of the event loop': sharesTurns(eachMessage => ({
    eachMessage,
  })),
  'quick calls of heartbeat() do not each wait for a turn of the event loop': sharesTurns(count => ({
    eachBatch: async ({ batch, heartbeat }) => {
      for (const _ of batch.messages) await heartbeat().then(count)
    },
  })),

  'status() names the error of a handler that keeps failing': withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const service = await sim.start({ eachMessage: () => fail('a poison record') }, { retry: { retries: 100 } })
    const isNamed = () => /its handler fails: .*a poison record/.test(service.status?.reason ?? '')
    sim.check('ms', await sim.timeUntil(isNamed, 400_000), below(400_000))
  }),
} satisfies Scripts
