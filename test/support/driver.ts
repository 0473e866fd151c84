/**
 * Drives a consumer group on a real broker: its topics, its traffic and its member processes. Integration tests, chaos
 * runs, the demo and `bench:deploy` all use it. CONTRIBUTING.md has an example.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import type { Admin } from 'kafkajs'
import { adminOf, askUntil, completeOwnership, movedBetween, type Owners, stableMembers } from './broker-view'
import type { Holding } from './figures'
import type { KafkaAddress } from './kafka/types'
import { Ledger, partitionKeys, type RecordAt } from './ledger'
import type { MemberConfig } from './member/protocol'
import { MemberProcess } from './member-process'
import { SteadyProducer } from './producer'
import { createTopics } from './topics'
import { now, say, seconds, Unrecoverable, until } from './wait'

/** Fields inherited from MemberConfig are every member's defaults. The default assigner is `cooperative-sticky`. */
export interface GroupOptions extends Partial<Omit<MemberConfig, 'topics'>> {
  /** Topics to create, with their partition counts. By default members subscribe to all of them. */
  topics: Record<string, number>
  /** How many records per second are produced, over all partitions. The default is 24; 0 starts no producer. */
  traffic?: number
  trafficEveryMs?: number
}

export type Settled = Awaited<ReturnType<GroupDriver['settled']>>

export class GroupDriver {
  /** Every process that the group has had, oldest first. A name can be used again when its process has exited. */
  readonly members: MemberProcess[] = []
  readonly ledger: Ledger
  readonly producer: SteadyProducer
  readonly admin: Admin
  readonly groupId: string
  private readonly deletedTopics = new Set<string>()
  private lastOwners: Owners = new Map()
  private settledAt = 0

  private constructor(
    readonly kafka: KafkaAddress,
    readonly options: GroupOptions,
    producer?: SteadyProducer,
  ) {
    const counts = new Map(Object.entries(options.topics))
    this.producer = producer ?? new SteadyProducer(kafka, counts, options.traffic, options.trafficEveryMs)
    this.ledger = new Ledger(this.producer.acked)
    this.admin = adminOf(kafka)
    this.groupId = options.groupId ?? `group-${randomUUID().slice(0, 8)}`
  }

  static async start(kafka: KafkaAddress, options: GroupOptions): Promise<GroupDriver> {
    const group = new GroupDriver(kafka, options)
    const { admin } = group
    try {
      await admin.connect()
      // listTopics() is retried, because it throws while a broker that just started lists no brokers in its metadata.
      const existing = await until('that the topics are listed', () => admin.listTopics())
      for (const topic of existing) ok(!(topic in options.topics), `another test uses the topic ${topic}`)
      await createTopics(admin, options.topics)
      await until('that the group has a coordinator', () => admin.describeGroups([group.groupId]))
      if (options.traffic === 0) return group
      group.producer.start()
      // A broker names the leaders of new partitions before it has created their logs.
      await until('that records are written', () => group.ledger.produced > 0)
      return group
    } catch (error) {
      await group.close()
      throw error
    }
  }

  /** Starts a second group that reads the same records, for a comparison. Closing either group stops the traffic. */
  async beside(changes: Partial<Omit<MemberConfig, 'topics'>> & { groupId: string }): Promise<GroupDriver> {
    const group = new GroupDriver(this.kafka, { ...this.options, ...changes }, this.producer)
    await group.admin.connect()
    return group
  }

  add(...names: string[]): Promise<MemberProcess[]> {
    return Promise.all(names.map(name => this.addWith(name)))
  }

  /**
   * Starts a member whose configuration is the group's defaults overridden by `changes`.
   * @param command the member's command line, to run another client than kafkajs (such as `javaMember()`).
   */
  async addWith(name: string, changes: Partial<MemberConfig> = {}, command?: string[]): Promise<MemberProcess> {
    ok(this.member(name)?.processState !== 'running', `there is a member ${name} already`)
    const config: MemberConfig = {
      assigner: 'cooperative-sticky',
      ...this.options,
      brokers: this.kafka.brokers,
      kafka: { ...this.kafka.credentials, ...this.options.kafka },
      groupId: this.groupId,
      clientId: name,
      topics: Object.keys(this.options.topics),
      ...changes,
    }
    const member = new MemberProcess(name, config, this.ledger, command)
    await member.call('create', { ...config, wallClockAheadMs: Date.now() - now() })
    this.members.push(member)
    member.run()
    return member
  }

