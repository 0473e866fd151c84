// The membership of one consumer group under Kafka's classic protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup and
// session expiry. The coordinator holds requests back until it can answer all of them: JoinGroups until every member
// has sent one, SyncGroups until the leader has. Each change of the membership ends in `changed`.
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../runtime/clock'
import { Deadlines } from '../runtime/deadlines'
import { mix, type Random } from '../runtime/random'
import { errors, type JoinRequest, type JoinResponse, type MemberIds, noBytes } from './protocol'
import { firstShared, type GroupMember, identityError, joinError, preferredProtocol, type SyncResponse } from './roster'

export interface MembershipOptions {
  clock: Clock
  random: Random
  log(text: string): void
  /** The broker setting group.initial.rebalance.delay.ms. */
  initialDelay: number
}
/** Learns what a checker of records has to know. */
export interface Observer {
  /** The group's assignments are stored. */
  saved(): void
  /** A member is removed that has not asked to leave: it was awaited in vain `since` then, or else has been fenced. */
  expelled(memberId: string, since?: number): void
  /** A JoinGroup with the same instance id has taken a static member's place. */
  replaced?(memberId: string, successorId: string): void
  /** A generation begins without a JoinGroup from a static member, which was awaited `since` then. */
  passedOver?(memberId: string, since: number): void
  /** The client `sender` has sent LeaveGroup for a member id. */
  leaveRequested?(memberId: string, sender: string, accepted: boolean): void
  /** A new coordinator has loaded an older generation than the members know. */
  generationLost(loaded: number): void
  /** The coordinator has failed or moved, or a new one has loaded the group. */
  coordinatorChanged?(isUp: boolean): void
}
export type MemberRequest = MemberIds & { generation: number }

/** How long a broker holds the first JoinGroup of a member before it gives that member up. */
const firstJoinLimitMs = 300_000
const stream = 17

/** The requests that await their response, by member id. As in Kafka, one that is replaced or dropped never gets it. */
class Held<Response> extends Map<string, (response: Response) => void> {
  answer(id: string, response: Response) {
    const reply = this.get(id)
    this.delete(id)
    reply?.(response)
  }
}

export abstract class Membership {
  state: 'empty' | 'preparing' | 'completing' | 'stable' = 'empty'
  generation = 0
  protocol: string | null = null
  leader: string | null = null
  readonly members = new Map<string, GroupMember>()
  /** The client id of each member id that was ever issued. */
  readonly clientIds = new Map<string, string>()
  observer?: Observer
  /** False for a coordinator that admits a new member at once, without MEMBER_ID_REQUIRED, as before Kafka 2.2. */
  issuesIds = true
  /** False for a coordinator that keeps the timeouts of a member's first JoinGroup, as before Kafka 3.3.2. */
  updatesTimeouts = true
  /** The topic setting max.message.bytes of __consumer_offsets. */
  maxBytes = Infinity
  /** By client id, the one that member ids show instead. The checks tell services apart by their real client ids. */
  readonly aliases = new Map<string, string>()
  /** The members of this generation that have not sent a SyncGroup yet. */
  pendingSync = new Set<string>()
  /** The time limit of the current `phase`, and one for each member id. */
  protected readonly deadlines: Deadlines
  /** The member ids that were sent with MEMBER_ID_REQUIRED (KIP-394), and have not been used in a JoinGroup yet. */
  readonly issuedIds = new Set<string>()
  private readonly joins = new Held<JoinResponse>()
  private readonly syncs = new Held<SyncResponse>()
  private arrivals = 0
  /** When the coordinator began to wait for the JoinGroups or the SyncGroups of this round. */
  private phaseBeganAt = 0
  /** True in the first rebalance of an empty group, which waits for more members even when all have joined. */
  private isGathering = false

  constructor(protected readonly options: MembershipOptions) {
    this.deadlines = new Deadlines(options.clock, stream)
  }

  /** Is called where a broker writes the group to __consumer_offsets. */
  protected abstract save(): void

  get all() {
    return [...this.members.values()]
  }

