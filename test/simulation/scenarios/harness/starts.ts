// Checks where a partition without a committed offset starts, in scenarios with `Config.start`. Unless the service has
// sought, a member may read from the log's end. It may commit that end only when the service can no longer choose
// another start: onPartitionsAssigned has succeeded, and a GROUP_JOIN listener has had `listenerGraceMs`. Then it has to
// commit, and until then a cooperative member keeps the partition. A member without a listener takes that time too.
//
// The checker hears of each such start as of a seek to that end. It reports any other as lost or skipped records.
import { partitionKey, type RecordAt } from '../../../support/history'
import type { Exchange, Partition } from '../../kafka/cluster'
import { partitionsOf } from '../../kafka/protocol'
import type { Member } from './member'
import type { World } from './world'

/** The time that docs/maintainers/offsets.md guarantees a listener, from the event that has named a partition. */
const listenerGraceMs = 5000
/** How many records a partition has before the group starts. */
const backlog = 20

/** One assignment of a partition to a member. A time is Infinity until its event has happened. */
class Claim {
  /** When onPartitionsAssigned first succeeded, and when GROUP_JOIN first named the partition. */
  succeededAt = Infinity
  namedAt = Infinity
  /** How often onPartitionsAssigned was called. */
  calls = 0
  /** What the coordinator has last told the member. */
  hasNoOffset = false
  /** Whether the service has sought since its last query began. */
  hasSought = false
  constructor(
    readonly member: Member,
    readonly key: string,
    readonly since: number,
  ) {}
}

/** The end of a log, as a broker has told it to a member that has found no committed offset. */
interface End extends RecordAt {
  claim: Claim
  /** When the service sought instead. */
  overruledAt: number
  isUsed: boolean
}

export class Starts {
  /** By partition: the offset of the timestamp at which the service wants to begin. Some partitions have none. */
  readonly wanted = new Map<string, number>()
  private readonly claims: Claim[] = []
  private readonly ends: End[] = []
  private readonly seeks: { member: Member; key: string; offset: number }[] = []
  /** The partitions of each member's last assignment. */
  private readonly assigned = new Map<Member, readonly string[]>()
  /** By partition: a claim whose member has to commit its start. */
  private readonly settled = new Map<string, Claim>()

  constructor(private readonly sim: World) {
    if (!sim.config.start) return
    for (const { topic, id, key } of sim.cluster.partitions) {
      sim.cluster.produce(topic, id, backlog)
      if (id % 3 !== 1) this.wanted.set(key, backlog / 2)
    }
    /** The handler calls so far, by their `calledAt`, which no two calls share. */
    const calls = new Set<number>()
    sim.recorder.onStarted.push(call => {
      // A member asks for the log's end again when it checks a new leader. A record in mid-batch is no start.
      if (calls.has(call.calledAt)) return
      calls.add(call.calledAt)
      const end = this.endsAt(sim.named(call.member)!, call).find(end => end.overruledAt > call.calledAt)
      if (end) this.allow(end, call.calledAt)
    })
  }

  get hasListener() {
    const { listeners, start } = this.sim.config
    return listeners.GROUP_JOIN !== undefined || start?.in === 'listener'
  }

  // ---- What the service does

  /** Notes that onPartitionsAssigned has begun. Returns the function that ends it, by calling `respond`. */
  called(member: Member, keys: string[], respond: (() => void) | undefined) {
    for (const claim of this.claimsOf(member, keys)) if (claim.calls++ === 0) claim.succeededAt = Infinity
    return () => {
      respond?.()
      for (const claim of this.claimsOf(member, keys))
        claim.succeededAt = Math.min(claim.succeededAt, this.sim.clock.now)
    }
  }

  named(member: Member, keys: string[]) {
    for (const claim of this.claimsOf(member, keys)) claim.namedAt = Math.min(claim.namedAt, this.sim.clock.now)
  }

  queried(member: Member, keys: string[]) {
    for (const claim of this.claimsOf(member, keys)) claim.hasSought = false
  }

