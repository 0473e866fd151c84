/** A consumer group under test, with its topics, traffic and member processes. CONTRIBUTING.md has an example. */
import { deepEqual, ok } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import type { Admin } from 'kafkajs'
import { adminOf, completeOwnership, movedBetween, type Owners, stableMembers } from './broker-view'
import type { KafkaAddress } from './kafka/types'
import { Ledger, partitionKeys } from './ledger'
import { Member, type MemberConfig } from './member'
import { SteadyProducer } from './producer'
import { createTopics, topicsReady } from './topics'
import { now, say, seconds, Unrecoverable, until } from './wait'

/** The fields of MemberConfig are defaults for all members. The default assigner is `cooperative-sticky`. */
export interface GroupOptions extends Partial<Omit<MemberConfig, 'topics'>> {
  /** Topics to create, with their partition counts. By default members subscribe to all of them. */
  topics: Record<string, number>
  /** Records per second over all partitions; 0 for none. */
  traffic?: number
  /** The time between two Produce requests. */
  trafficEveryMs?: number
}

export interface Settled {
  owners: Owners
  leader: Member
  protocol: string
  /** How many partitions have changed their owner since the last call of `settled()`. */
  moved: number
  /** The fields of the leader's last `rebalance` log line, if the leader uses this package. */
  rebalance: Record<string, unknown> | undefined
}

export class Group {
  readonly members = new Map<string, Member>()
  readonly ledger = new Ledger()
  readonly producer: SteadyProducer
  readonly admin: Admin
  readonly groupId: string
  private readonly deletedTopics = new Set<string>()
  private lastOwners: Owners = new Map()
  private settledAt = 0

  private constructor(
    readonly kafka: KafkaAddress,
    private readonly options: GroupOptions,
  ) {
    const counts = new Map(Object.entries(options.topics))
    this.producer = new SteadyProducer(kafka, this.ledger, counts, options.traffic, options.trafficEveryMs)
    this.admin = adminOf(kafka)
    this.groupId = options.groupId ?? `group-${randomUUID().slice(0, 8)}`
  }

  static async start(kafka: KafkaAddress, options: GroupOptions): Promise<Group> {
    const group = new Group(kafka, options)
    const { admin } = group
    try {
      await admin.connect()
      // kafkajs' admin throws a TypeError while the metadata list no brokers yet.
      const existing = await until('that the topics are listed', () => admin.listTopics())
      for (const topic of existing) ok(!(topic in options.topics), `another test uses the topic ${topic}`)
      await createTopics(admin, options.topics)
      await until('that the group has a coordinator', () => admin.describeGroups([group.groupId]))
      if (options.traffic !== 0) await group.producer.start()
    } catch (error) {
      await group.close()
      throw error
    }
    return group
  }

  add(...names: string[]): Promise<Member[]> {
    return Promise.all(names.map(name => this.addWith(name)))
  }

  /** @param command starts a client other than kafkajs; see `Member.create`. */
  async addWith(name: string, changes: Partial<MemberConfig> = {}, command?: string[]): Promise<Member> {
    ok(!this.members.has(name), `there is a member ${name} already`)
    const config = {
      assigners: ['cooperative-sticky'],
      ...this.options,
      brokers: this.kafka.brokers,
      kafka: { ...this.kafka.credentials, ...this.options.kafka },
      groupId: this.groupId,
      clientId: name,
      topics: Object.keys(this.options.topics),
      ...changes,
    }
    const member = await Member.create(name, config, this.ledger, command)
    this.members.set(name, member)
    member.run()
    return member
  }

  /** Raises a topic's partition count, and sends traffic to the new partitions too. */
  async grow(topic: string, count: number): Promise<void> {
    await this.admin.createPartitions({ topicPartitions: [{ topic, count }] })
    await topicsReady(this.admin, { [topic]: count })
    this.producer.topics.set(topic, count)
    if (this.producer.running) await this.producer.restart()
  }

  /** Stops a topic's traffic, waits until its records are handled, and deletes it. */
  async deleteTopic(topic: string): Promise<void> {
    this.producer.topics.delete(topic)
    await until(`that ${topic} is drained`, () => !this.ledger.missing().some(key => key.startsWith(`${topic}-`)))
    await this.admin.deleteTopics({ topics: [topic] })
    this.deletedTopics.add(topic)
  }

