// @ts-nocheck
// One member of a scenario's group: a simulated process that runs a real kafkajs consumer with the assigners under test.
import { Process, sleep } from '../runtime/clock'
import { Handlers } from './handlers'

export class Member {
  stopping = false
  stopped = false
  /** True once the member's process has been killed, or its disconnect() has finished. */
  gone = false
  /**
   * Set when a fault makes the member unresponsive. Until this virtual time the coordinator may have evicted the member without
   * the member knowing, so the checks tolerate that another member handles the same partitions.
   */
  mayBeEvictedUntil = -1
  /** The virtual time at which the package last logged `partitions-lost` for this member, or -1 if it never has. */
  lostAt = -1
  /** By `topic-partition`: the offset of a seek() in onPartitionsAssigned. The next handled record must have that offset. */
  sought = new Map()
  paused = new Set()
  hasPaused = false

  /**
   * `step` is the scenario's `start` step for this member. `step.who` is the member's number. Optional fields: `topics`,
   * `assigners` (a list of names), `rack`, `instance` (the group.instance.id), and the assignor option `onStop`.
   */
  constructor(sim, step) {
    const { clock, config } = sim
    Object.assign(this, { sim, step, clock, config, name: `m${step.who}`, id: step.who + 1 })
    this.topics = step.topics ?? config.topics.map(([topic]) => topic)
    this.assigners = step.assigners ?? [config.assigner]
    this.rack = step.rack
    this.instance = step.instance
    this.isStock = this.assigners.every(name => name === 'stock')
    this.process = new Process(this.id, this.name)
    this.process.cost = config.cost
    this.process.member = this
    this.handlers = new Handlers(this)
    this.startedAt = clock.now
    this.log('starts')
    this.process.run(() =>
      this.start().catch(error => {
        this.log(`could not start: ${error.message}`)
        this.failed = error
      }),
    )
  }

  log(text) {
    this.sim.log(`${this.name} ${text}`)
  }

  async start() {
    this.consumer = this.create()
    const { config, consumer } = this
    // Retry until the cluster is reachable, as a real service would.
    for (let ready = false; !ready; )
      try {
        await consumer.connect()
        // Leave out topics that the scenario has deleted. If that leaves none, subscribe to every topic of the cluster.
        const known = [...this.sim.cluster.topics.keys()]
        const wanted = known.filter(topic => this.topics.includes(topic))
        this.topics = wanted.length ? wanted : known
        for (const topic of this.topics) await consumer.subscribe({ topic, fromBeginning: true })
        ready = true
      } catch (error) {
        this.log(`cannot start yet: ${error.message}`)
        await sleep(1000)
        if (this.stopping) return this.end()
      }
    if (this.stopping) return this.end()
    this.runCalled = true
    await consumer.run({
      autoCommit: config.autoCommit,
      autoCommitInterval: config.autoCommitInterval,
      autoCommitThreshold: config.autoCommitThreshold,
      partitionsConsumedConcurrently: config.concurrency,
      ...this.handlers.forRun(),
    })
    this.log('runs')
    if (!this.stopping) this.ran = true
    else if (this.isStock) return this.end()
  }

  create() {
    const { config, sim } = this
    const { kafkajs } = sim.modules
    const kafka = sim.createClient(this.process, {
      retry: { retries: config.retries },
      logLevel: kafkajs.logLevel[config.logLevel ?? 'INFO'],
      logCreator: () => entry => this.logged(entry),
    })
    const consumer = kafka.consumer({
      groupId: 'group',
      partitionAssigners: this.assigners.map(name => this.capturingCluster(this.assigner(name))),
      rackId: this.rack,
      sessionTimeout: config.sessionTimeout,
      rebalanceTimeout: config.rebalanceTimeout,
      heartbeatInterval: config.heartbeatInterval,
      maxWaitTimeInMs: config.maxWait,
      metadataMaxAge: config.metadataMaxAge,
    })
    consumer.on('consumer.crash', ({ payload: { error, restart } }) => {
      this.log(`CRASH restart=${restart} ${error.name}: ${error.message}`)
      this.crashed = { restart, error }
      if (error.code === 'STICKY_ERR_FENCED_INSTANCE_ID' && this.hasDuplicate && !restart) this.stop()
      if (!config.stopsOnCrash || this.stopping) return
      // `stopsOnCrash` simulates a service that calls disconnect() directly in its CRASH listener. `end()` makes that call at
      // once, whereas `stop()` would schedule it as a later event.
      this.stopping = true
      this.end()
    })
    consumer.on('consumer.end_batch_process', ({ payload: { topic, partition, batchSize, lastOffset } }) => {
      if (config.each === 'message' && batchSize > 0)
        sim.checker.checkBatchEvent(this, `${topic}-${partition}`, Number(lastOffset))
    })
    consumer.on('consumer.commit_offsets', ({ payload: { topics } }) => {
      for (const { topic, partitions } of topics)
        for (const { partition, offset } of partitions)
          sim.checker.checkCommitEvent(this, `${topic}-${partition}`, Number(offset))
    })
    return consumer
  }

