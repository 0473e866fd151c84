// What the members, the steps and the checks of one run of a scenario share.

import type { Excuse } from '../../../support/excuses'
import { Intervals } from '../../driver/intervals'
import { type Modules, type Outputs, Simulation } from '../../driver/simulation'
import { partitionsOf } from '../../kafka/protocol'
import { createRandom, mix, type Random } from '../../runtime/random'
import type { Config, Milestone, Setup } from './config'
import { includes, type Level } from './levels'
import type { Member } from './member'

/** Whom a violation is blamed on, and each excuse that it can have, with whether that applies. */
interface Circumstances {
  /** The lowest level at which it is a violation. The default is `safety`. */
  level?: Level
  member?: Pick<Member, 'usesStockLoop'> | undefined
  unless?: { [Name in Excuse]?: unknown }
  at?: number
}

export class World<Pod extends Member = Member> extends Simulation {
  readonly config: Config
  readonly members: Pod[] = []
  readonly violations: { kind: string; text: string; at: number }[] = []
  /** The milestones of the scenario that have not been reached yet. */
  readonly unreached: Milestone[]
  /** When a fault of a broker or a topic has affected every member. */
  readonly clusterFaults = new Intervals()
  /** The time at which all steps so far, such as a freeze, are over. Deadlines for recovery count from this time. */
  changedAt = 0
  stepCount = 0
  producing = true
  /** Until this time nothing is produced. */
  quietUntil = 0
  /** By partition and offset: the ms that a handler takes for a record. */
  readonly slowRecords = new Map<string, number>()
  /** What to do at the first fact that matches a regular expression. */
  protected readonly triggers = new Set<{ pattern: string; run(): void }>()
  private readonly random: Random
  private readonly withProducer = new WeakSet<object>()

  constructor({ seed, config, reaches = [] }: Setup, modules: Modules, outputs: Outputs) {
    super({ ...config, seed, modules, ...outputs })
    this.config = config
    this.group.issuesIds = config.issuesIds
    this.cluster.minSessionTimeout = config.minSessionTimeout
    this.cluster.saslLifetime = config.saslLifetime
    // Nothing predicts when random faults have an effect, or on whom.
    if (!this.judges('strict')) this.clusterFaults.add(0)
    this.unreached = [...reaches]
    this.random = createRandom(mix(seed, 7))
    for (const [topic, count] of config.topics) {
      this.cluster.grow(topic, count)
      this.startProducers(topic)
    }
    this.cluster.publish(0)
  }

  judges(level: Level) {
    return includes(this.config.level, level)
  }

  get callbackTimeoutMs() {
    return Math.min(this.config.sessionTimeout, this.config.rebalanceTimeout) / 2
  }

  /** What the network and a slow process can add to a few requests in a row. */
  get noiseMs() {
    return 2 * (this.config.cost?.[1] ?? 0) + 40 * this.config.latency[1] + 200
  }

  /** Logs a fact: what a broker or a step has done, or a message on one of the package's diagnostics channels. */
  override log(text: string) {
    super.log(text)
    this.transcript?.note(text)
    for (const trigger of this.triggers) if (text.match(trigger.pattern) && this.triggers.delete(trigger)) trigger.run()
    const [next] = this.unreached
    const [pattern, by = Infinity] = typeof next === 'string' ? [next] : (next ?? [])
    if (pattern && this.clock.now <= by && text.match(pattern)) this.unreached.shift()
  }

  /** Logs what a member has written to its own log. No milestone can depend on such a text. */
  quote(text: string) {
    super.log(text)
  }

  /** Notes the first violation of each kind that has no excuse. One of a stock member is printed, and fails no run. */
  fail(rule: string, text: string, { level = 'safety', member, unless = {}, at = this.clock.now }: Circumstances = {}) {
    const { recorder } = this
    if (!this.judges(level)) return
    if (Object.entries(unless).some(([name, applies]) => recorder.excuse(name as Excuse, applies))) return
    const kind = recorder.excuse('stock member', member?.usesStockLoop) ? `stock kafkajs: ${rule}` : rule
    if (this.violations.some(violation => violation.kind === kind)) return
    this.quote(`VIOLATION ${kind}: ${text}`)
    this.violations.push({ kind, text, at })
  }

  /** Notes that something has happened from which the group has to recover, and that it lasts for `ms`. */
  changed(ms = 0) {
    this.changedAt = Math.max(this.changedAt, this.clock.now + ms)
  }

  /** Notes a fault of one member, or without one, of the cluster. */
  fault(member: Member | undefined, ms = 0) {
    const faults = member?.faults ?? this.clusterFaults
    faults.add(this.clock.now, this.clock.now + ms)
    this.changed(ms)
  }

  /** Notes a fault that keeps the member from `broker`, or else from all brokers. */
  outage(member: Member, ms: number, broker?: number) {
    this.fault(member, ms)
    member.outages.push({ from: this.clock.now, until: this.clock.now + ms, broker })
  }

  isAnyDisturbed(since = this.clock.now) {
    return this.members.some(member => member.isDisturbed(since))
  }

  exists(key: string) {
    const at = key.lastIndexOf('-')
    return this.cluster.partition(key.slice(0, at), Number(key.slice(at + 1))) !== undefined
  }
  named(name: string | undefined) {
    return this.members.find(member => member.name === name)
  }
  /** The member to which the coordinator has given this member id. */
  memberOf(id: string) {
    return this.named(this.group.clientIds.get(id))!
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
  inGroup({ instance, name }: Member) {
    return this.group.all.find(({ id }) => id.startsWith(`${instance ?? name}-`))
  }
  /** Whether the member's assignment at the coordinator contains the partition `key`, a name such as `orders-3`. */
  owns(member: Member, key: string) {
    const entry = this.inGroup(member)
    return entry !== undefined && partitionsOf(entry.assignment).includes(key)
  }

  /** Starts a producer for each of the topic's partitions that lacks one. It writes at random intervals. */
  startProducers(topic: string) {
    const { clock, config, cluster, random } = this
    for (const partition of cluster.topics.get(topic) ?? []) {
      const produce = () => {
        if (!this.producing || cluster.partition(topic, partition.id) !== partition) return
        cluster.produce(topic, partition.id, random.chance(0.02) ? random.int(20, 150) : random.int(1, 4))
        clock.at(
          Math.max(clock.now, this.quietUntil) + config.producedEveryMs * random.between(0.1, 2),
          null,
          5,
          produce,
        )
      }
      if (!this.withProducer.has(partition)) produce()
      this.withProducer.add(partition)
    }
  }
}