  /** Raises a topic's partition count, and sends traffic to the new partitions too. */
  async grow(topic: string, count: number): Promise<void> {
    await askUntil(this.kafka, `that ${topic} has ${count} partitions`, async admin => {
      const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
      if (topics[0]!.partitions.length === count) return true
      await admin.createPartitions({ topicPartitions: [{ topic, count }] })
      return false
    })
    await this.producer.setPartitions(topic, count)
  }

  /** Stops a topic's traffic and deletes it. With `drain`, its records have to be handled first. */
  async deleteTopic(topic: string, { drain = true } = {}): Promise<void> {
    await this.producer.setPartitions(topic, 0)
    const isDrained = () => !this.ledger.missing().some(key => key.startsWith(`${topic}-`))
    if (drain) await until(`that ${topic} is drained`, isDrained)
    await askUntil(this.kafka, `that ${topic} is deleted`, async admin => {
      if (!(await admin.listTopics()).includes(topic)) return true
      await admin.deleteTopics({ topics: [topic] })
      return false
    })
    this.deletedTopics.add(topic)
  }

  get running(): MemberProcess[] {
    return this.members.filter(member => member.running)
  }

  member(name: string): MemberProcess {
    return this.members.findLast(member => member.name === name)!
  }

  /**
   * Waits until the broker reports a stable group of exactly the running members, each member reports the same
   * assignment as the broker, and every subscribed partition has one owner. In the result, `moved` counts the
   * partitions that changed owner since the previous call, and `rebalance` has the fields of the leader's log line.
   */
  async settled({ quiet = false } = {}) {
    const start = now()
    const explain = () => this.describe()
    const { owners, leader } = await until('a stable group', () => this.assertStable(), { explain })
    const moved = movedBetween(this.lastOwners, owners).length
    const print = quiet ? () => {} : say
    print(`${this.running.map(({ name }) => name)} stable after ${seconds(now() - start)}, moved ${moved}`)
    // Print the members' logs of lost partitions: an expired session usually explains why more moved than expected.
    for (const { name, logs } of this.members)
      for (const { at, fields, message } of logs)
        if (fields.event === 'partitions-lost' && at > this.settledAt) print(`${name}: ${message}`)
    this.lastOwners = owners
    this.settledAt = now()
    const rebalance = leader.logs.findLast(({ fields }) => fields.event === 'rebalance')?.fields
    return { owners, leader, protocol: leader.joins.at(-1)!.protocol, moved, rebalance }
  }

  /**
   * Waits until, by the members' own reports, all partitions are assigned and spread evenly. This replaces `settled()`
   * where the broker's view cannot be compared with the members': kafkajs' admin client cannot describe a group that
   * uses the KIP-848 protocol, and a librdkafka member does not report its member id.
   */
  balanced({ everyMs = 50 } = {}): Promise<Owners> {
    const isBalanced = async () => {
      const sizes = this.running.map(({ assignment }) => partitionKeys(assignment).length)
      return Math.max(...sizes) - Math.min(...sizes) <= 1 && this.reportedOwners()
    }
    return until('a balanced group', isBalanced, { everyMs, explain: () => this.describe() })
  }

  /** Adds a second member to a group of one and stops it again. Each time, half of the partitions have to move. */
  async visit(changes?: Partial<MemberConfig>, command?: string[]): Promise<MemberProcess> {
    const half = (await this.settled()).owners.size / 2
    const visitor = await this.addWith('visitor', changes, command)
    equal((await this.settled()).moved, half)
    await until('that the visitor handles records', () => this.ledger.handlings.some(call => call.member === 'visitor'))
    await visitor.stop()
    equal((await this.settled()).moved, half)
    await this.everyRecordOnce()
    for (const { crashes } of this.members) deepEqual(crashes, [])
    return visitor
  }

