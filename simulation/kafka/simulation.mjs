import { Clock } from '../runtime/clock.mjs'
import { Network } from '../runtime/network.mjs'
import { createRandom, mix } from '../runtime/random.mjs'
import { Cluster } from './cluster.mjs'
import { Coordinator } from './coordinator.mjs'

/** A clock, a network and a cluster with one consumer group: what scenarios and differential tests have in common. */
export class Simulation {
  /** `modules`: `{ kafkajs, plugin }`. `trace` gets each log line. `latency`: `[min, max]` in ms, one way. */
  constructor({ seed, modules, trace, latency, brokers, racks, initialDelay = 0 }) {
    const clock = new Clock(seed)
    const log = text => this.log(text)
    const onCommit = commit => this.onCommit?.(commit)
    const network = new Network(clock, createRandom(mix(seed, 4)), latency)
    const group = new Coordinator({ clock, random: createRandom(mix(seed, 5)), log, initialDelay, onCommit })
    const cluster = new Cluster({ clock, random: createRandom(mix(seed, 6)), network, log, group, brokers, racks })
    Object.assign(this, { seed, modules, trace, clock, network, group, cluster })
  }

  log(text) {
    const { clock } = this
    // Every seventh character goes into the run's hash. runner/worker.mjs compares two runs' hashes to detect nondeterminism.
    for (let i = 0; i < text.length; i += 7) clock.hash = mix(clock.hash, text.charCodeAt(i))
    this.trace?.(`${(clock.now / 1000).toFixed(4).padStart(9)} ${text}`)
  }

  /** A kafkajs client for a simulated process, with further `options` of `new Kafka()`. */
  createClient(process, options) {
    return new this.modules.kafkajs.Kafka({
      clientId: process.name,
      brokers: this.cluster.brokers.map(({ host, port }) => `${host}:${port}`),
      socketFactory: this.network.factory(process),
      ...options,
    })
  }
}