  /** Wraps an assigner factory to capture kafkajs' internal cluster object, for the method `sendOffsets()` below. */
  capturingCluster(factory) {
    return config => {
      this.cluster = config.cluster
      return factory(config)
    }
  }

  assigner(name) {
    const { config, sim } = this
    const { kafkajs, plugin } = sim.modules
    if (name === 'stock') return kafkajs.PartitionAssigners.roundRobin
    // 'foreign' stands for a third-party assigner: kafkajs' round robin under another protocol name. If a consumer lists such an
    // assigner, the package does not take over, and kafkajs runs its own consume loop.
    if (name === 'foreign') return config => ({ ...kafkajs.PartitionAssigners.roundRobin(config), name: 'Foreign' })
    const factories = {
      cooperative: plugin.cooperativeStickyAssignor,
      sticky: plugin.stickyAssignor,
      range: plugin.rangeAssignor,
      roundrobin: plugin.roundRobinAssignor,
    }
    this.assignor = factories[name]({
      ...(config.callbacks && sim.callbacks.of(this)),
      rackId: this.rack,
      groupInstanceId: this.instance,
      onStop: this.step.onStop,
      ...config.options,
    })
    return this.assignor
  }

  logged({ namespace, level, log: { message, timestamp, logger, groupId, ...more } }) {
    const text = JSON.stringify(more, (key, value) => (key === 'stack' ? undefined : value))
    const line = `[${namespace}] ${message} ${text.length > 400 ? `${text.slice(0, 400)}…` : text}`
    this.log(`${{ 1: 'ERROR', 2: 'WARN', 4: 'INFO', 5: 'DEBUG' }[level]} ${line}`)
    // The log event `partitions-lost` shows that the member has noticed its eviction. From now on it must not start records of
    // partitions that other members own, so the grace period `mayBeEvictedUntil` ends now.
    if (more.event === 'partitions-lost')
      this.mayBeEvictedUntil = Math.min(this.mayBeEvictedUntil, (this.lostAt = this.clock.now))
    this.sim.checker.logged(this, level === 1, line)
  }

  /** Called by the broker at each JoinGroup of this member. Notes the first join, and any join after disconnect(). */
  onJoinRequest() {
    if (this.gone) this.wasActiveAfterStop = true
    this.joinedAt ??= this.clock.now
  }

  // ---- Calls of the consumer's API

  /**
   * Logs `what`, and runs `code` in the member's simulated process. An error from `code` is only logged, because kafkajs'
   * pause(), resume() and seek() throw whenever the consumer is not running, for example during a restart after a crash.
   */
  callConsumer(what, code) {
    this.process.run(() => {
      this.log(what)
      try {
        code()
      } catch (error) {
        this.log(error.message)
      }
    })
  }

  pause({ topic, id, key }, ms) {
    if (!this.ran || this.stopping) return
    this.callConsumer(`pauses ${key} for ${Math.round(ms)} ms`, () => {
      this.consumer.pause([{ topic, partitions: [id] }])
      this.paused.add(key)
      this.hasPaused = true
      setTimeout(() => {
        this.paused.delete(key)
        this.callConsumer(`resumes ${key}`, () => this.consumer.resume([{ topic, partitions: [id] }]))
      }, ms)
    })
  }

  seek({ topic, id, key }, offset) {
    if (!this.ran || this.stopping) return
    this.sought.delete(key)
    this.callConsumer(`seeks ${key}@${offset}`, () => {
      this.consumer.seek({ topic, partition: id, offset: String(offset) })
      this.sim.checker.seeks(this, key, offset)
    })
  }

  /** Called from onPartitionsAssigned: seeks to three records before the committed offset of the partition `key`. */
  seekBack(key) {
    const { cluster, group } = this.sim
    const partition = cluster.partitions.find(p => p.key === key)
    const offset = group.offsets.get(key) - 3
    if (!this.ran || !partition || offset < partition.start) return
    this.seek(partition, offset)
    this.sought.set(key, offset)
  }

