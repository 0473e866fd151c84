// The simulated Kafka cluster: topics, partition leaders and replicas, and brokers that stop and start. Replication is
// not simulated: all replicas of a partition read from one `Log` object.
import type { Clock } from '../runtime/clock'
import type { Link, Network } from '../runtime/network'
import type { Random } from '../runtime/random'
import { Broker } from './broker'
import type { Coordinator } from './coordinator'
import type { SessionRules } from './fetch-sessions'
import { type BatchOptions, Log } from './log'
import type { TopicOffsets } from './offsets'
import { type ApiName, errors, type Request, type Response } from './protocol'

export class Partition extends Log {
  /** The name `topic-id`. */
  readonly key: string
  /** Every replica has the log at least up to this offset. */
  synced = 0
  /** The brokers that no longer replicate the partition, each with the end of its log. */
  readonly stuckAt = new Map<number, number>()
  /** `lag` is how many ms the followers are behind the leader. */
  constructor(
    readonly topic: string,
    readonly id: number,
    public leader: number,
    readonly replicas: number[],
    public lag: number,
  ) {
    super()
    this.key = `${topic}-${id}`
  }
}

/** A Fetch request, as far as the cluster needs it. fetch.ts implements it. */
export interface PendingFetch {
  readonly broker: Broker
  wants(partition: Partition): boolean
  tryComplete(): void
}

export type FetchedPartition = { partition: number; end: number; readReplica: number; records: Buffer }

/** A request that has reached a broker and, once the broker has sent it, its response. */
export type Exchange = {
  [Name in ApiName]: { api: Name; link: Link; sentAt: number; request: Request<Name>; response?: Response<Name> }
}[ApiName]

export type StopOptions = { clean?: boolean; silent?: boolean; frozen?: boolean; failOverMs?: number; loseMs?: number }

export class Cluster {
  /** For each topic name, the array of its partitions. */
  readonly topics = new Map<string, Partition[]>()
  /** The Fetch requests long-polling at a broker: they wait until enough records arrive or their `maxWait` is over. */
  readonly delayedFetches = new Set<PendingFetch>()
  private version = 0
  /** By transactional id: the offsets that an open transaction has sent. They take effect after it commits. */
  readonly transactions = new Map<string, TopicOffsets[]>()
  /** Tests set an error code here so brokers reject that kind of request. `group` means all coordinator requests. */
  refusals = { fetch: 0, commit: 0, transaction: 0, join: 0, heartbeat: 0, group: 0, authentication: 0 }
  /** Until this virtual time the coordinator delays its Heartbeat responses. This simulates a slow coordinator. */
  heartbeatsWaitUntil = 0
  /** Until this virtual time the coordinator stores commits but does not respond, as if it waited for a dead replica. */
  commitsWaitUntil = 0
  /** A SASL session's lifetime in ms, within which a client must authenticate again (KIP-368). 0 means unlimited. */
  saslLifetime = 0
  /** The broker setting group.min.session.timeout.ms. */
  minSessionTimeout = 0
  /** The reason that brokers give with `refusals.authentication`. */
  authenticationMessage = 'Invalid username or password'
  /** Whether brokers offer DescribeGroups. */
  describesGroups = true
  /** Changes the group in a DescribeGroups response. */
  distortGroup?: <Group extends { members: object[] }>(group: Group) => Group
  /** Changes each partition of a Fetch response, as Apache Kafka never would. Returning null leaves it out. */
  distortFetch?: ((partition: FetchedPartition, broker: Broker) => FetchedPartition | null) | undefined
  /** The error of a Fetch at a broker that has no replica of the partition. Kafka 2.4 gives REPLICA_NOT_AVAILABLE. */
  noReplicaError = errors.notLeader
  /** If positive, the client exceeds its quota: a Fetch gets no partition, and this throttle time (KIP-219). */
  fetchThrottleMs = 0
  readonly sessionRules: SessionRules = { slots: 1000, evictionChance: 0.01, isFair: true }
  /** Whether brokers respond to a Fetch at once, whatever its `maxWait`. */
  ignoresMaxWait = false
  /** By API, the highest version that brokers offer, if that is lower than in protocol.ts. */
  maxVersions: Partial<Record<ApiName, number>> = {}
  /** Whether brokers offer OffsetForLeaderEpoch, as Kafka does since 2.3. */
  knowsEpochs = true
  /** Replaces fields of each partition in the responses to OffsetForLeaderEpoch. */
  distortEpochEnd?: { error?: number; epoch?: number; end?: number }
  /** The same for a ListOffsets that asks for the log's end, of which a new leader may be unsure (KIP-207). */
  distortLatest?: { error?: number; offset?: number } | undefined
  onTruncate?: (partition: Partition) => void
  /** Is told of each request as it reaches a broker, and again with its response. */
  onExchange?: (exchange: Exchange) => void
  /** Whether each response to a Fetch is logged, and not only its errors. */
  logsFetches = false
  /** The id of the broker that is the group coordinator. */
  coordinator = 1
  /** The virtual time at which the latest new coordinator has loaded the group. */
  movedAt?: number
  readonly brokers: Broker[]
  /** The replication factor. With racks it is 2, so that some racks can lack a partition and racks matter. */
  private readonly replication: number

