// @ts-nocheck
// The environment for one of the two runs of a differential test: a simulated cluster with the topic `orders`, and consumer
// services that use stock kafkajs in one run and the package in the other. Scripts receive it as `sim`.
import { Simulation } from '../kafka/simulation'
import { sleep } from '../runtime/clock'
import { range, sum, topic } from './helpers'
import { Service } from './service'

export class Testbed extends Simulation {
  services = []
  /** One `{ partition, offset, waitMs }` per completed eachMessage. `waitMs` runs from producing to the handler's start. */
  handled = []

  /** `assigner` is 'stock' or the name of one of the package's factories, such as 'stickyAssignor'. `latency` is one-way, in ms. */
  constructor({ assigner, brokers = 1, partitions = 1, latency = 1, ...options }) {
    super({ ...options, brokers, latency: [latency * 0.9, latency * 1.1] })
    this.assigner = assigner
    // Turn off the network's random latency spikes. They would hit only one of the two runs whose durations the test compares.
    this.network.spikeProbability = 0
    if (this.trace) this.cluster.onFetch = fetch => fetch.log(fetch.describe())
    this.createTopic(topic, partitions)
  }

  get now() {
    return this.clock.now
  }
  /** The group's committed offset for each partition, in the order of the partitions. -1 means that nothing is committed. */
  get committed() {
    return this.cluster.partitions.map(({ key }) => this.group.offsets.get(key))
  }
  get offsets() {
    return this.handled.map(({ offset }) => offset)
  }
  get duplicates() {
    return this.handled.length - new Set(this.handled.map(r => `${r.partition}@${r.offset}`)).size
  }
  emitted(type) {
    return this.services.flatMap(service => service.emitted(type))
  }

  createTopic(name, partitions) {
    this.cluster.grow(name, partitions)
    this.cluster.publish(0)
  }
  /** Stores a committed offset directly at the coordinator, as if an earlier consumer of the group had committed it. */
  commit(partition, offset, name = topic) {
    this.group.offsets.commit('', [{ topic: name, partitions: [{ partition, offset }] }])
  }
  send(partition = 0, count = 1, batch = {}) {
    this.cluster.produce(topic, partition, count, batch)
  }
  /** Produces `batches` batches of `count` records each to every partition. `size` is the size of a record's value in bytes. */
  fill(count, { batches = 1, size } = {}) {
    for (const { id } of this.cluster.partitions) for (const _ of range(batches)) this.send(id, count, { size })
  }
  /** Every `ms`, produces a batch of `count` records to the next partition in turn. Returns a function that stops the producing. */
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
  /** Creates and starts a consumer service. `run` is passed to `consumer.run()`, and `options` to `new Service()`. */
  start(run, options) {
    return this.service(options).start(run)
  }

  /** Waits until `holds()` returns true. Resolves to the virtual ms that this took, or to Infinity after `limitMs`. */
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
  /** Waits for `promise`. Resolves to the virtual ms that this took, or to Infinity after `limitMs`. */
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