  sought(member: Member, key: string, offset: number) {
    this.seeks.push({ member, key, offset })
    for (const claim of this.claimsOf(member, [key])) claim.hasSought = true
    for (const end of this.ends.filter(({ claim }) => claim.member === member && claim.key === key))
      end.overruledAt = Math.min(end.overruledAt, this.sim.recorder.now())
  }

  /** The offset in the service's store: that of the first record that has not been handled. */
  storedOffset({ key }: Partition) {
    const finishers = this.sim.recorder.finishedBy(key)
    const gap = finishers.findIndex(name => !name)
    return gap < 0 ? finishers.length : gap
  }

  // ---- What the brokers see

  requested(member: Member, { api, request, sentAt }: Exchange) {
    if (api !== 'OffsetCommit') return
    for (const { topic, partitions } of request.topics)
      for (const { partition, offset } of partitions) this.checkCommit(member, { topic, partition, offset }, sentAt)
  }

  responded(member: Member, { api, request, response }: Required<Exchange>) {
    if (api === 'SyncGroup' && !response.error) this.gets(member, partitionsOf(response.assignment as Buffer))
    if (api === 'OffsetFetch')
      for (const { topic, partitions = [] } of response.topics ?? [])
        for (const { partition, offset } of partitions)
          for (const claim of this.claimsOf(member, [`${topic}-${partition}`])) claim.hasNoOffset = offset === -1
    if (api === 'ListOffsets')
      for (const { topic, partitions } of request.topics)
        for (const { partition, timestamp } of partitions) if (timestamp === -1) this.toldEnd(member, topic, partition)
  }

  private gets(member: Member, keys: readonly string[]) {
    const { sim } = this
    const before = member.isCooperative ? (this.assigned.get(member) ?? []) : []
    this.assigned.set(member, keys)
    for (const key of keys) {
      if (before.includes(key) && this.claimsOf(member, [key])[0]!.since > member.newAt) continue
      const previous = this.settled.get(key)?.member
      if (previous && previous !== member && sim.config.autoCommit && sim.group.offsets.get(key) < 0)
        sim.fail('start is not committed', `${key} moves from ${previous.name} to ${member.name}`, { level: 'strict' })
      const last = this.claims.findLast(claim => claim.key === key)
      if (last && last.member !== member && this.mustStay(last))
        sim.fail('start is not settled', `${key} moves from ${last.member.name} to ${member.name}`, { level: 'strict' })
      const claim = new Claim(member, key, sim.clock.now)
      this.claims.push(claim)
      // A revoked partition stays until its start is settled. If it is assigned back meanwhile, that start still holds.
      if (last?.member === member && member.isCooperative && this.chosenAt(last) === Infinity) {
        Object.assign(claim, { hasNoOffset: last.hasNoOffset, succeededAt: last.succeededAt })
        for (const end of this.ends) if (end.claim === last) end.claim = claim
      }
      if (sim.judges('strict')) this.awaitChoice(claim)
    }
  }

  /** A member may give a partition up early only if it stops, or its first onPartitionsAssigned has failed. */
  private mustStay(claim: Claim) {
    const { config, clock, group } = this.sim
    const { member, hasNoOffset, since } = claim
    const mayKeep =
      member.isCooperative && group.protocol === 'cooperative-sticky' && !member.stopping && !member.crashed
    const hasSucceeded = !config.callbacks.assigned || (Number.isFinite(claim.succeededAt) && claim.calls === 1)
    return config.autoCommit && hasNoOffset && mayKeep && hasSucceeded && clock.now < since + listenerGraceMs
  }

  /** Notes when the service has had its time to choose, if nothing has begun to take the partition away by then. */
  private awaitChoice(claim: Claim, notRunningAt = claim.since) {
    const { sim } = this
    const { member, key } = claim
    sim.clock.at(sim.clock.now + 200, null, 12, () => {
      if (member.stopping || !sim.owns(member, key) || this.claimsOf(member, [key])[0] !== claim) return
      // Without a listener the event cannot be seen. It comes with the assignment, or before run() resolves.
      const namedBy = member.ran ? notRunningAt : sim.clock.now
      const hasChosen = sim.clock.now > Math.max(this.chosenAt(claim), namedBy + listenerGraceMs) + sim.noiseMs
      if (hasChosen && sim.group.state === 'stable') this.expectCommit(claim)
      else this.awaitChoice(claim, namedBy)
    })
  }