  constructor(
    readonly clock: Clock,
    readonly random: Random,
    readonly network: Network,
    readonly group: Coordinator,
    readonly log: (text: string) => void,
    { brokers, racks }: { brokers: number; racks?: number | undefined },
  ) {
    this.brokers = Array.from({ length: brokers }, (_, i) => new Broker(i + 1, racks ? `rack${i % racks}` : null))
    this.replication = racks ? Math.min(2, brokers) : brokers
    for (const broker of this.brokers) network.servers.set(`${broker.host}:${broker.port}`, broker)
    this.publish(0)
  }

  broker(id: number) {
    return this.brokers[id - 1]!
  }
  partition(topic: string, id: number) {
    return this.topics.get(topic)?.[id]
  }
  get partitions() {
    return [...this.topics.values()].flat()
  }
  liveBrokers() {
    return this.brokers.filter(b => b.up && !b.fenced)
  }

  /** The error code with which `broker` rejects a request for a partition's leader, or 0 if it is that leader. */
  leaderError(broker: Broker, topic: string, id: number) {
    const leader = broker.image.topics.get(topic)?.[id]
    const partition = this.partition(topic, id)
    if (leader === undefined || !partition) return errors.unknownTopicOrPartition
    return leader === broker.id && (partition.leader === broker.id || broker.trustsItsImage) ? 0 : errors.notLeader
  }

  /** The error code with which `broker` rejects a request that names another leader epoch than its own (KIP-320). */
  epochError(broker: Broker, topic: string, id: number, epoch: number) {
    const own = broker.image.epochs.get(topic)?.[id] ?? epoch
    if (epoch < 0 || epoch === own) return 0
    return epoch < own ? errors.fencedLeaderEpoch : errors.unknownLeaderEpoch
  }

  /** The error code with which `broker` rejects a request for the group coordinator, or 0 if it serves it. */
  groupError(broker: Broker) {
    return this.coordinator === broker.id ? this.refusals.group : errors.notCoordinator
  }

  /** Whether a transaction has sent an offset for the partition, and is open or has no markers yet. */
  isInTransaction(topic: string, id: number) {
    const pending = [...this.transactions.values(), ...this.group.offsets.unmarked].flat()
    return pending.some(each => each.topic === topic && each.partitions.some(({ partition }) => partition === id))
  }

  grow(topic: string, count: number) {
    const partitions = this.topics.get(topic) ?? []
    this.topics.set(topic, partitions)
    while (partitions.length < count) {
      const leader = this.random.pick(this.liveBrokers().length ? this.liveBrokers() : this.brokers).id
      const replicas = Array.from({ length: this.replication }, (_, i) => ((leader - 1 + i) % this.brokers.length) + 1)
      const lag = this.random.logUniform(1, 300)
      partitions.push(new Partition(topic, partitions.length, leader, replicas, lag))
    }
    this.publish()
  }

  deleteTopic(topic: string) {
    this.log(`${topic} is deleted`)
    this.topics.delete(topic)
    this.group.offsets.deleteTopic(topic)
    this.publish()
  }

  /** Sends the current metadata to all brokers: at once if `lag` is 0, otherwise to each after a random 1 to 200 ms. */
  publish(lag?: 0) {
    const image = {
      version: ++this.version,
      alive: this.brokers.filter(b => !b.fenced).map(b => b.id),
      coordinator: this.coordinator,
      topics: new Map([...this.topics].map(([name, list]) => [name, list.map(p => p.leader)])),
      epochs: new Map([...this.topics].map(([name, list]) => [name, list.map(p => p.epoch)])),
    }
    for (const broker of this.brokers) {
      const deliver = () => {
        if (broker.image.version > image.version) return
        broker.image = image
        for (const fetch of [...this.delayedFetches]) if (fetch.broker === broker) fetch.tryComplete()
      }
      if (lag === 0) deliver()
      else this.clock.at(this.clock.now + this.random.logUniform(1, 200), null, 31, deliver)
    }
  }

  /** Appends one batch of `count` records to a partition. `batch` holds further options for `Log.append` in log.ts. */
  produce(topic: string, id: number, count: number, batch?: BatchOptions) {
    const partition = this.partition(topic, id)!
    partition.append({ count, at: this.clock.now, ...batch })
    const wakeFetches = () => {
      for (const fetch of [...this.delayedFetches]) if (fetch.wants(partition)) fetch.tryComplete()
    }
    wakeFetches()
    if (this.brokers.length > 1) this.clock.at(this.clock.now + partition.lag, null, 37, wakeFetches)
  }

