// @ts-nocheck
// The simulated Kafka cluster: topics, partition leaders and replicas, and brokers that stop and start. Replication is not
// simulated: all replicas of a partition read from one `Log` object.
import { Broker } from './broker'
import { Log } from './log'

export class Cluster {
  /** For each topic name, the array of its partitions. A partition is a `Log` (log.ts) with the fields that `grow` adds. */
  topics = new Map()
  /** The Fetch requests that are long-polling at a broker: they wait until enough records arrive or their `maxWait` is over. */
  delayedFetches = new Set()
  /** Each broker's copy of the cluster metadata, by broker id. `publish` updates these copies, normally after a random delay. */
  images = new Map()
  version = 0
  /** By transactional id: the consumer offsets that an open transaction has sent. They take effect when the transaction commits. */
  transactions = new Map()
  /** Tests set an error code here to make brokers reject that kind of request. `group` means all requests to the coordinator. */
  refusals = { fetch: 0, commit: 0, group: 0, authentication: 0 }
  /** Until this virtual time the coordinator delays its Heartbeat responses. Tests set this to simulate a slow coordinator. */
  heartbeatsWaitUntil = 0
  /** The lifetime of a SASL session in ms, within which a client must authenticate again (KIP-368). 0 means unlimited. */
  saslLifetime = 0
  constructor({ clock, random, network, log, group, brokers, racks }) {
    Object.assign(this, { clock, random, network, log, group, coordinator: 1 })
    this.brokers = Array.from({ length: brokers }, (_, i) => new Broker(this, i + 1, racks ? `rack${i % racks}` : null))
    /** The replication factor. With racks it is 2, so that some racks can lack a partition and rack-aware assignment matters. */
    this.replication = racks ? Math.min(2, brokers) : brokers
    for (const broker of this.brokers) network.servers.set(`${broker.host}:${broker.port}`, broker)
    this.publish(0)
  }

  partition(topic, id) {
    return this.topics.get(topic)?.[id]
  }
  get partitions() {
    return [...this.topics.values()].flat()
  }
  liveBrokers() {
    return this.brokers.filter(b => b.up && !b.fenced)
  }

  grow(topic, count) {
    const partitions = this.topics.get(topic) ?? []
    this.topics.set(topic, partitions)
    while (partitions.length < count) {
      const leader = this.random.pick(this.liveBrokers().length ? this.liveBrokers() : this.brokers).id
      const replicas = Array.from({ length: this.replication }, (_, i) => ((leader - 1 + i) % this.brokers.length) + 1)
      const lag = this.random.logUniform(1, 300)
      const id = partitions.length
      partitions.push(Object.assign(new Log(), { topic, id, key: `${topic}-${id}`, leader, replicas, lag }))
    }
    this.publish()
  }

  deleteTopic(topic) {
    this.log(`${topic} is deleted`)
    this.topics.delete(topic)
    this.group.offsets.deleteTopic(topic)
    this.publish()
  }

  /** Sends the current metadata to all brokers: at once if `lag` is 0, and otherwise to each after a random 1 to 200 ms. */
  publish(lag) {
    const image = {
      version: ++this.version,
      alive: this.brokers.filter(b => !b.fenced).map(b => b.id),
      coordinator: this.coordinator,
      topics: new Map([...this.topics].map(([name, list]) => [name, list.map(p => p.leader)])),
    }
    for (const { id } of this.brokers) {
      const deliver = () => {
        if (this.images.get(id)?.version > image.version) return
        this.images.set(id, image)
        for (const fetch of [...this.delayedFetches]) if (fetch.broker.id === id) fetch.tryComplete()
      }
      if (lag === 0) deliver()
      else this.clock.at(this.clock.now + this.random.logUniform(1, 200), null, 31, deliver)
    }
  }

  /** Appends one batch of `count` records to a partition. `batch` holds further options for `Log.append` in log.ts. */
  produce(topic, id, count, batch) {
    const partition = this.partition(topic, id)
    partition.append({ ...batch, count, at: this.clock.now })
    const wakeFetches = () => {
      for (const fetch of [...this.delayedFetches]) if (fetch.wants(partition)) fetch.tryComplete()
    }
    wakeFetches()
    if (this.brokers.length > 1) this.clock.at(this.clock.now + partition.lag, null, 37, wakeFetches)
  }

  /** The log end offset at `broker` (an id). A follower is `lag` ms behind the leader, but never below the offset `synced`. */
  endAt({ leader, lag, batches, end, synced = 0 }, broker) {
    if (broker === leader) return end
    let last = batches.length - 1
    while (last >= 0 && batches[last].at + lag > this.clock.now) last--
    return Math.max(synced, last < 0 ? 0 : batches[last].base + batches[last].count)
  }

  /**
   * Stops broker `id`, unless that would leave a partition without a live replica.
   * - `clean`: other brokers take over as leader and coordinator before it stops. Otherwise they take over after `failOverMs`.
   * - `silent`: it stops responding without closing its connections. `frozen`: like `silent`, but it accepts new connections.
   * - `loseMs`: if the broker is the coordinator and the stop is not clean, the commits of the last `loseMs` ms are lost.
   */
  stop(id, { clean = false, silent = false, frozen = false, failOverMs, loseMs }) {
    const broker = this.brokers[id - 1]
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

  start(id) {
    const broker = this.brokers[id - 1]
    if ((broker.up && !broker.fenced) || this.clock.now < broker.backAt) return
    if (broker.shutdownTimer) broker.shutdownTimer.cancelled = true
    this.log(`broker ${id} is back`)
    this.hasBrokerReturned = true
    if (broker.isSilent) this.network.hostReturned(broker)
    broker.isSilent = false
    broker.up = true
    broker.fenced = false
    // If the coordinator's broker is back before another broker has taken over, it has still lost its memory. "Moving" the
    // coordinator to the same broker makes it load the group from its log again.
    if (this.coordinator === id) this.moveCoordinator(id)
    this.publish()
  }

  kill(broker) {
    broker.up = false
    this.network.brokerDied(broker)
    if (this.coordinator === broker.id) this.group.end()
  }

  /** Kills a broker and starts it again so soon that no other broker takes over its partitions. Returns the downtime in ms. */
  restart(id) {
    const broker = this.brokers[id - 1]
    const ms = this.random.logUniform(500, 5000)
    this.log(`broker ${id} is restarted, for ${Math.round(ms)} ms`)
    broker.backAt = this.clock.now + ms
    this.kill(broker)
    this.clock.at(broker.backAt, null, 33, () => this.start(id))
    return ms
  }

  moveCoordinator(id, loadMs = this.random.logUniform(5, 3000), loseMs = 0) {
    this.log(`the coordinator is broker ${id} now, loading for ${Math.round(loadMs)} ms`)
    this.coordinator = id
    this.movedAt = this.clock.now + loadMs
    this.group.failOver(loadMs, loseMs)
    this.publish()
  }

  moveLeader(partition, leader) {
    if (!partition.replicas.includes(leader) || !this.liveBrokers().some(b => b.id === leader)) return
    this.log(`${partition.key} is led by broker ${leader} now`)
    this.electLeader(partition, leader)
    this.publish()
  }

  /** Changes the leader. No records are lost, because setting `synced` makes every replica catch up to the end of the log. */
  electLeader(partition, leader) {
    Object.assign(partition, { leader, synced: partition.end })
  }
}