  /** Simulates a producer's `transaction.sendOffsets()`: stores offsets at the coordinator without involving the consumer. */
  sendOffsets({ topics }) {
    const member = this.sim.inGroup(this)
    if (!member) return
    const asNumbers = ({ partition, offset }) => ({ partition: Number(partition), offset: Number(offset) })
    const sent = topics.map(({ topic, partitions }) => ({ topic, partitions: partitions.map(asNumbers) }))
    this.sim.group.offsets.commit(member.id, sent)
    if (this.config.transactions === 'elsewhere') return
    // A kafkajs producer also writes the offsets of a transaction into a cache that it shares with the consumers of its Kafka
    // instance. Do the same, unless the scenario's producer belongs to another Kafka instance ('elsewhere', above).
    const cached = Object.getPrototypeOf(this.cluster).committedOffsets.call(this.cluster, { groupId: 'group' })
    for (const { topic, partitions } of topics)
      for (const { partition, offset } of partitions) cached[topic] = { ...cached[topic], [partition]: offset }
  }

  describe() {
    if (!this.ran || this.stopping) return
    const calledAt = this.clock.now
    const { checker, faultAt } = this.sim
    let hasResponse = false
    this.callConsumer('calls describeGroup()', async () => {
      const { state } = await this.consumer.describeGroup().catch(error => ({ state: error.message }))
      this.log(`describeGroup: ${state}`)
      hasResponse = Boolean(state)
    })
    this.clock.at(calledAt + 3000, null, this.id, () => {
      if (!hasResponse && !this.stopping && calledAt > faultAt + 5000) checker.notDescribed(this, calledAt)
    })
  }

  // ---- Shutdown and faults

  stop() {
    if (this.stopping || this.gone) return
    this.stopping = true
    this.stopAt = this.clock.now
    // kafkajs leaks sockets if disconnect() is called during connect() or subscribe(), or while a stock member joins. So a member
    // that is still starting is not ended here. `start()` checks `stopping` after those steps, and calls `end()` itself.
    this.process.run(() => {
      if (this.isStock ? this.ran : this.runCalled) this.end()
    })
  }

  async end() {
    this.log('stops')
    this.stopAt = this.clock.now
    try {
      await this.consumer.disconnect()
    } catch (error) {
      this.log(`disconnect() failed: ${error.message}`)
    }
    this.log('has stopped')
    this.stopped = this.gone = true
    this.stoppedAt = this.clock.now
    this.clock.at(this.clock.now + 10_000, null, this.id, () => this.checkForLeaks())
  }

  /** Reports timers and sockets left after disconnect(). Kills a leaking process, so that it causes no further violations. */
  checkForLeaks(isLast = false) {
    const { process, sim } = this
    const { network, checker } = sim
    const timers = [...(process.timers ?? [])].filter(t => !t.isUnrefed)
    const open = [...network.links].filter(l => l.process === process && !l.socket.ended)
    sim.callbacks.ended(this)
    if (!checker.hadFault && this.assignor?.status().healthy === false)
      checker.fail('unhealthy after a stop', `${this.name}: ${this.assignor.status().reason}`, this)
    if (timers.length + open.length === 0) return
    // After a fault or an unfinished start, kafkajs' own retries of unreachable brokers can outlast disconnect(). That is not a
    // leak of the package, so in those cases wait 30 s and check one last time.
    if ((!this.ran || checker.hadFault) && !this.wasActiveAfterStop && !isLast)
      return this.clock.at(this.clock.now + 30_000, null, this.id, () => this.checkForLeaks(true))
    for (const { origin } of timers) if (origin) this.log(`has a timer left, ${origin}`)
    const when = this.ran ? '' : ' while it was starting'
    const what = `${open.length} sockets, ${timers.length} timers`
    checker.fail(
      this.wasActiveAfterStop ? 'active after disconnect()' : 'process does not exit',
      `${this.name}, told to stop at ${this.stopAt.toFixed()}${when}: ${what}`,
      this,
    )
    process.kill()
    network.processDied(process)
    checker.killed(this)
    checker.allowDuplicates(this.config.sessionTimeout + 5000)
    checker.faultAt = this.clock.now + this.config.sessionTimeout
  }

  kill() {
    this.log('is killed')
    this.gone = this.killed = true
    this.process.kill()
    this.sim.network.processDied(this.process)
    this.sim.checker.killed(this)
  }
}
