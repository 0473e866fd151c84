// A process of a random service: how it starts, stores and commits, and stops. handler.ts has its handler.
import type { ConsumerRunConfig, KafkaMessage, TopicPartition } from 'kafkajs'
import type { AssignorOptions, PartitionsEvent } from '../../../../src'
import { partitionKey } from '../../../support/history'
import type { Callbacks } from '../../driver/callbacks'
import { rebalanceEvents } from '../../driver/events'
import { someCallbacks, someListeners } from '../../driver/hooks'
import { Service } from '../../driver/service'
import { Host, place } from '../../runtime/host'
import { createRandom, mix } from '../../runtime/random'
import { sleep, sum } from '../helpers'
import { commitsByHand, has, hasOnly, readsFromBeginning } from './choices'
import { listen } from './listeners'
import type { World } from './world'

/** SIGKILL follows SIGTERM after this time. */
export const gracePeriodMs = 60_000
const transactionTimeoutMs = 10_000
/** A service that defers its work stops reading at this many records. */
const mostWaiting = 100

const ignore = () => {}
/** `pause()`, `resume()` and `seek()` throw while the consumer restarts after a crash. */
const tryTo = (action: () => void) => void (async () => action())().catch(ignore)

export interface Surroundings {
  readonly world: World
  readonly pods: Pod[]
  readonly callbacks: Callbacks
  /** Whether all events and handler calls are recorded, for compare.ts. The figures need neither. */
  readonly isWatched: boolean
  runOptions(pod: Pod): ConsumerRunConfig
}

export class Pod {
  readonly service: Service
  readonly startedAt: number
  workedAt?: number
  stoppedAt?: number
  endedAt?: number
  crashes = 0
  /** The partitions that the handler has paused for a time. */
  private readonly paused = new Map<string, TopicPartition>()
  /** By partition, the offset that the next commit by hand has. */
  private readonly finished = new Map<string, TopicPartition & { offset: string }>()
  private waiting: { at: TopicPartition; messages: KafkaMessage[] }[] = []
  private flushing: Promise<unknown> | undefined
  private isFull = false
  /** True once a stop has paused the consumer for good, to write what is waiting. */
  private isSaving = false

  constructor(
    readonly around: Surroundings,
    readonly version = 1,
    private readonly host = new Host(`host${around.pods.length}`),
  ) {
    const { world, pods, isWatched } = around
    const { sim, spec } = world
    const { maxWaitTimeInMs, minBytes, maxBytes, maxBytesPerPartition, sessionTimeout, readUncommitted } = spec
    const random = createRandom(mix(world.seed, 23))
    const listeners = spec.listens !== 'no' ? { GROUP_JOIN: 0, ...someListeners(random, 20, 0.7) } : {}
    this.service = new Service(sim, pods.length, [sim.assigner], {
      ...{ maxWaitTimeInMs, minBytes, maxBytes, maxBytesPerPartition, sessionTimeout, readUncommitted },
      ...(spec.maxInFlightRequests && { maxInFlightRequests: spec.maxInFlightRequests }),
      heartbeatInterval: sessionTimeout / 10,
      metadataMaxAge: has(spec, 'grow') ? 10_000 : 300_000,
      fromBeginning: readsFromBeginning(spec),
      defaultLoop: spec.assigner === 'plain',
      assignor: this.assignorOptions(spec.callbackMs ? someCallbacks(random, spec.callbackMs) : {}),
    })
    const { service } = this
    this.startedAt = sim.now
    pods.push(this)
    sim.services.push(service)
    place(service.process, host)
    service.process.member = { usesStockLoop: sim.assigner === 'stock' || spec.assigner === 'plain' }
    if (isWatched) service.recordEvents(rebalanceEvents.filter(type => !(type in listeners)))
    // Each listener blocks its process for that long.
    for (const type of rebalanceEvents)
      if (type in listeners) service.on(type, () => (sim.clock.now += Reflect.get(listeners, type)))
    service.process.run(() => this.main().catch(this.exit))
  }

  get isLive(): boolean {
    return this.stoppedAt === undefined && this.endedAt === undefined
  }