  private expectCommit(claim: Claim) {
    const { sim } = this
    const { member, key } = claim
    const { generation } = sim.group
    this.settled.set(key, claim)
    sim.clock.at(sim.clock.now + sim.noiseMs, null, 12, () => {
      const isUndisturbed = sim.group.generation === generation && sim.group.state === 'stable' && !member.stopping
      if (isUndisturbed && sim.config.autoCommit && member.paused.size === 0 && sim.group.offsets.get(key) < 0)
        sim.fail('start is not committed', `${member.name} has settled that of ${key}`, { level: 'strict' })
    })
  }

  private toldEnd(member: Member, topic: string, partition: number) {
    const { cluster, clock, producing } = this.sim
    const log = cluster.partition(topic, partition)
    const [claim] = this.claimsOf(member, [partitionKey({ topic, partition })])
    if (!log || !claim?.hasNoOffset) return
    const overruledAt = claim.hasSought ? -Infinity : Infinity
    this.ends.push({ claim, topic, partition, offset: log.end, overruledAt, isUsed: false })
    if (!producing) clock.at(clock.now + 1, null, 5, () => cluster.produce(topic, partition, 1))
  }

  private checkCommit(member: Member, record: RecordAt, sentAt: number) {
    const { sim } = this
    const { offset } = record
    const key = partitionKey(record)
    const ends = this.endsAt(member, record)
    if (ends.length === 0 || sim.recorder.hasFinished(member, key, offset - 1)) return
    if (this.seeks.some(seek => seek.member === member && seek.key === key && seek.offset === offset)) return
    // The package's clock counts whole milliseconds.
    const end = ends.find(({ claim }) => this.chosenAt(claim) <= sentAt + 1)
    if (!end) sim.fail('start is committed too early', `${member.name} commits ${key}@${offset}, the log's end`)
    else if (end.overruledAt > sentAt) this.allow(end, sim.recorder.now())
  }

  // ---- The end of a run

  /** A record shows where a member has started. So each partition gets one now, and after each later start at its end. */
  heal() {
    const { cluster, config } = this.sim
    if (config.start) for (const { topic, id } of cluster.partitions) cluster.produce(topic, id, 1)
  }

  /** A partition of which the store lacks a record. A start at the log's end is no excuse for that. */
  storeLag() {
    const { sim } = this
    if (sim.config.start?.by !== 'store') return undefined
    return sim.cluster.partitions.find(each => sim.readers(each.topic).length > 0 && this.storedOffset(each) < each.end)
  }

  checkStore() {
    const partition = this.storeLag()
    if (partition) this.sim.fail('lost', `the store lacks ${partition.key}@${this.storedOffset(partition)}`)
  }

  private chosenAt({ succeededAt, namedAt, since }: Claim) {
    const hasCallback = this.sim.config.callbacks.assigned !== undefined
    return Math.max(hasCallback ? succeededAt : since, this.hasListener ? namedAt + listenerGraceMs : since)
  }

  /** Tells the checker that the member may start at this end, just before the time `at`. */
  private allow(end: End, at: number) {
    const { claim, topic, partition, offset, isUsed } = end
    end.isUsed = true
    if (!isUsed)
      this.sim.recorder.log.push({ type: 'seek', at: at - 1e-7, member: claim.member.name, topic, partition, offset })
  }

  private endsAt(member: Member, record: RecordAt) {
    const key = partitionKey(record)
    return this.ends.filter(
      ({ claim, offset }) => offset === record.offset && claim.member === member && claim.key === key,
    )
  }

  /** The member's latest claim to each of the partitions that it has ever been assigned. */
  private claimsOf(member: Member, keys: string[]) {
    return keys.flatMap(key => this.claims.findLast(claim => claim.member === member && claim.key === key) ?? [])
  }
}
