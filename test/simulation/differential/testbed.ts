// The environment for one of the two runs of a differential test: a simulated cluster with the topic `orders`, and
// consumer services that use stock kafkajs in one run and the package in the other. Scripts receive it as `sim`.

import type { Violation } from '../../support/checker'
import type { ConsumerEvent, Payloads } from '../driver/events'
import { type Assigner, joinInFetchLine, type RunOptions, Service, type ServiceOptions } from '../driver/service'
import { Simulation, type SimulationOptions } from '../driver/simulation'
import type { Partition } from '../kafka/cluster'
import type { BatchOptions } from '../kafka/log'
import { errors } from '../kafka/protocol'
import { Process, sleep } from '../runtime/clock'
import { Host, place } from '../runtime/host'
import type { Link } from '../runtime/network'
import type { Deliberate } from './allowed'
import { type Expected, range, sum, topic } from './helpers'

export interface Setup {
  brokers?: number
  racks?: number
  /** The number of partitions of the topic `orders`. */
  partitions?: number
  /** How many records each partition has at the start. */
  records?: number
  /** The one-way latency of the network, in ms. */
  latency?: number
  /** The broker setting group.initial.rebalance.delay.ms. The default is 0, where Kafka's is 3000. */
  initialDelay?: number
  /** The package's factory to use. The default is 'cooperative'. */
  assigner?: Assigner
  /** The deliberate difference that the script shows. Stock kafkajs must then miss an expectation. */
  difference?: Deliberate
  /** Marks a bug of kafkajs. Stock kafkajs must then miss an expectation. */
  stockFails?: true
  /** The checker judges the package's run. These are the rules that the service itself breaks, each with the reason. */
  breaks?: { [Rule in Violation['rule']]?: string }
}
type Options = Pick<SimulationOptions, 'seed' | 'modules' | 'trace' | 'entries'> & { assigner: Assigner }

/** What `expect()` takes: testbed properties that are numbers or lists of numbers, and the length of `handled`. */
export type Expectations = {
  [Name in keyof Testbed as Testbed[Name] extends number | number[] ? Name : never]?: Expected
} & { handled?: Expected }

export class Testbed extends Simulation {
  /** What the services that are created from now on use: stock kafkajs, or one of the package's factories. */
  assigner: Assigner
  readonly services: Service[] = []
  /** What the test has measured, and what it expects of that. */
  readonly figures: Record<string, unknown> = {}
  readonly expected = new Map<string, Expected>()
  private readonly hosts = new Map<string, Host>()
  private processes = 0

  constructor(
    readonly setup: Setup,
    { assigner, ...options }: Options,
  ) {
    const { brokers = 1, racks, partitions = 1, records, latency = 1, initialDelay } = setup
    super({ ...options, brokers, racks, initialDelay, latency: [latency * 0.9, latency * 1.1] })
    this.assigner = assigner
    // Turn off the network's random latency spikes. They would hit only one of two runs whose durations are compared.
    this.network.spikeProbability = 0
    this.cluster.logsFetches = Boolean(this.trace)
    this.createTopic(topic, partitions)
    if (records) this.fill(records)
  }

  /** Notes a measurement for `judge()`. If `expected` is a value, stock kafkajs must normally measure that too. */
  check(figure: string, value: unknown, expected: Expected) {
    this.transcript?.note(`the script measures ${figure}:`, value)
    this.checkInternal(figure, value, expected)
  }
  /** Like `check()`, for a figure that no service can see. A refactoring may change it, so `--compare` ignores it. */
  checkInternal(figure: string, value: unknown, expected: Expected) {
    this.figures[figure] = value
    this.expected.set(figure, expected)
  }
  /** Like `check()`, for the present values of the testbed's own figures. */
  expect(expectations: Expectations) {
    for (const [figure, expected] of Object.entries(expectations))
      this.check(figure, figure === 'handled' ? this.handled.length : Reflect.get(this, figure), expected)
  }