  private assignorOptions(durations: Parameters<Callbacks['of']>[1]): AssignorOptions {
    const { world, pods, callbacks } = this.around
    const { spec } = world
    const mayHaveLost = () => this.crashes > 0 || !hasOnly(spec, 'join', 'deploy', 'leave', 'replay')
    const timed = callbacks.of({ name: `m${pods.length}`, newAt: -1, mayHaveLost }, durations, () => undefined)
    const measures =
      spec.measuresWeights && 'busyShare' in world.sim.modules.plugin.cooperativeStickyAssignor().status()
    const options: AssignorOptions = {
      ...timed,
      ...(spec.handsOver && { version: String(this.version) }),
      ...(measures && { weights: 'measured' }),
    }
    if (!spec.usesCallbacks) return options
    return {
      ...options,
      onPartitionsAssigned: async event => {
        await Promise.all([timed.onPartitionsAssigned?.(event), this.seekToStore(event.partitions)])
      },
      onPartitionsRevoked: async event => {
        await Promise.all([timed.onPartitionsRevoked?.(event), this.save()])
      },
    }
  }

  private async main(): Promise<void> {
    const { service } = this
    const { world, isWatched } = this.around
    const { spec } = world
    service.on('CRASH', ({ restart }) => (restart ? this.crashes++ : this.exit()))
    if (spec.commits === 'store' && !(spec.usesCallbacks && service.assignor))
      service.on('GROUP_JOIN', ({ memberAssignment }) => {
        this.waiting = []
        this.seekToStore(memberAssignment)
        world.sim.recorder.note('restart', service)
      })
    listen(service, spec.listens, this)
    await service.subscribe()
    await (isWatched ? service : service.consumer).run(this.around.runOptions(this))
    if (spec.commits === 'timer') void this.every(5000, () => this.commit().catch(ignore))
    if (spec.defers === 'buffer') void this.every(spec.flushMs, () => this.flush())
    if (spec.pauses !== 'now and then') return
    void this.every(12_000, async () => {
      this.pause()
      await sleep(3000)
      if (!this.isFull) this.resume()
    })
  }

  private async every(ms: number, action: () => unknown): Promise<void> {
    while (await sleep(ms).then(() => this.isLive)) await action()
  }

  private seekToStore(partitions: PartitionsEvent['partitions']): void {
    const { spec, store } = this.around.world
    for (const [topic, ids] of spec.commits === 'store' ? Object.entries(partitions) : [])
      for (const partition of ids) {
        const offset = store.get(partitionKey({ topic, partition }))
        if (offset !== undefined) this.service.consumer.seek({ topic, partition, offset: String(offset) })
      }
  }

  // ---- Pauses and seeks

  private get allTopics() {
    return [...this.around.world.sim.cluster.topics.keys()].map(topic => ({ topic }))
  }
  pause(): void {
    tryTo(() => this.service.consumer.pause(this.allTopics))
  }
  private resume(): void {
    for (const at of this.paused.values()) this.record('resume', at)
    if (this.isLive) tryTo(() => this.service.consumer.resume(this.allTopics))
  }

  /** Ends all pauses, as a listener does, unless the queue is full. Unlike `resume()`, it works during a hand-over. */
  resumeAll(): void {
    if (this.isFull || this.isSaving) return
    for (const at of this.paused.values()) this.record('resume', at)
    this.paused.clear()
    tryTo(() => this.service.consumer.resume(this.allTopics))
  }

  /** @param pause that of a handler's payload */
  pauseFor(ms: number, at: TopicPartition, pause: () => () => void): void {
    const key = partitionKey(at)
    if (this.paused.has(key)) return
    const resume = pause()
    this.paused.set(key, at)
    this.record('pause', at)
    setTimeout(() => {
      this.paused.delete(key)
      this.record('resume', at)
      if (this.isLive) tryTo(resume)
    }, ms)
  }

  /** Asks for finished records again. The last seek wins, so it must not pass over what an earlier one has asked for. */
  seekBack(at: TopicPartition, to: number): void {
    const { world } = this.around
    const unfinished = world
      .recordsOf(partitionKey(at))
      .findIndex(record => record?.isDue && record.doneAt === undefined)
    const offset = Math.max(
      unfinished < 0 ? to : Math.min(to, unfinished),
      world.sim.cluster.partition(at.topic, at.partition)!.start,
    )
    tryTo(() => {
      this.service.consumer.seek({ ...at, offset: String(offset) })
      world.wantsAgain(partitionKey(at), offset)
    })
  }

  record: Service['record'] = (type, payload) => {
    if (this.around.isWatched) this.service.record(type, payload)
  }