  /** The log end offset at `broker` (an id). A follower trails the leader by `lag` ms, but is never below `synced`. */
  endAt({ leader, lag, batches, end, synced, stuckAt }: Partition, broker: number) {
    if (broker === leader) return end
    if (stuckAt.has(broker)) return stuckAt.get(broker)!
    const last = batches.findLast(({ at }) => at + lag <= this.clock.now)
    return Math.max(synced, last ? last.base + last.count : 0)
  }

  /**
   * Stops broker `id`, unless that would leave a partition without a live replica.
   * - `clean`: others take over as leader and coordinator before it stops. Otherwise they do so after `failOverMs`.
   * - `silent`: it stops responding but keeps its connections. `frozen`: like `silent`, but accepts new connections.
   * - `loseMs`: if the broker is the coordinator and the stop is unclean, the commits of the last `loseMs` ms are lost.
   */
  stop(id: number, { clean = false, silent = false, frozen = false, failOverMs = 0, loseMs }: StopOptions) {
    const broker = this.broker(id)
    const left = this.liveBrokers().filter(b => b !== broker)
    const isLastReplica = this.partitions.some(p => !left.some(b => p.replicas.includes(b.id)))
    if (!this.liveBrokers().includes(broker) || left.length === 0 || isLastReplica) return
    this.log(`broker ${id} ${frozen ? 'freezes' : `goes down${clean ? ' cleanly' : silent ? ' with its host' : ''}`}`)
    broker.isSilent = silent || frozen
    broker.isFrozen = frozen
    const down = () => this.kill(broker)
    const replace = () => {
      broker.fenced = true
      const successors = this.liveBrokers()
      if (successors.length === 0) return
      for (const p of this.partitions)
        if (p.leader === id) this.electLeader(p, (successors.find(b => p.replicas.includes(b.id)) ?? broker).id)
      if (this.coordinator === id) this.moveCoordinator(this.random.pick(successors).id, undefined, clean ? 0 : loseMs)
      this.publish()
    }
    if (clean) {
      replace()
      broker.shutdownTimer = this.clock.at(this.clock.now + this.random.between(50, 1500), null, 33, down)
    } else {
      down()
      this.clock.at(this.clock.now + failOverMs, null, 33, () => {
        if (!broker.up) replace()
      })
    }
  }

  start(id: number) {
    const broker = this.broker(id)
    if ((broker.up && !broker.fenced) || this.clock.now < broker.backAt) return
    this.clock.cancel(broker.shutdownTimer)
    this.log(`broker ${id} is back`)
    if (broker.isSilent) this.network.hostReturned(broker)
    broker.isSilent = false
    broker.up = true
    broker.fenced = false
    // If the coordinator's broker is back before another broker has taken over, it has still lost its memory. "Moving"
    // the coordinator to the same broker makes it load the group from its log again.
    if (this.coordinator === id) this.moveCoordinator(id)
    this.publish()
  }

  kill(broker: Broker) {
    broker.up = false
    broker.sessions.clear()
    this.network.brokerDied(broker)
    if (this.coordinator === broker.id) this.group.end()
  }

  /** Kills a broker and restarts it so soon that no other one takes over its partitions. Returns the downtime in ms. */
  restart(id: number) {
    const broker = this.broker(id)
    const ms = this.random.logUniform(500, 5000)
    this.log(`broker ${id} is restarted, for ${Math.round(ms)} ms`)
    broker.backAt = this.clock.now + ms
    this.kill(broker)
    this.clock.at(broker.backAt, null, 33, () => this.start(id))
    return ms
  }

  moveCoordinator(id: number, loadMs = this.random.logUniform(5, 3000), loseMs = 0) {
    this.log(`the coordinator is broker ${id} now, loading for ${Math.round(loadMs)} ms`)
    this.coordinator = id
    this.movedAt = this.clock.now + loadMs
    this.group.failOver(loadMs, loseMs)
    this.publish()
  }

  mayLead({ replicas }: Partition, broker: number) {
    return replicas.includes(broker) && this.liveBrokers().some(({ id }) => id === broker)
  }

  moveLeader(partition: Partition, leader: number) {
    if (!this.mayLead(partition, leader)) return
    this.log(`${partition.key} is led by broker ${leader} now`)
    this.electLeader(partition, leader)
    this.publish()
  }

  /** An unclean election: `leader` takes over, and has the log only up to the batch that contains `offset`. */
  truncate(partition: Partition, offset: number, leader = partition.leader) {
    partition.truncate(offset)
    this.log(`${partition.key} is truncated to ${partition.end}, and led by broker ${leader}`)
    this.electLeader(partition, leader)
    this.onTruncate?.(partition)
    this.publish()
  }

  /** Changes the leader. No records are lost, as setting `synced` makes every replica catch up to the log's end. */
  private electLeader(partition: Partition, leader: number) {
    Object.assign(partition, { leader, synced: partition.end, epoch: partition.epoch + 1 })
  }
}
