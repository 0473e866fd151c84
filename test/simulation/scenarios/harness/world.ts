// What the members, the steps and the checks of one run of a scenario share.

import type { Assigner } from '../../driver/service'
import { type Modules, Simulation, type Trace } from '../../driver/simulation'
import { partitionsOf } from '../../kafka/protocol'
import type { Loss } from '../../runtime/network'
import { createRandom, mix, type Random } from '../../runtime/random'
import type { Config, Milestone, PodSpec, Setup } from './config'
import { LogInvariants } from './log-invariants'

/** What the checks know of a member. Times are virtual, and -1 until the event has happened. */
export class PodFacts {
  readonly name: string
  readonly instance: string | undefined
  readonly assigners: Assigner[]
  readonly isStock: boolean
  topics: string[]
  /** Whether `run()` has resolved. */
  ran = false
  failed: Error | undefined
  crashed: { restart: boolean; error: Error } | undefined
  joinedAt = -1
  /** When a heartbeat first told it of the round that ends `generation`. */
  toldToJoin = { at: -1, generation: -1 }
  /** When the member was told to stop, and when its disconnect() finished. */
  stopAt = -1
  stoppedAt = -1
  killed = false
  killedAt = -1
  /** Whether the pod is deleted. After its hook it calls handOver(), and is told to stop when that has resolved. */
  isHandingOver = false
  /** Until when it may be waiting for a response that was lost silently. */
  unansweredUntil = -1
  /** When its current part in a hand-over began. */
  handOverSince = -1
  /** The partitions for which its onWarmUp has finished. */
  readonly warm = new Set<string>()
  /** Until this time, the coordinator may have evicted the member without the member knowing. */
  mayBeEvictedUntil = -1
  /** Until this time, a fault may keep the member from reaching the coordinator. */
  troubledUntil = -1
  /** When the member last found out that it had lost its partitions. */
  lostAt = -1
  /** Whether its handler was made to fail, or another process has its instance id. */
  mayCrash: boolean
  wasActiveAfterStop = false
  /** The partitions that are paused now, such as `orders-3`. */
  readonly paused = new Set<string>()
  hasPaused = false

  constructor(
    readonly spec: PodSpec,
    { assigner, topics }: Config,
    readonly startedAt: number,
  ) {
    this.name = `m${spec.who}`
    this.instance = spec.instance
    this.mayCrash = spec.isBroken ?? false
    this.topics = spec.topics ?? topics.map(([topic]) => topic)
    this.assigners = spec.assigners ?? (assigner === 'mixed' || assigner === 'changeover' ? [] : [assigner])
    this.isStock = this.assigners.every(name => name === 'stock')
  }

  /** If a consumer lists a third-party assigner, the package does not take over, and kafkajs runs its own loop. */
  get usesStockLoop() {
    return this.isStock || this.assigners.includes('foreign')
  }
  get mayHaveLost() {
    return this.mayBeEvictedUntil >= 0
  }
  get stopping() {
    return this.stopAt >= 0
  }
  get gone() {
    return this.killed || this.stoppedAt >= 0
  }
}

export class World<Pod extends PodFacts = PodFacts> extends Simulation {
  readonly config: Config
  readonly members: Pod[] = []
  readonly logs = new LogInvariants(this)
  readonly violations: { kind: string; text: string; at: number }[] = []
  /** The milestones of the scenario that have not been reached yet. */
  readonly unreached: Milestone[]
  /** The time at which all steps so far, such as a freeze, are over. Deadlines for recovery count from this time. */
  faultAt = 0
  hadFault = false
  stepCount = 0
  producing = true
  /** What to do at the first fact that matches a regular expression. */
  protected readonly triggers = new Set<{ pattern: string; run(): void }>()
  private readonly random: Random
  private readonly withProducer = new WeakSet<object>()

  constructor({ seed, config, reaches = [] }: Setup, modules: Modules, trace: Trace | undefined) {
    super({ ...config, seed, modules, trace })
    this.config = config
    this.group.issuesIds = config.issuesIds
    this.cluster.minSessionTimeout = config.minSessionTimeout
    this.unreached = [...reaches]
    this.random = createRandom(mix(seed, 7))
    for (const [topic, count] of config.topics) {
      this.cluster.grow(topic, count)
      this.startProducers(topic)
    }
    this.cluster.publish(0)
  }

  /** Logs a fact: what a broker or a step has done, or a message on one of the package's diagnostics channels. */
  override log(text: string) {
    super.log(text)
    for (const trigger of this.triggers) if (text.match(trigger.pattern) && this.triggers.delete(trigger)) trigger.run()
    const [next] = this.unreached
    const [pattern, by = Infinity] = typeof next === 'string' ? [next] : (next ?? [])
    if (pattern && this.clock.now <= by && text.match(pattern)) this.unreached.shift()
  }

  /** Logs what a member has written to its own log. No milestone can depend on such a text. */
  quote(text: string) {
    super.log(text)
  }

