import type * as kafkajs from 'kafkajs'
import type * as plugin from '../../../src'
import { Cluster } from '../kafka/cluster'
import { connect } from '../kafka/connection'
import { Coordinator } from '../kafka/coordinator'
import { Clock } from '../runtime/clock'
import { Network } from '../runtime/network'
import { createRandom, mix } from '../runtime/random'
import { Recorder } from './recorder'

/** kafkajs, and the build of the package that is under test. */
export type Modules = { kafkajs: typeof kafkajs; plugin: typeof plugin }
export type Trace = (line: string) => void

export interface SimulationOptions {
  seed: number
  modules: Modules
  /** Is called with each line of the simulation's log. */
  trace?: Trace | undefined
  /** The one-way network latency in ms. */
  latency: readonly [min: number, max: number]
  brokers: number
  racks?: number | undefined
  /** The broker setting group.initial.rebalance.delay.ms. */
  initialDelay?: number | undefined
}

interface Handled {
  partition: number
  offset: number
  /** The time from producing the record to the start of its handler. */
  waitMs?: number
}

/** A virtual clock, a network and a Kafka cluster with one group. Scenarios and differential tests extend it. */
export class Simulation {
  readonly seed: number
  readonly modules: Modules
  readonly trace: Trace | undefined
  readonly clock: Clock
  readonly network: Network
  readonly group: Coordinator
  readonly cluster: Cluster
  readonly recorder: Recorder
  /** One entry for each eachMessage of `Service.run()` that has completed. */
  readonly handled: Handled[] = []

  constructor({ seed, modules, trace, latency, initialDelay = 0, ...size }: SimulationOptions) {
    const clock = new Clock(seed)
    const log = (text: string) => this.log(text)
    this.seed = seed
    this.modules = modules
    this.trace = trace
    this.clock = clock
    this.network = new Network(clock, createRandom(mix(seed, 4)), latency)
    this.group = new Coordinator({ clock, random: createRandom(mix(seed, 5)), log, initialDelay })
    this.cluster = new Cluster(clock, createRandom(mix(seed, 6)), this.network, this.group, log, size)
    for (const broker of this.cluster.brokers) broker.accept = link => connect(this.cluster, broker, link)
    this.recorder = new Recorder(this.cluster)
  }

  log(text: string) {
    const { clock } = this
    // Mix the line into a hash of the whole run; every seventh character is enough, and is faster. runner/worker.ts
    // runs some seeds twice and compares the two hashes, to check that the simulation is deterministic.
    for (let i = 0; i < text.length; i += 7) clock.hash = mix(clock.hash, text.charCodeAt(i))
    this.trace?.(`${(clock.now / 1000).toFixed(4).padStart(9)} ${text}`)
  }
}
