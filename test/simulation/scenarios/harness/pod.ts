// A pod is one member of a scenario's group: a service that the steps start, disturb and stop, and the checks of it.
import type { Consumer, LogEntry, PartitionAssigner } from 'kafkajs'
import type { AssignorOptions, WarmUpEvent } from '../../../../src'
import { partitionKey } from '../../../support/history'
import { sasl } from '../../differential/helpers'
import { type Callbacks, keysOf } from '../../driver/callbacks'
import { joinInFetchLine, Service } from '../../driver/service'
import type { Partition } from '../../kafka/cluster'
import { sleep } from '../../runtime/clock'
import type { Client } from '../../runtime/network'
import type { PodSpec } from './config'
import { Handlers } from './handlers'
import { deadlineMs } from './levels'
import { addListeners } from './listeners'
import { Member } from './member'
import type { Moves } from './moves'
import { SeekingService } from './seeking-service'
import type { Sessions } from './sessions'
import type { Starts } from './starts'
import type { World } from './world'

export class Pod extends Member {
  readonly process: Client
  readonly handlers: Handlers
  private readonly service: Service
  private readonly consumer: Consumer
  private readonly seeking: SeekingService | null
  runCalled = false
  /** Whether the coordinator has had to choose between it and another process with its instance id. */
  hasTwin = false
  joinsInFetches = 0

  constructor(
    private readonly sim: World & { moves: Moves; sessions: Sessions; callbacks: Callbacks; starts: Starts },
    spec: PodSpec,
  ) {
    super(spec, sim)
    this.handlers = new Handlers(sim, this)
    this.service = this.create()
    this.consumer = this.service.consumer
    this.process = this.service.process
    this.process.cost = sim.config.cost
    this.process.member = this
    this.listen()
    addListeners(sim, this, this.service, ms => this.pause(sim.cluster.partitions, ms))
    this.seeking = sim.config.start && new SeekingService(sim, this, this.service, sim.config.start)
    this.log('starts')
    this.process.run(() =>
      this.start().catch(error => {
        this.log(`could not start: ${error.message}`)
        this.failed = error
      }),
    )
  }

  log(text: string) {
    this.sim.log(`${this.name} ${text}`)
  }

  private async start() {
    const { config, cluster } = this.sim
    const { consumer } = this
    // Retry until the cluster is reachable, as a real service would.
    for (let ready = false; !ready; ) {
      try {
        await consumer.connect()
        // Leave out topics that the scenario has deleted. If that leaves none, subscribe to every topic of the cluster.
        const known = [...cluster.topics.keys()]
        const wanted = known.filter(topic => this.topics.includes(topic))
        this.topics = wanted.length ? wanted : known
        for (const topic of this.topics) await consumer.subscribe({ topic, fromBeginning: !config.start })
        ready = true
      } catch (error) {
        this.log(`cannot start yet: ${error}`)
        // After one timeout, kafkajs' connect() can fail in this way for ever, unless its socket is closed.
        if (/Broker not connected/.test(String(error))) await consumer.disconnect()
        await sleep(1000)
      }
      if (this.stopping) return this.end()
    }
    this.runCalled = true
    await consumer.run({
      autoCommit: config.autoCommit,
      autoCommitInterval: config.autoCommitInterval,
      autoCommitThreshold: config.autoCommitThreshold,
      partitionsConsumedConcurrently: config.concurrency,
      ...this.handlers.forRun(consumer),
    })
    this.log('runs')
    if (!this.stopping) this.ran = true
    else if (this.usesStockLoop) return this.end()
  }

  private create() {
    const { config, modules } = this.sim
    const client = {
      retry: { retries: config.retries },
      ...(config.sasl && { sasl }),
      logLevel: modules.kafkajs.logLevel[config.logLevel],
      logCreator: () => (entry: LogEntry) => this.logged(entry),
    }
    return new Service(this.sim, this.spec.who, this.assigners, {
      client,
      assignor: this.assigners.every(name => name === 'stock' || name === 'foreign') ? {} : this.assignorOptions(),
      wrap: factory => this.sharingOffsets(factory),
      ...(this.spec.rack && { rackId: this.spec.rack }),
      sessionTimeout: config.sessionTimeout,
      rebalanceTimeout: config.rebalanceTimeout,
      heartbeatInterval: config.heartbeatInterval,
      maxWaitTimeInMs: config.maxWait,
      metadataMaxAge: config.metadataMaxAge,
    })
  }

