import type * as kafkajs from 'kafkajs'
import type * as plugin from '../../../src'
import { Cluster } from '../kafka/cluster'
import { connect } from '../kafka/connection'
import { Coordinator } from '../kafka/coordinator'
import { errors } from '../kafka/protocol'
import { Clock } from '../runtime/clock'
import { Network } from '../runtime/network'
import { createRandom, mix } from '../runtime/random'
import { type Entry, Transcript } from '../runtime/transcript'
import { Recorder } from './recorder'

/** kafkajs, and the build of the package that is under test. */
export type Modules = { kafkajs: typeof kafkajs; plugin: typeof plugin }
type Trace = (line: string) => void

/** Where a run tells what happens in it. */
export interface Outputs {
  /** Is called with each line of the simulation's log. */
  trace?: Trace | undefined
  /** Is filled with the run's transcript. Without it, none is made. */
  entries?: Entry[] | undefined
}

export interface SimulationOptions extends Outputs {
  seed: number
  modules: Modules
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
  readonly transcript: Transcript | undefined
  readonly clock: Clock
  readonly network: Network
  readonly group: Coordinator
  readonly cluster: Cluster
  readonly recorder: Recorder
  /** One entry for each eachMessage of `Service.run()` that has completed. */
  readonly handled: Handled[] = []

  constructor({ seed, modules, trace, entries, latency, initialDelay = 0, ...size }: SimulationOptions) {
    const clock = new Clock(seed)
    const log = (text: string) => this.log(text)
    this.seed = seed
    this.modules = modules
    this.trace = trace
    this.transcript = entries && new Transcript(clock, entries)
    this.clock = clock
    this.network = new Network(clock, createRandom(mix(seed, 4)), latency, this.transcript)
    this.group = new Coordinator({ clock, random: createRandom(mix(seed, 5)), log, initialDelay })
    // Kafka's releases differ in this error, so half of the seeds get each.
    if (seed % 2 === 0) this.group.syncErrorWhileLoading = errors.loadInProgress
    // Kafka answers EndTxn before it writes the markers. They take one trip to the group's coordinator, and two more to
    // be replicated. That can be longer than a consumer needs for an OffsetFetch, but no partition moves so soon.
    this.group.offsets.markerMs = 3 * latency[0]
    this.cluster = new Cluster(clock, createRandom(mix(seed, 6)), this.network, this.group, log, size)
    for (const broker of this.cluster.brokers) broker.accept = link => connect(this.cluster, broker, link)
    this.recorder = new Recorder(this.cluster)
  }

  log(text: string) {
    this.trace?.(`${(this.clock.now / 1000).toFixed(4).padStart(9)} ${text}`)
  }
}