  /** The part of the stored group that its members decide. */
  get bytes() {
    const metadataOf = ({ protocols }: GroupMember) =>
      protocols.find(p => p.name === this.protocol)?.metadata ?? noBytes
    return this.all.reduce((bytes, member) => bytes + metadataOf(member).length + member.assignment.length, 0)
  }

  /** Whether a round has begun that this member has not joined yet. */
  waitsFor({ id }: GroupMember) {
    return this.state === 'preparing' && !this.joins.has(id)
  }

  join(request: JoinRequest, reply: (response: JoinResponse) => void) {
    const { memberId, instanceId, sessionTimeout, rebalanceTimeout, protocols } = request
    if (this.state !== 'empty' && !firstShared(this.all, protocols))
      return reply(joinError(errors.inconsistentProtocol, memberId))
    const id = memberId || this.newId(instanceId ?? this.aliases.get(request.clientId) ?? request.clientId)
    if (!memberId) this.clientIds.set(id, request.clientId)
    if (!memberId && !instanceId && this.issuesIds) {
      this.issuedIds.add(id)
      this.deadlines.set(id, sessionTimeout, () => this.withdraw(id, 'a pending member did not join again'))
      return reply(joinError(errors.memberIdRequired, id))
    }
    const terms = { id, sessionTimeout, rebalanceTimeout, protocols }
    const newTerms = this.updatesTimeouts ? terms : { id, protocols }
    const predecessor = memberId || !instanceId ? undefined : this.all.find(m => m.instanceId === instanceId)
    if (predecessor) return this.succeed(predecessor, { ...predecessor, ...newTerms, isNew: false }, reply)
    if (!memberId || this.issuedIds.delete(id)) {
      this.arrivals++
      this.enter({ ...terms, instanceId, isNew: true, assignment: noBytes }, firstJoinLimitMs)
      this.joins.set(id, reply)
      return this.changed(`${id} joins`)
    }
    const [error, member] = [identityError(this.all, request), this.members.get(id)]
    if (error || !member) return reply(joinError(error, id))
    // A repeated JoinGroup gets the previous response again, except that a stable group's leader asks to rebalance.
    const mayRepeat = this.state === 'completing' || (this.state === 'stable' && id !== this.leader)
    if (mayRepeat && isDeepStrictEqual(member.protocols, protocols)) return reply(this.generationFor(id))
    Object.assign(member, newTerms)
    this.joins.set(id, reply)
    this.changed(`${id} joins again`)
  }

  sync(request: MemberRequest & { assignments: Map<string, Buffer> }, reply: (response: SyncResponse) => void) {
    const { generation, memberId, assignments } = request
    const error = this.requestError(request) || (this.state === 'preparing' ? errors.rebalanceInProgress : 0)
    if (error) return reply({ error, assignment: noBytes })
    this.pendingSync.delete(memberId)
    if (this.state === 'stable') return reply({ error, assignment: this.members.get(memberId)!.assignment })
    this.syncs.set(memberId, reply)
    if (memberId !== this.leader) return
    // Kafka writes the assignment to __consumer_offsets before it responds, which takes 0.3 to 10 ms here.
    const { clock, random } = this.options
    clock.at(clock.now + random.logUniform(0.3, 10), null, stream, () => {
      if (this.state !== 'completing' || this.generation !== generation || !this.members.has(memberId)) return
      for (const member of this.all) member.assignment = assignments.get(member.id) ?? noBytes
      if (this.bytes > this.maxBytes) return this.failToStore()
      this.state = 'stable'
      this.save()
      for (const { id, assignment } of this.all) {
        this.syncs.answer(id, { error, assignment })
        this.renewSession(id)
      }
    })
  }

  heartbeat(request: MemberRequest) {
    const error = this.requestError(request)
    if (error) return error
    this.renewSession(request.memberId)
    return this.state === 'preparing' ? errors.rebalanceInProgress : 0
  }