  private listen() {
    const { sim, name, consumer } = this
    const { config, recorder } = sim
    consumer.on('consumer.crash', ({ payload: { error, restart } }) => {
      this.log(`CRASH restart=${restart} ${error.name}: ${error.message}`)
      this.crashed = { restart, error }
      const isFenced = 'code' in error && error.code === 'STICKY_ERR_FENCED_INSTANCE_ID' && this.hasTwin && !restart
      const unless = { 'failing handler': this.handlers.hasUsedUpRetries, 'second process': isFenced }
      sim.fail('crash without a cause', `${name}: ${error.message}`, { level: 'strict', member: this, unless })
      // kafkajs waits before it restarts a consumer. A static member stays in the group meanwhile, without heartbeats.
      const waitMs = restart && 'retryTime' in error ? Number(error.retryTime) : 0
      if (this.instance && restart) sim.outage(this, waitMs)
      else sim.fault(this, waitMs)
      if (isFenced) this.stop()
    })
    consumer.on('consumer.end_batch_process', ({ payload: { batchSize, lastOffset, ...batch } }) => {
      const key = partitionKey(batch)
      if (config.each === 'message' && batchSize > 0 && !recorder.hasFinished(this, key, Number(lastOffset)))
        sim.fail('END_BATCH_PROCESS too early', `${name} reports ${key}@${lastOffset}`, { member: this })
    })
    consumer.on('consumer.commit_offsets', ({ payload: { topics } }) => {
      for (const { topic, partitions } of topics)
        for (const { partition, offset } of partitions) {
          const key = `${topic}-${partition}`
          if (!recorder.hasCommitted(this, key, commit => commit.offset === Number(offset)))
            sim.fail('COMMIT_OFFSETS too early', `${name} reports ${key}@${offset}`, { member: this })
        }
    })
  }

  /** Wraps an assigner factory, to get at the offsets that kafkajs' internal cluster object shares with producers. */
  private sharingOffsets(factory: PartitionAssigner): PartitionAssigner {
    return config => {
      const { cluster } = config
      this.handlers.sharedOffsets = Object.getPrototypeOf(cluster).committedOffsets.call(cluster, { groupId: 'group' })
      return factory(config)
    }
  }

  private assignorOptions(): AssignorOptions {
    const { config, clock } = this.sim
    const callbacks =
      !this.usesStockLoop &&
      this.sim.callbacks.of(this, config.callbacks, (what, keys, ms) => {
        this.inCallback.add(clock.now, clock.now + ms)
        if (ms >= this.sim.callbackTimeoutMs) this.faults.add(clock.now, clock.now + ms)
        const limitMs = config.options.maxPollIntervalMs ?? Infinity
        if (what === 'assigned' && ms > limitMs)
          clock.at(clock.now + limitMs, null, 3, () => this.sim.sessions.mayLose(this))
        if (what === 'assigned' && config.seeksBack) for (const key of keys) this.seekBack(key)
        return what === 'assigned' ? this.seeking?.callback(keys) : undefined
      })
    return {
      ...callbacks,
      keepKafkaJSLoop: this.spec.keepKafkaJSLoop,
      rackId: this.spec.rack,
      groupInstanceId: this.instance,
      onStop: this.spec.onStop,
      version: this.spec.version,
      ...(this.spec.weights && { weights: this.spec.weights }),
      metrics: this.sim.moves.metricsOf(this),
      ...(config.warmUpMs !== null && { onWarmUp: (event: WarmUpEvent) => this.warmUp(event) }),
      ...config.options,
    }
  }