  /** Notes the first violation of each `kind`. If a member to blame runs stock kafkajs, the run does not fail. */
  fail(kind: string, text: string, ...blamed: (Pick<PodFacts, 'isStock'> | undefined)[]) {
    this.failAt(this.clock.now, blamed.some(member => member?.isStock) ? `stock kafkajs: ${kind}` : kind, text)
  }

  failAt(at: number, kind: string, text: string) {
    if (this.violations.some(violation => violation.kind === kind)) return
    this.quote(`VIOLATION ${kind}: ${text}`)
    this.violations.push({ kind, text, at })
  }

  /** The new records of truncated logs that are still to be handled. */
  skippedRecords() {
    return this.logs.skipped(({ topic, key }) => this.exists(key) && this.readers(topic).length > 0)
  }
  exists(key: string) {
    return this.cluster.partitions.some(partition => partition.key === key)
  }
  live() {
    return this.members.filter(member => !member.gone && !member.stopping)
  }
  /** The members that should be consuming: the live ones that have not crashed without a restart. */
  working() {
    return this.live().filter(({ crashed }) => !crashed || crashed.restart)
  }
  readers(topic: string) {
    return this.working().filter(({ topics }) => topics.includes(topic))
  }
  /** The coordinator's entry for a member, with its member id and assignment. */
  inGroup({ instance, name }: PodFacts) {
    return this.group.all.find(({ id }) => id.startsWith(`${instance ?? name}-`))
  }
  /** Whether the member's assignment at the coordinator contains the partition `key`, a name such as `orders-3`. */
  owns(member: PodFacts, key: string) {
    const entry = this.inGroup(member)
    return entry !== undefined && partitionsOf(entry.assignment).includes(key)
  }
  /** Whether the member may have lost its partitions without noticing. */
  mayBeZombie(member: PodFacts) {
    return member.gone || member.mayBeEvictedUntil >= this.clock.now
  }

  /** Notes that a member cannot reach the coordinator for `ms`. If it stops meanwhile, it may skip its last commit. */
  trouble(member: PodFacts, ms: number) {
    member.troubledUntil = Math.max(member.troubledUntil, this.clock.now + ms)
    if (member.stopping && !member.gone) this.recorder.note('cannotCommit', member)
  }

  /**
   * Notes that a member will be unresponsive for `ms`. If that is over half the session or rebalance timeout, the
   * coordinator may evict it. The member then has one more session timeout to find that out.
   */
  silence(member: PodFacts, ms: number) {
    const { clock, config } = this
    this.trouble(member, ms)
    // A member that hands over asks for a session of 6 s.
    const sessionMs = Math.min(config.sessionTimeout, member.isHandingOver ? 6000 : Infinity)
    if (ms <= Math.min(sessionMs, config.rebalanceTimeout) / 2) return
    // The wait for a lost response, at most 6 s, begins anew afterwards.
    const waitMs = clock.now < member.unansweredUntil ? 6000 : 0
    member.mayBeEvictedUntil = Math.max(member.mayBeEvictedUntil, clock.now + ms + waitMs + config.sessionTimeout)
    clock.at(member.mayBeEvictedUntil, null, 11, () => {
      if (clock.now >= member.mayBeEvictedUntil) this.recorder.note('noticed', member)
    })
  }

  /** Notes that a request or its response is lost. That delays the member until it has given the connection up. */
  lostRequest(member: PodFacts, api: string, { silently }: Loss) {
    const { clock, config } = this
    let ms = silently ? 6000 : 1000
    const isInRound = silently && ['JoinGroup', 'SyncGroup'].includes(api)
    if (isInRound) ms = Math.max(ms, config.sessionTimeout / 2)
    this.faultAt = Math.max(this.faultAt, clock.now + ms)
    // A commit gets 6 s, and heartbeats wait behind it. So a session of under 8 s may expire, as may the short one of
    // a hand-over: see docs/operations.md.
    const mayExpire = member.usesStockLoop || config.sessionTimeout < 8000 || (silently && member.isHandingOver)
    // A request of a round is repeated after half of the round's time, so a second loss uses up the rest.
    if (mayExpire || (isInRound && clock.now < member.unansweredUntil)) this.silence(member, ms)
    else this.trouble(member, ms)
    if (silently) member.unansweredUntil = clock.now + ms
  }

  /** Notes that the member has lost its session, which needs a cause: see `silence()`. */
  lostSession(member: PodFacts, reason: string) {
    this.recorder.note('expelled', member)
    if (member.mayBeEvictedUntil < this.clock.now)
      this.fail('session lost without a cause', `${member.name}: ${reason}`, member)
  }

  /** Starts a producer for each of the topic's partitions that lacks one. It writes at random intervals. */
  startProducers(topic: string) {
    const { clock, config, cluster, random } = this
    for (const partition of cluster.topics.get(topic) ?? []) {
      const produce = () => {
        if (!this.producing || cluster.partition(topic, partition.id) !== partition) return
        cluster.produce(topic, partition.id, random.chance(0.02) ? random.int(20, 150) : random.int(1, 4))
        clock.at(clock.now + config.producedEveryMs * random.between(0.1, 2), null, 5, produce)
      }
      if (!this.withProducer.has(partition)) produce()
      this.withProducer.add(partition)
    }
  }
}
