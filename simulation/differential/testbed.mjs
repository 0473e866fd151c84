// One side of a differential test: a cluster, and services that use either stock kafkajs or the package.
import { Simulation } from '../kafka/simulation.mjs'
import { sleep } from '../runtime/clock.mjs'
import { range, sum, topic } from './helpers.mjs'
import { Service } from './service.mjs'

export class Testbed extends Simulation {
  services = []
  /** The records whose eachMessage has returned, of all services: `{ partition, offset, waitMs }`. */
  handled = []

  /** `assigner`: `stock`, or the name of a factory of the package. `latency` is one-way, in ms. */
  constructor({ assigner, brokers = 1, partitions = 1, latency = 1, ...options }) {
    super({ ...options, brokers, latency: [latency * 0.9, latency * 1.1] })
    this.assigner = assigner
    // Durations are compared, so random latency spikes must not delay one side.
    this.network.spikeProbability = 0
    if (this.trace) this.cluster.onFetch = fetch => fetch.log(fetch.describe())
    this.createTopic(topic, partitions)
  }

  get now() {
    return this.clock.now
  }
  /** The offsets of all partitions at the coordinator; -1 for none. */
  get committed() {
    return this.cluster.partitions.map(({ key }) => this.group.offsets.get(key))
  }
  get offsets() {
    return this.handled.map(({ offset }) => offset)
  }
  get duplicates() {
    return this.handled.length - new Set(this.handled.map(r => `${r.partition}@${r.offset}`)).size
  }
  /** The payloads of one event, of all services. */
  emitted(type) {
    return this.services.flatMap(service => service.emitted(type))
  }

  createTopic(name, partitions) {
    this.cluster.grow(name, partitions)
    this.cluster.publish(0)
  }
  /** Sets a committed offset, as if the group had run before. */
  commit(partition, offset, name = topic) {
    this.group.offsets.commit('', [{ topic: name, partitions: [{ partition, offset }] }])
  }
  send(partition = 0, count = 1, batch = {}) {
    this.cluster.produce(topic, partition, count, batch)
  }
  /** Sends `batches` of `count` records to every partition. */
  fill(count, { batches = 1, size } = {}) {
    for (const { id } of this.cluster.partitions) for (const _ of range(batches)) this.send(id, count, { size })
  }
  /** Sends a batch every `ms`, to the partitions in turn. Returns a function that stops the sending. */
  stream(ms, count = 1, size = 1) {
    let [turn, timer] = [0, null]
    const next = () => {
      this.send(turn++ % this.cluster.partitions.length, count, { size })
      timer = setTimeout(next, ms)
    }
    next()
    return () => clearTimeout(timer)
  }
  get sent() {
    return sum(this.cluster.partitions.map(({ end }) => end))
  }

  service(options) {
    this.services.push(new Service(this, options))
    return this.services.at(-1)
  }
  /** Creates a service with consumer `options`, and starts it with the options `run` of `consumer.run()`. */
  start(run, options) {
    return this.service(options).start(run)
  }

  /** The ms until a condition holds; Infinity if it does not within `limitMs`. */
  until(holds, limitMs = 60_000) {
    const since = this.now
    return new Promise(resolve => {
      const check = () => {
        const ms = this.now - since
        if (holds()) resolve(Math.round(ms))
        else if (ms > limitMs) resolve(Number.POSITIVE_INFINITY)
        else setTimeout(check, 5 + ms / 100)
      }
      check()
    })
  }
  /** The ms until a promise is fulfilled; Infinity if it is not within `limitMs`. */
  time(promise, limitMs = 60_000) {
    const since = this.now
    const never = sleep(limitMs).then(() => Number.POSITIVE_INFINITY)
    return Promise.race([promise.then(() => Math.round(this.now - since)), never])
  }

  /** Runs `script(this)` in virtual time and returns its result. Rejects on any unhandled rejection. */
  async run(script) {
    let [result, failure] = []
    const fail = error => (failure ??= error ?? new Error('a rejection without a reason'))
    process.on('unhandledRejection', fail)
    this.clock.at(0, null, 3, () => script(this).then(value => (result = value), fail))
    await this.clock.runUntil(2 * 3_600_000, () => result || failure).catch(fail)
    process.off('unhandledRejection', fail)
    if (failure || !result) throw failure ?? new Error('the script has not finished after two virtual hours')
    return result
  }
}