  private async warmUp({ partitions, signal }: WarmUpEvent) {
    const keys = keysOf(partitions)
    this.log(`warms up for ${keys.join(' ')}`)
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(resolve, this.sim.config.warmUpMs ?? 0)
      signal.addEventListener('abort', () => {
        this.log(`aborts its warm-up for ${keys.join(' ')}`)
        for (const key of keys) this.warm.delete(key)
        clearTimeout(timer)
        reject(signal.reason)
      })
    })
    for (const key of keys) this.warm.add(key)
  }

  private logged({ namespace, label, log: { message, timestamp, logger, groupId, ...more } }: LogEntry) {
    const { sim } = this
    const text = JSON.stringify(more, (key, value) => (key === 'stack' ? undefined : value))
    const line = `[${namespace}] ${message} ${text.length > 400 ? `${text.slice(0, 400)}…` : text}`
    sim.quote(`${this.name} ${label} ${line}`)
    if (label === 'ERROR')
      sim.fail('error logged without a fault', line, {
        level: 'strict',
        member: this,
        unless: { 'error in an outage': this.isDisturbed() },
      })
    if (label === 'WARN' && sim.config.movesOnce) sim.fail('warning in a deploy', line, { level: 'timing' })
    if (message === joinInFetchLine) this.joinsInFetches++
    sim.moves.logged(more)
  }

  // ---- Calls of the consumer's API

  /**
   * Logs `what` and runs `code` in the member's simulated process. Its errors are only logged, because kafkajs'
   * pause(), resume() and seek() throw whenever the consumer is not running, such as during a restart after a crash.
   */
  private callConsumer(what: string, code: () => void) {
    this.process.run(() => {
      this.log(what)
      try {
        code()
      } catch (error) {
        this.log(String(error))
      }
    })
  }

  pause(partitions: Partition[], ms: number) {
    if (!this.ran || this.stopping) return
    const keys = partitions.map(({ key }) => key)
    const targets = partitions.map(({ topic, id }) => ({ topic, partitions: [id] }))
    this.callConsumer(`pauses ${keys.join(' ')} for ${Math.round(ms)} ms`, () => {
      this.consumer.pause(targets)
      for (const key of keys) this.paused.add(key)
      setTimeout(() => {
        for (const key of keys) this.paused.delete(key)
        this.callConsumer(`resumes ${keys.join(' ')}`, () => this.consumer.resume(targets))
      }, ms)
    })
  }

  seek({ topic, id, key }: Partition, offset: number) {
    if (!this.ran || this.stopping) return
    this.callConsumer(`seeks ${key}@${offset}`, () => this.consumer.seek({ topic, partition: id, offset: `${offset}` }))
  }

  private seekBack(key: string) {
    const { cluster, group } = this.sim
    const partition = cluster.partitions.find(each => each.key === key)
    const offset = group.offsets.get(key) - 3
    if (partition && offset >= partition.start) this.seek(partition, offset)
  }

  describe() {
    if (!this.ran || this.stopping) return
    const { sim } = this
    const { clock } = sim
    const calledAt = clock.now
    let hasResponse = false
    this.callConsumer('calls describeGroup()', async () => {
      const { state } = await this.consumer.describeGroup().catch(error => ({ state: error.message }))
      this.log(`describeGroup: ${state}`)
      hasResponse = Boolean(state)
    })
    clock.at(calledAt + 3000, null, this.process.id, () => {
      if (hasResponse || this.stopping || this.gone) return
      const unless = { 'late answer': this.isDisturbed(calledAt) }
      sim.fail('describeGroup() hangs', `${this.name} called it at ${Math.round(calledAt)}`, {
        level: 'timing',
        member: this,
        unless,
      })
    })
  }

  // ---- Shutdown and faults

  /** What a kubelet does with a deleted pod: the preStop hook, SIGTERM, and SIGKILL at the end of the grace period. */
  terminate() {
    if (this.stopping || this.gone || this.isHandingOver) return
    const { sim } = this
    const { clock, config } = sim
    this.isHandingOver = true
    sim.changed(config.preStopMs)
    if (config.preStopMs === 0) this.handOver()
    else clock.at(clock.now + config.preStopMs, null, 3, () => this.handOver())
    if (config.graceMs === null) return
    clock.at(clock.now + config.graceMs, null, 3, () => {
      if (this.gone) return
      this.log('has used up its grace period')
      this.kill()
    })
  }

  /** What a service does at SIGTERM. */
  private handOver() {
    if (this.stopping || this.gone) return
    const { clock, config } = this.sim
    this.process.run(async () => {
      const timeoutMs = config.leaveTimeoutMs ?? undefined
      const dueAt = clock.now + (timeoutMs ?? 8000)
      const result = await this.service.assignor?.handOver({ timeoutMs })
      const { outcome, remaining } = result ?? { outcome: 'stock', remaining: {} }
      this.log(`handOver(): ${outcome}`)
      const unless = { 'late answer': this.faults.overlaps(dueAt, clock.now) }
      if (clock.now > dueAt + 2 * (config.cost?.[1] ?? 1))
        this.sim.fail('handOver() returns late', `${this.name}, due at ${Math.round(dueAt)}`, {
          level: 'timing',
          unless,
        })
      if (config.movesOnce && (outcome !== 'complete' || Object.keys(remaining).length > 0))
        this.sim.fail('handOver() is not complete', `${this.name}: ${outcome}`)
      this.sim.changed()
      this.stop()
    })
  }

  stop() {
    if (this.stopping || this.gone) return
    this.stopAt = this.sim.clock.now
    // kafkajs leaks sockets if disconnect() comes during connect() or subscribe(), or while a stock member joins. So a
    // member still starting is not ended here. `start()` checks `stopping` after those steps and calls `end()` itself.
    this.process.run(() => {
      if (this.usesStockLoop ? this.ran : this.runCalled) void this.end()
    })
  }

  private async end() {
    const { clock, config, recorder, sessions } = this.sim
    this.log('stops')
    this.stopAt = clock.now
    // A stopping member waits one session for a record, and then leaves the group.
    const calls = [...recorder.running].filter(({ member }) => member === this.name)
    clock.at(clock.now + config.sessionTimeout, null, 3, () => {
      if (calls.some(call => recorder.running.has(call))) sessions.mayLose(this)
    })
    await this.consumer.disconnect().catch(error => this.log(`disconnect() failed: ${error.message}`))
    this.log('has stopped')
    this.stoppedAt = clock.now
    clock.at(clock.now + this.exitMs, null, this.process.id, () => this.checkForLeaks())
  }

  /** How long after disconnect() its process has to exit. kafkajs' loop may rejoin instead, so it is killed soon. */
  get exitMs() {
    return this.sim.judges('timing') || this.usesStockLoop ? 10_000 : deadlineMs
  }

  get isStalled(): boolean {
    return Boolean(this.service.status?.stalledMs)
  }

  /** Reports a false alarm. Call it when the group has recovered, or this pod has stopped. */
  checkNotStalled(): void {
    const { stalledMs = 0, reason } = this.service.status ?? {}
    if (stalledMs > 0) this.sim.fail('false stall', `${this.name}: ${stalledMs} ms, ${reason}`, { member: this })
  }

  /** Reports timers and sockets left after disconnect(). Kills a leaking process, so it causes no more violations. */
  private checkForLeaks(): void {
    const { process, sim, name } = this
    const { network } = sim
    const timers = [...process.timers].filter(timer => !timer.isUnrefed)
    const open = [...network.links].filter(link => link.process === process && !link.socket.ended)
    sim.callbacks.ended(name)
    const status = this.service.assignor?.status()
    const unless = { 'second process': this.hasTwin }
    if (status?.healthy === false)
      sim.fail('unhealthy after a stop', `${name}: ${status.reason}`, { member: this, unless })
    this.checkNotStalled()
    if (timers.length + open.length === 0) return
    for (const { origin } of timers) if (origin) this.log(`has a timer left, ${origin}`)
    const when = `${this.stopAt.toFixed()}${this.ran ? '' : ' while it was starting'}`
    const kind = this.wasActiveAfterStop ? 'active after disconnect()' : 'process does not exit'
    sim.fail(kind, `${name}, told to stop at ${when}: ${open.length} sockets, ${timers.length} timers`, {
      member: this,
    })
    this.kill()
  }

  kill() {
    this.log('is killed')
    this.killedAt = this.sim.clock.now
    this.process.kill()
    this.sim.network.processDied(this.process)
    this.sim.recorder.killed(this)
    this.sim.fault(this, this.sim.config.sessionTimeout)
    this.out.add(this.killedAt)
  }
}