  get running(): Member[] {
    return [...this.members.values()].filter(member => member.running)
  }

  member(name: string): Member {
    return this.members.get(name)!
  }

  /**
   * Waits until the broker reports a stable group of exactly the running members, each member reports the same
   * assignment as the broker, and every subscribed partition has one owner.
   */
  async settled({ everyMs = 50 } = {}): Promise<Settled> {
    const start = now()
    const explain = () => this.describe()
    const { owners, leader } = await until('a stable group', () => this.assertStable(), { everyMs, explain })
    const moved = movedBetween(this.lastOwners, owners).length
    say(`${this.running.map(({ name }) => name)} stable after ${seconds(now() - start)}, moved ${moved}`)
    // An expired session is the usual reason why more partitions have moved than a test expects.
    for (const { name, logs } of this.members.values())
      for (const { at, fields, message } of logs)
        if (fields.event === 'partitions-lost' && at > this.settledAt) say(`${name}: ${message}`)
    this.lastOwners = owners
    this.settledAt = now()
    const rebalance = leader.logs.findLast(({ fields }) => fields.event === 'rebalance')?.fields
    return { owners, leader, protocol: leader.joins.at(-1)!.protocol, moved, rebalance }
  }

  /**
   * Waits until the members report even shares of all partitions. Use it where `settled()` cannot work: kafkajs' admin
   * cannot describe a KIP-848 group, and a librdkafka member does not report its member id.
   */
  async balanced(): Promise<void> {
    const isBalanced = async () => {
      const sizes = this.running.map(({ assignment }) => partitionKeys(assignment).length)
      return Math.max(...sizes) - Math.min(...sizes) <= 1 && this.reportedOwners()
    }
    await until('a balanced group', isBalanced, { explain: () => this.describe() })
  }

  /** Stops the traffic and waits until all records are handled. Fails if two handlers ran at once on one partition. */
  async nothingLost(): Promise<void> {
    await this.producer.stop()
    await this.ledger.nothingLost()
    say(`${this.ledger.produced} records, all handled; ${this.ledger.duplicates().length} more than once`)
    deepEqual(this.ledger.overlaps().slice(0, 3), [])
  }

  /** As `nothingLost()`, and fails if a member handles a record that was committed before it joined. */
  async everyRecordOnce(): Promise<void> {
    await this.nothingLost()
    deepEqual(this.ledger.needlessDuplicates().slice(0, 3), [])
  }

  async close(): Promise<void> {
    await this.producer.stop().catch(() => {})
    await Promise.all([...this.members.values()].map(member => member.kill()))
    await this.admin.disconnect()
  }

  /** The last reports of every member, for error messages. */
  describe(): string {
    const lines = [...this.members.values()].flatMap(({ name, processState, joins, crashes, failures, logs }) => {
      const reports = [joins.at(-1), ...crashes.slice(-2), ...failures, ...logs.slice(-6)]
      return [`${name} (${processState})`, ...reports.map(report => `  ${JSON.stringify(report)}`)]
    })
    return lines.join('\n')
  }

  private async assertStable(): Promise<Pick<Settled, 'owners' | 'leader'>> {
    const { running } = this
    for (const { name, dead } of running) if (dead) throw new Unrecoverable(`${name} has crashed and will not restart`)
    const described = await stableMembers(this.admin, this.groupId, running.length)
    for (const { memberId, assignment } of described) {
      const member = running.find(each => each.memberId === memberId)
      ok(member, `${memberId} is not a running member`)
      deepEqual(partitionKeys(member.assignment), partitionKeys(assignment))
    }
    // A member whose assignment is unchanged may not have reported yet that it is the leader now.
    const leaders = running.filter(member => member.leader)
    ok(leaders.length === 1, `${leaders.length} members report that they lead`)
    return { owners: await this.reportedOwners(), leader: leaders[0]! }
  }

  private reportedOwners(): Promise<Owners> {
    const topics = this.running.flatMap(({ config }) => config.topics).filter(topic => !this.deletedTopics.has(topic))
    return completeOwnership(this.admin, [...new Set(topics)], this.running)
  }
}