  get now() {
    return this.clock.now
  }
  /** The group's committed offset for each partition, in partition order. -1 means that nothing is committed. */
  get committed() {
    return this.cluster.partitions.map(({ key }) => this.group.offsets.get(key))
  }
  get offsets() {
    return this.handled.map(({ offset }) => offset)
  }
  get duplicates() {
    return this.handled.length - new Set(this.handled.map(r => `${r.partition}@${r.offset}`)).size
  }
  get unhandled() {
    return this.sent - this.handled.length + this.duplicates
  }
  get crashes() {
    return this.emitted('CRASH').length
  }
  get joins() {
    return this.emitted('GROUP_JOIN').length
  }
  /** How often kafkajs has joined from within a fetch, because a topic had grown. */
  get joinsInFetches() {
    return this.services.flatMap(({ lines }) => lines).filter(({ message }) => message === joinInFetchLine).length
  }
  get members() {
    return this.group.all.length
  }
  /** The longest time that a handled record has waited, of those that `counts`. */
  longestWait(counts: (record: Testbed['handled'][number]) => boolean = () => true) {
    const waits = this.handled.filter(counts).map(({ waitMs }) => waitMs ?? Number.NaN)
    return waits.length > 0 ? Math.max(...waits) : Number.NaN
  }
  get openSockets() {
    return [...this.network.links].filter(({ socket }) => !socket.ended).length
  }
  emitted<T extends keyof Payloads>(type: T) {
    return this.services.flatMap(service => service.emitted(type))
  }

  createTopic(name: string, partitions: number) {
    this.cluster.grow(name, partitions)
    this.cluster.publish(0)
  }
  /** Stores a committed offset directly at the coordinator, as if an earlier consumer of the group had committed it. */
  commit(partition: number, offset: number, name = topic) {
    this.group.offsets.commit([{ topic: name, partitions: [{ partition, offset }] }])
  }
  send(partition = 0, count = 1, batch?: BatchOptions) {
    this.cluster.produce(topic, partition, count, batch)
  }
  /** Produces `batches` batches of `count` records to every partition. `size` is a record value's size in bytes. */
  fill(count: number, { batches = 1, size = 1 } = {}) {
    for (const { id } of this.cluster.partitions) for (const _ of range(batches)) this.send(id, count, { size })
  }
  /** Every `ms`, produces a batch of `count` records to the next partition in turn. Returns a function to stop it. */
  stream(ms: number, count = 1, size = 1) {
    let turn = 0
    let timer: NodeJS.Timeout
    const next = () => {
      this.send(turn++ % this.cluster.partitions.length, count, { size })
      timer = setTimeout(next, ms)
    }
    next()
    return () => clearTimeout(timer)
  }
  /** The log of a partition of `orders`. */
  partition(id = 0) {
    return this.cluster.partition(topic, id)!
  }
  get sent() {
    return sum(this.cluster.partitions.map(({ end }) => end))
  }

  /** Kills the first broker, and starts it again after `ms`. */
  async outage(ms: number) {
    this.cluster.kill(this.cluster.broker(1))
    await sleep(ms)
    this.cluster.start(1)
  }

  /** Moves a partition off its broker. That broker then refuses to serve the partition. */
  reassign(partition: Partition) {
    const next = (partition.leader % this.cluster.brokers.length) + 1
    partition.replicas.splice(0, partition.replicas.length, next)
    this.cluster.moveLeader(partition, next)
  }

  /**
   * Adds a partition to each topic, and makes the owners of `moving` notice that at once, by reassigning those
   * partitions. kafkajs then joins from within the fetches of their former brokers, while its other fetches go on.
   */
  growTopics(...moving: Partition[]) {
    for (const partition of moving) this.reassign(partition)
    for (const [name, { length }] of this.cluster.topics) this.createTopic(name, length + 1)
  }

  /** Makes a pod join again, and calls `fault` as its request of the type `api` arrives. */
  inNextRound(pod: Service, api: string, fault: () => unknown): Promise<unknown> {
    const { refusals } = this.cluster
    refusals.heartbeat = errors.rebalanceInProgress
    return new Promise(resolve =>
      pod.atNext(api, () => {
        refusals.heartbeat = 0
        resolve(fault())
      }),
    )
  }

