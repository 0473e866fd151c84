// @ts-nocheck
import { Clock } from '../runtime/clock'
import { Network } from '../runtime/network'
import { createRandom, mix } from '../runtime/random'
import { Cluster } from './cluster'
import { Coordinator } from './coordinator'

/** A virtual clock, a network and a Kafka cluster with one consumer group. The base class of scenarios and differential tests. */
export class Simulation {
  /**
   * `modules` is `{ kafkajs, plugin }`, where `plugin` is the package under test. The optional function `trace` is called with
   * each line of the simulation's log. `latency` is the one-way network latency as `[min, max]` in ms.
   */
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
    // Mix the line into a hash of the whole run; every seventh character is enough, and is faster. runner/worker.ts runs some
    // seeds twice and compares the two hashes, to check that the simulation is deterministic.
    for (let i = 0; i < text.length; i += 7) clock.hash = mix(clock.hash, text.charCodeAt(i))
    this.trace?.(`${(clock.now / 1000).toFixed(4).padStart(9)} ${text}`)
  }

  /** Creates a kafkajs client for the simulated `process`, on the simulated network. `options` go to `new Kafka()`. */
  createClient(process, options) {
    return new this.modules.kafkajs.Kafka({
      clientId: process.name,
      brokers: this.cluster.brokers.map(({ host, port }) => `${host}:${port}`),
      socketFactory: this.network.factory(process),
      ...options,
    })
  }
}
