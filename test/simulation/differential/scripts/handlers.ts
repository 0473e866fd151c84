// Tests of what handlers and listeners rely on: retries, crashes, long jobs, the async context, and events for liveness probes.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { RetryOptions } from 'kafkajs'
import type { EachBatch, EachMessage, Service } from '../../driver/service'
import { at, below, forever, longestWait, quick, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/**
 * Builds a test of a common way to read a topic to its end: the service disconnects after two FETCH_START events without a batch
 * between them. `prepare(sim)` produces the records, and `handled` is how many the service must have handled by then.
 */
const readsToEnd = (handled: number, prepare: (sim: Testbed) => void): Script => ({
  cluster: { partitions: 2 },
  async run(sim) {
    prepare(sim)
    let fetches = 0
    const service = sim.service({ maxBytesPerPartition: 200 }).on('END_BATCH_PROCESS', () => (fetches = 0))
    const end = new Promise<void>(resolve => service.on('FETCH_START', () => ++fetches === 2 && resolve()))
    await service.start({ eachMessage: () => sleep(40) })
    await end
    await service.consumer.disconnect()
    return { handled: sim.handled.length }
  },
  expect: { handled },
})

/**
 * Builds a test in which the handler rejects with `error()` the first `times` times that it gets the second of three records.
 * `retry` adds to the consumer's retry options. Retries, CRASH events and error logs must be the same as with stock kafkajs.
 */
const crashes = (error: () => Error, times: number, retry?: RetryOptions): Script => ({
  async run(sim) {
    sim.fill(3)
    let calls = 0
    const eachMessage: EachMessage = ({ message }) =>
      message.offset === '1' && calls++ < times && Promise.reject(error())
    const service = await sim.start({ eachMessage }, { retry: { retries: 3, ...retry } })
    await sleep(40_000)
    return {
      calls,
      offsets: sim.offsets,
      committed: sim.committed,
      crashes: sim
        .emitted('CRASH')
        .map(({ error: e, restart }) => [e.name, e.message, Object(e.cause).name, Object(e).retryCount, restart]),
      events: service.events.map(({ type }) => type).filter(type => /CONNECT|JOIN|CRASH|STOP/.test(type)),
      errors: service.lines.filter(({ label }) => label === 'ERROR').map(({ message }) => message.replace(/\d+/, '')),
    }
  },
})

/**
 * Builds a test in which the handler of partition 0 fails for 18 s. The default retries must not run out (CRASH) in that time.
 * With stock kafkajs they last that long, because each retry also waits for the long polls of the other two brokers.
 */
const outlastsOutage = (partitions: number): Script => ({
  cluster: { brokers: 3, partitions },
  async run(sim) {
    sim.stream(4000 / partitions)
    const eachMessage: EachMessage = ({ partition }) =>
      partition === 0 && sim.now < 18_000 && Promise.reject(new Error('the database is down'))
    await sim.start({ eachMessage })
    await sleep(35_000)
    return { hasRecovered: sim.committed[0]! > 0, crashes: sim.crashes }
  },
  expect: { hasRecovered: true, crashes: 0 },
})

export default {
  'a nightly job reads one record to the end': readsToEnd(1, sim => sim.send()),
  'a nightly job reads a backlog to the end': readsToEnd(100, sim => sim.fill(10, { batches: 5 })),
  'a nightly job reads to the end when another partition has nothing left to read': readsToEnd(1, sim => {
    sim.fill(1)
    sim.commit(0, 1)
  }),

  'run() without a handler commits nothing': {
    async run(sim) {
      sim.fill(5)
      const service = sim.service()
      await service.subscribe()
      await service.consumer.run()
      await sleep(1000)
      await service.consumer.disconnect()
      return { committed: sim.committed }
    },
    expect: { committed: [-1] },
  },

  'a job of an hour that calls heartbeat() is handled once': {
    async run(sim) {
      sim.send()
      let begun = 0
      const eachMessage: EachMessage = async ({ heartbeat }) => {
        begun++
        for (const _ of range(360)) await sleep(10_000).then(heartbeat)
      }
      await sim.start({ eachMessage })
      await sleep(3_620_000)
      return { begun, committed: sim.committed }
    },
    expect: { begun: 1, committed: [1] },
  },

  'a batch that outlasts maxPollIntervalMs is not stuck while it resolves and commits offsets': {
    async run(sim) {
      sim.fill(20)
      const eachBatch: EachBatch = async ({ batch, resolveOffset, commitOffsetsIfNecessary }) => {
        for (const { offset } of batch.messages) {
          await sleep(300)
          resolveOffset(offset)
          await commitOffsetsIfNecessary()
        }
      }
      await sim.start({ eachBatch, autoCommitThreshold: 1 }, { assignor: { maxPollIntervalMs: 1000 } })
      await sleep(10_000)
      return { joins: sim.emitted('GROUP_JOIN').length, committed: sim.committed }
    },
    expect: { joins: 1, committed: [20] },
  },

  'a batch that is left unresolved is delivered again with newer records': {
    async run(sim) {
      const eachBatch: EachBatch = ({ batch, resolveOffset }) =>
        batch.messages.length >= 10 && resolveOffset(batch.lastOffset())
      await sim.start({ eachBatch, eachBatchAutoResolve: false })
      sim.stream(50)
      return { ms: await sim.until(() => sim.committed[0]! >= 20, 3000) }
    },
    expect: { ms: below(1500) },
  },

  'a record that keeps failing crashes and restarts the consumer': crashes(() => new Error('bad record'), 6),
  'restartOnFailure can end the consumer': crashes(() => new Error('bad record'), 6, {
    restartOnFailure: async () => false,
  }),
  'a TypeError in a handler ends the consumer': crashes(() => new TypeError('a bug'), 1),
  'an error that is not retriable ends the consumer': crashes(
    () => Object.assign(new Error('no'), { retriable: false }),
    1,
  ),

  'a handler that rejects with undefined loses no record': {
    stockFails: true,
    async run(sim) {
      sim.fill(3)
      await sim.start({ eachMessage: ({ message }) => message.offset === '1' && Promise.reject() })
      await sleep(30_000)
      return { offsets: sim.offsets, committed: sim.committed, hasCrashed: sim.crashes > 0 }
    },
    expect: { offsets: [0], committed: [1], hasCrashed: true },
  },

  'occasional errors back off their own partition and never add up to a crash': {
    difference: 'handler errors',
    cluster: { partitions: 2 },
    async run(sim) {
      let calls = 0
      await sim.start({
        eachMessage: ({ partition }) => partition === 0 && calls++ % 3 < 2 && Promise.reject(new Error('busy')),
      })
      await sleep(1000)
      sim.stream(700)
      await sleep(60_000)
      return { crashes: sim.crashes, waitMs: longestWait(sim.handled.filter(r => r.partition === 1)) }
    },
    expect: { crashes: 0, waitMs: below(50) },
  },

  'handlers keep the async context of run(), whoever calls resume(), seek() or commitOffsets()': {
    breaks: { commitWentBack: 'the service commits an old offset' },
    async run(sim) {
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
      return { contexts: [...seen], offsets: sim.offsets }
    },
    expect: { contexts: ['run'] },
  },

  'a liveness probe sees fetch and heartbeat events from members that have no partition or only paused ones': {
    async run(sim) {
      for (const _ of range(2)) (await sim.start({}, quick)).consumer.pause([{ topic }])
      await sleep(10_000)
      const recent = (service: Service) =>
        (['FETCH_START', 'FETCH', 'HEARTBEAT'] as const).filter(
          type => service.emitted(type, sim.now - 2000).length > 0,
        )
      return { kinds: sim.services.flatMap(recent).length }
    },
    expect: { kinds: 6 },
  },

  'a liveness probe sees no heartbeats while a handler hangs': {
    async run(sim) {
      sim.send()
      const service = await sim.start({ eachMessage: forever }, quick)
      await sleep(30_000)
      return { heartbeats: service.emitted('HEARTBEAT', 10_000).length }
    },
    expect: { heartbeats: 0 },
  },

  'the options of a service are not mutated': {
    async run(sim) {
      const written = new Set()
      // Record each write to an options object. Ignore `authenticationProvider`: kafkajs itself writes that to `sasl`.
      const defineProperty = (target: object, key: string | symbol, value: PropertyDescriptor) => {
        if (key !== 'authenticationProvider') written.add(key)
        return Reflect.defineProperty(target, key, value)
      }
      const watched = <T extends object>(object: T) => new Proxy<T>(object, { defineProperty })
      const sasl = watched({ mechanism: 'oauthbearer' as const, oauthBearerProvider: async () => ({ value: 'token' }) })
      sim.send()
      const options = { client: { sasl, retry: watched({}) }, retry: watched({}), assignor: watched({}) }
      const { consumer } = await sim.start({}, options)
      await sleep(1000)
      await consumer.disconnect()
      return { written: [...written], offsets: sim.offsets }
    },
    expect: { written: [], offsets: [0] },
  },

  'beside idle brokers, the default retries outlast a database outage of 18 s': outlastsOutage(1),
  'beside light traffic, the default retries outlast a database outage of 18 s': outlastsOutage(3),
} satisfies Scripts