  /** Holds the next response on a connection back for `ms`. */
  delayResponse(link: Link, ms: number) {
    link.respond = bytes => {
      link.respond = Object.getPrototypeOf(link).respond
      this.clock.at(this.now + ms, null, link.id, () => Object.getPrototypeOf(link).respond.call(link, bytes))
    }
  }

  /** Creates a service that listens to all events of its consumer, but for those in `without`. */
  service(options?: ServiceOptions, without?: readonly ConsumerEvent[]): Service {
    const service = new Service(this, this.services.length, [this.assigner], options)
    service.recordEvents(without)
    if (this.assigner === 'stock' || options?.keepKafkaJSLoop) this.recorder.mayLeaveUncommitted.add(service.name)
    this.services.push(service)
    return service
  }
  /** Creates and starts a consumer service. `run` is passed to `consumer.run()`, and `options` to `new Service()`. */
  start(run?: RunOptions, options?: ServiceOptions) {
    return this.service(options).start(run)
  }
  /** Starts a service in its own process, so that it can be killed. By default all such processes share a host. */
  spawn(service: Service, run?: RunOptions, host = 'shared'): Promise<Service> {
    this.place(service.process, host)
    return new Promise(resolve => service.process.run(() => resolve(service.start(run))))
  }
  /** A process that creates its service later, with the option `runsIn`. By default it has a host to itself. */
  createProcess(host?: string): Process {
    const process = new Process(1000 + this.processes, `p${this.processes++}`)
    this.place(process, host ?? process.name)
    return process
  }
  private place(process: Process, host: string) {
    if (!this.hosts.has(host)) this.hosts.set(host, new Host(host))
    place(process, this.hosts.get(host)!)
  }
  kill(service: Service) {
    service.process.kill()
    this.network.processDied(service.process)
    this.recorder.killed(service)
  }
  /** Removes the group's first member without its knowledge, as when its session has expired. */
  expelFirst() {
    const { id } = this.group.all[0]!
    this.recorder.expelled(id)
    this.group.leave({ memberId: id, instanceId: null })
  }

  /** Waits until `holds()` returns true, and resolves to the virtual ms that this took. Rejects after `limitMs`. */
  until(holds: () => boolean, limitMs = 60_000): Promise<number> {
    // The error is created here, so that its stack names the caller.
    const error = new Error(`this has not come true within ${limitMs} ms: ${holds}`)
    return new Promise((resolve, reject) => this.poll(holds, limitMs, resolve, () => reject(error)))
  }
  /** Like `until()`, but resolves to Infinity after `limitMs`. It is for a figure that may be "never", as with stock. */
  timeUntil(holds: () => boolean, limitMs = 60_000): Promise<number> {
    return new Promise(resolve => this.poll(holds, limitMs, resolve, () => resolve(Number.POSITIVE_INFINITY)))
  }
  private poll(holds: () => boolean, limitMs: number, onTrue: (ms: number) => void, onLimit: () => void) {
    const since = this.now
    const check = () => {
      const ms = this.now - since
      if (holds()) onTrue(Math.round(ms))
      else if (ms > limitMs) onLimit()
      else setTimeout(check, 5 + ms / 100)
    }
    check()
  }
  /** Waits for `promise`. Resolves to the virtual ms that this took, or to Infinity after `limitMs`. */
  time(promise: Promise<unknown>, limitMs = 60_000): Promise<number> {
    const since = this.now
    const never = sleep(limitMs).then(() => Number.POSITIVE_INFINITY)
    return Promise.race([promise.then(() => Math.round(this.now - since)), never])
  }

  /** Advances virtual time until `script` has resolved, and returns its result. Rejects on any unhandled rejection. */
  async run<Result>(script: Promise<Result>): Promise<Result> {
    let hasFinished = false
    let failure: unknown
    const fail = (error: unknown) => (failure ??= error ?? new Error('a rejection without a reason'))
    process.on('unhandledRejection', fail)
    script.then(() => (hasFinished = true), fail)
    await this.clock.runUntil(2 * 3_600_000, () => hasFinished || failure).catch(fail)
    process.off('unhandledRejection', fail)
    this.transcript?.note('the script ends', { hasFinished, failure })
    if (failure || !hasFinished) throw failure ?? new Error('the script has not finished after two virtual hours')
    return script
  }
}