  /** Without a member id, it removes the static member that has the instance id. */
  leave({ memberId, instanceId = null }: MemberIds, sender = '') {
    const ids = {
      memberId: memberId || (this.all.find(m => instanceId && m.instanceId === instanceId)?.id ?? ''),
      instanceId,
    }
    const isIssued = this.issuedIds.has(ids.memberId)
    const error = isIssued ? 0 : identityError(this.all, ids)
    this.observer?.leaveRequested?.(ids.memberId, sender, !error)
    if (isIssued) this.withdraw(ids.memberId, 'it left')
    else if (!error) this.evict(ids.memberId, 'it left')
    return error
  }

  protected requestError(request: MemberRequest) {
    return identityError(this.all, request) || (request.generation === this.generation ? 0 : errors.illegalGeneration)
  }

  protected enter(member: GroupMember, sessionMs?: number) {
    this.members.set(member.id, member)
    this.leader ??= member.id
    this.renewSession(member.id, sessionMs)
  }

  protected renewSession(id: string, ms?: number) {
    const member = this.members.get(id)
    if (!member) return
    const since = this.options.clock.now
    this.deadlines.set(id, ms ?? member.sessionTimeout, () => {
      // A member cannot send heartbeats while its JoinGroup or SyncGroup is held, so only a new one expires then.
      if (!member.isNew && (this.joins.has(id) || this.syncs.has(id))) return
      this.observer?.expelled(id, since)
      this.evict(id, 'its session ended')
    })
  }

  /** Forgets all members. Their held requests get `error`. */
  protected dissolve(error: number) {
    this.deadlines.clearAll()
    for (const { id } of this.all) this.refuse(id, error)
    for (const list of [this.members, this.issuedIds, this.pendingSync, this.joins, this.syncs]) list.clear()
  }

  /** A real broker appends a UUID. The package relies on the length of that suffix when it takes a member id apart. */
  private newId(prefix: string) {
    const digits = mix(this.options.random.next() * 2 ** 32, 1).toString(16)
    return `${prefix}-${digits.padStart(8, '0')}-0000-0000-0000-000000000000`
  }

  /** A static member has restarted, or a second process uses its instance id: it inherits the assignment (KIP-345). */
  private succeed(old: GroupMember, member: GroupMember, reply: (response: JoinResponse) => void) {
    const [{ id }, { leader }] = [member, this]
    this.log(`${id} takes the place of ${old.id}`)
    this.refuse(old.id, errors.fencedInstanceId)
    if (leader === old.id) this.leader = id
    this.observer?.expelled(old.id)
    this.observer?.replaced?.(old.id, id)
    this.drop(old.id)
    this.enter(member)
    if (this.state === 'stable' && preferredProtocol(this.all) === this.protocol) {
      this.save()
      // If the replaced member was the leader, the response names its old id as the leader and lists no members, so the
      // new member computes no assignment. KIP-814 changes this behaviour in JoinGroup v9.
      return reply({ ...this.generationFor(id), leader, members: [] })
    }
    this.joins.set(id, reply)
    const what =
      this.state === 'stable' ? 'changes the protocol of the group' : 'replaces a member that the leader plans for'
    this.changed(`${id} ${what}`)
  }

  private failToStore() {
    const waiting = [...this.syncs.values()]
    this.syncs.clear()
    this.changed('the group is too large to be stored')
    for (const reply of waiting) reply({ error: -1, assignment: noBytes })
  }

  private evict(id: string, reason: string) {
    this.log(`${id} is out: ${reason}`)
    this.joins.answer(id, joinError(errors.unknownMemberId))
    this.drop(id)
    this.changed(`${id} is out`)
  }

  private withdraw(id: string, reason: string) {
    this.log(`${id}: ${reason}`)
    this.drop(id)
    if (this.state === 'preparing') this.changed(reason)
  }

  private refuse(id: string, error: number) {
    this.joins.answer(id, joinError(error, id))
    this.syncs.answer(id, { error, assignment: noBytes })
  }