  // ---- Work and commits

  /** With `retry`, a failed write is repeated, and that function is called in between. */
  async write(at: TopicPartition, messages: KafkaMessage[], retry?: () => unknown): Promise<void> {
    const { world } = this.around
    this.workedAt ??= world.sim.now
    while (true)
      try {
        await world.write(at, messages)
        break
      } catch (error) {
        if (!retry) throw error
        await sleep(500).then(retry)
      }
    this.finished.set(partitionKey(at), { ...at, offset: String(Number(messages.at(-1)!.offset) + 1) })
  }

  /** Commits what is written, of one partition or of all, if the service commits by hand. */
  async commit(at?: TopicPartition): Promise<void> {
    const { service, finished } = this
    const { spec } = this.around.world
    const offsets = [...finished.values()].filter(each => !at || partitionKey(each) === partitionKey(at))
    for (const each of offsets) finished.delete(partitionKey(each))
    if (commitsByHand(spec) && offsets.length > 0) await service.consumer.commitOffsets(offsets)
    for (const each of spec.commits === 'transaction' ? offsets : [])
      await service
        .transact({ topics: [{ topic: each.topic, partitions: [each] }] }, { id: partitionKey(each) })
        .catch(this.exit)
  }

  /** A buffer is written when it is full, and by a timer. A queue has a worker, and pauses the consumer if it is long. */
  async defer(at: TopicPartition, messages: KafkaMessage[], heartbeat: () => Promise<void>): Promise<void> {
    const isQueue = this.around.world.spec.defers === 'queue'
    const joined = !isQueue && this.waiting.find(each => partitionKey(each.at) === partitionKey(at))
    if (joined) joined.messages.push(...messages)
    else this.waiting.push({ at, messages: [...messages] })
    if (isQueue) void this.flush()
    if (sum(this.waiting.map(each => each.messages.length)) < mostWaiting) return
    if (isQueue) {
      this.isFull = true
      return this.pause()
    }
    const written = this.flush().then(() => true)
    while (!(await Promise.race([written, sleep(2000)]))) await heartbeat()
  }

  private flush(): Promise<unknown> {
    return (this.flushing ??= this.writeWaiting().finally(() => (this.flushing = undefined)))
  }

  private async writeWaiting(): Promise<void> {
    const { commits } = this.around.world.spec
    while (this.waiting.length > 0) {
      const { at, messages } = this.waiting.shift()!
      await this.write(at, messages, ignore)
      if (commits !== 'timer' && (commits === 'each step' || this.waiting.length === 0))
        await this.commit().catch(ignore)
    }
    if (this.isFull) this.resume()
    this.isFull = false
  }

  /** Writes and commits what no running handler will. */
  private async save(): Promise<void> {
    await this.flush()
    if (this.around.world.spec.commits === 'timer') await this.commit().catch(ignore)
  }

  // ---- The end

  /** SIGTERM. */
  stop({ handsOver = false } = {}): void {
    const { service } = this
    const { sim, spec } = this.around.world
    if (!this.isLive) return
    this.stoppedAt = sim.now
    service.process.run(async () => {
      setTimeout(() => this.kill(), gracePeriodMs)
      if (handsOver) await service.assignor?.handOver()
      this.isSaving = spec.defers !== 'no'
      if (this.isSaving) this.pause()
      await this.save()
      await service.consumer.disconnect().catch(ignore)
      this.around.callbacks.ended(service.name)
      this.end()
    })
  }

  /** Kills the process, and starts it again on its host, as a supervisor would. */
  restart(): void {
    const { sim } = this.around.world
    if (this.isLive) sim.clock.at(sim.now + 2000, null, 1, () => new Pod(this.around, this.version, this.host))
    this.kill()
  }

  private readonly exit = (): void => {
    this.crashes++
    this.restart()
  }

  private kill(): void {
    this.around.world.sim.recorder.killed(this.service)
    this.end()
  }

  private end(): void {
    const { sim } = this.around.world
    const { process, name } = this.service
    this.endedAt ??= sim.now
    process.kill()
    sim.network.processDied(process)
    sim.clock.at(sim.now + transactionTimeoutMs, null, 1, () => {
      for (const id of sim.cluster.transactions.keys())
        if (id.startsWith(`${name}-`)) sim.cluster.transactions.delete(id)
    })
  }
}