  /** Returns a record that was produced before `time` and that no handler has finished yet, if there is one. */
  backlog(time: number): RecordAt | undefined {
    const { acked, finished } = this.ledger
    for (const [key, record] of acked)
      if (record.at < time && !finished.has(key) && this.producer.topics.has(record.topic)) return record
    return undefined
  }

  /** Waits until the producer has written for another `ms` milliseconds, and all records until then are handled. */
  async caughtUp(ms: number): Promise<void> {
    const time = now() + ms
    const isCaughtUp = () => this.producer.ackedAt > time && !this.backlog(time)
    await until('that the backlog is handled', isCaughtUp, { everyMs: 200, explain: () => this.describe() })
  }

  /** Returns the assignments that the members have reported. */
  get assignments(): Holding[] {
    return this.members.flatMap(({ name, joins }) =>
      joins.map(({ at, assignment }) => ({ at, member: name, partitions: partitionKeys(assignment) })),
    )
  }

  /** Stops the traffic and waits until all records are handled. Fails if two handlers ran at once on one partition. */
  async nothingLost(): Promise<void> {
    await this.producer.stop()
    await this.ledger.nothingLost()
    say(`${this.ledger.produced} records, all handled; ${this.ledger.duplicates().length} more than once`)
    const overlaps = this.ledger.violations().filter(({ rule }) => rule === 'twoOwners')
    deepEqual(overlaps.slice(0, 3), [])
  }

  /**
   * Like `nothingLost()`, but fails for every rule of checker.ts. Stock kafkajs can leave handled records uncommitted
   * in a rebalance. `plainAsStock` judges the members with `defaultLoop`, which run the same loop, in the same way.
   */
  async everyRecordOnce({ plainAsStock = false } = {}): Promise<void> {
    await this.nothingLost()
    const mayLeaveUncommitted = (name: string) => {
      const { assigner, defaultLoop = false, run } = this.member(name).config
      return assigner === 'stock' || (plainAsStock && defaultLoop) || run?.autoCommit === false
    }
    deepEqual(this.ledger.violations(mayLeaveUncommitted).slice(0, 3), [])
  }

  async close(): Promise<void> {
    await this.producer.stop()
    await Promise.all(this.members.map(member => member.kill()))
    await this.admin.disconnect()
  }

  /** Returns the latest join, crashes and log lines of every member as text, to be included in error messages. */
  describe(): string {
    const lines = this.members.flatMap(({ name, processState, joins, crashes, failures, logs }) => {
      const reports = [joins.at(-1), ...crashes.slice(-2), ...failures, ...logs.slice(-6)]
      return [`${name} (${processState})`, ...reports.map(report => `  ${JSON.stringify(report)}`)]
    })
    return lines.join('\n')
  }

  private async assertStable(): Promise<{ owners: Owners; leader: MemberProcess }> {
    const { running } = this
    for (const { name, dead } of running) if (dead) throw new Unrecoverable(`${name} has crashed and will not restart`)
    for (const { name, memberId } of running) ok(memberId, `${name} has not joined`)
    for (const { memberId, assignment } of await stableMembers(this.admin, this.groupId, running.length)) {
      const member = running.find(each => each.memberId === memberId)
      ok(member, `${memberId} is not a running member`)
      deepEqual(partitionKeys(member.assignment), partitionKeys(assignment))
    }
    // After a change of leader, the assignments can already match while the new leader has not reported its join yet.
    // So the group counts as stable only once exactly one member reports that it is the leader.
    const leaders = running.filter(member => member.leader)
    const mostLeaders = this.kafka.quirks?.namesSeveralLeaders ? running.length : 1
    ok(leaders.length >= 1 && leaders.length <= mostLeaders, `${leaders.length} members report that they lead`)
    return { owners: await this.reportedOwners(), leader: leaders[0]! }
  }

  private reportedOwners(): Promise<Owners> {
    const topics = this.running.flatMap(({ config }) => config.topics).filter(topic => !this.deletedTopics.has(topic))
    return completeOwnership(this.admin, [...new Set(topics)], this.running)
  }
}