  private drop(id: string) {
    this.deadlines.clear(id)
    for (const list of [this.members, this.issuedIds, this.pendingSync, this.joins, this.syncs]) list.delete(id)
    if (this.leader === id) this.leader = this.anyOf([...this.members.keys()])
  }

  /** Kafka takes the first entry of a hash table for a new leader, so it can be any member, a newcomer too. */
  private anyOf(ids: string[]) {
    return ids.length > 1 ? this.options.random.pick(ids) : (ids[0] ?? null)
  }

  /** Starts a rebalance unless JoinGroups are being collected already, and ends the collection if none is missing. */
  private changed(reason: string) {
    if (this.state !== 'preparing') {
      this.log(`rebalance after generation ${this.generation}: ${reason}`)
      const syncing = this.state === 'completing' ? this.all : []
      this.isGathering = this.state === 'empty'
      this.state = 'preparing'
      if (this.isGathering) this.gather(this.rebalanceTimeout)
      else this.limitPhase(() => this.nextGeneration())
      // The answers come last, because each makes the broker read the next request of its connection at once.
      for (const member of syncing) {
        member.assignment = noBytes
        this.syncs.answer(member.id, { error: errors.rebalanceInProgress, assignment: noBytes })
      }
    }
    if (!this.isGathering && this.issuedIds.size === 0 && this.all.every(m => this.joins.has(m.id)))
      this.nextGeneration()
  }

  /** Waits one initial delay after another for as long as members keep arriving, but `leftMs` at most (KIP-134). */
  private gather(leftMs: number) {
    const [ms, before] = [Math.min(this.options.initialDelay, leftMs), this.arrivals]
    this.deadlines.set('phase', ms, () =>
      this.arrivals > before && leftMs > ms ? this.gather(leftMs - ms) : this.nextGeneration(),
    )
  }

  private nextGeneration() {
    this.deadlines.clear('phase')
    // Static members that have not joined stay until their session expires, but one of them cannot lead.
    for (const { id } of this.all.filter(m => !m.instanceId && !this.joins.has(m.id))) {
      this.log(`${id} did not join in time`)
      this.observer?.expelled(id, this.phaseBeganAt)
      this.drop(id)
    }
    const ids = [...this.members.keys()]
    const joined = ids.filter(id => this.joins.has(id))
    const leader = joined.find(id => id === this.leader) ?? this.anyOf(joined)
    if (!leader && ids.length > 0) return this.limitPhase(() => this.nextGeneration())
    for (const id of ids) if (!this.joins.has(id)) this.observer?.passedOver?.(id, this.phaseBeganAt)
    this.generation++
    this.leader = leader
    this.protocol = preferredProtocol(this.all)
    this.state = leader ? 'completing' : 'empty'
    if (!leader) return this.save()
    this.log(`generation ${this.generation} of ${ids.join(' ')}, led by ${leader}, protocol ${this.protocol}`)
    this.pendingSync = new Set(ids)
    this.limitPhase(() => {
      if (this.pendingSync.size === 0) return
      for (const id of this.pendingSync) {
        this.observer?.expelled(id, this.phaseBeganAt)
        this.drop(id)
      }
      this.changed('members did not sync in time')
    })
    for (const member of this.all) {
      member.isNew = false
      this.renewSession(member.id)
      this.joins.answer(member.id, this.generationFor(member.id))
    }
  }

  private generationFor(memberId: string): JoinResponse {
    const { generation, protocol, leader } = this
    const members = (memberId === leader ? this.all : []).map(({ id, instanceId, protocols }) => ({
      id,
      instanceId,
      metadata: protocols.find(p => p.name === protocol)?.metadata ?? noBytes,
    }))
    return { error: 0, generation, protocol, leader, memberId, members }
  }

  private get rebalanceTimeout() {
    return Math.max(0, ...this.all.map(m => m.rebalanceTimeout))
  }

  private limitPhase(onTimeout: () => void) {
    this.phaseBeganAt = this.options.clock.now
    this.deadlines.set('phase', this.rebalanceTimeout, onTimeout)
  }

  protected log(text: string) {
    this.options.log(`group: ${text}`)
  }
}
