// @ts-nocheck
// The membership of one consumer group, as the coordinator keeps it: JoinGroup, SyncGroup, Heartbeat, LeaveGroup and session
// expiry. Follows Kafka 4.x's classes ClassicGroup and GroupMetadataManager.
import { mix } from '../runtime/random'
import { errors } from './protocol'
import { chooseProtocol, hasCommonProtocol, sameProtocols } from './voting'

const newMemberJoinTimeout = 300_000
export const noBytes = Buffer.alloc(0)
const noGeneration = { generation: -1, protocol: '', leader: '', members: [] }
export const joinError = (error, memberId = '') => ({ ...noGeneration, error, memberId })

export class Group {
  state = 'empty'
  previousState = 'empty'
  generation = 0
  protocol = null
  leader = null
  members = new Map()
  /** When each member last left or expired, by instance id or else member id. The checks use it to excuse partition moves. */
  removedAt = new Map()
  /** The current member id of each static member, by its group.instance.id (KIP-345). */
  staticMembers = new Map()
  /** Member ids sent with MEMBER_ID_REQUIRED (KIP-394) and not yet used in a JoinGroup. Each maps to its expiry timer. */
  pending = new Map()
  pendingSync = new Set()
  newMemberAdded = false

  constructor({ clock, random, log, initialDelay }) {
    Object.assign(this, { clock, random, log, initialDelay })
  }

  /** Called where Kafka writes the group to __consumer_offsets. The subclass `Coordinator` implements this method. */
  save() {}

  after(ms, run) {
    return this.clock.at(this.clock.now + ms, null, 17, run)
  }
  transitionTo(state) {
    this.previousState = this.state
    this.state = state
  }
  get all() {
    return [...this.members.values()]
  }
  get rebalanceTimeout() {
    return Math.max(0, ...this.all.map(m => m.rebalanceTimeout))
  }

  // ---- JoinGroup

  join({ clientId, memberId, instanceId, sessionTimeout, rebalanceTimeout, protocols }, reply) {
    if (this.state !== 'empty' && !hasCommonProtocol(this.all, protocols))
      return reply(joinError(errors.inconsistentProtocol, memberId))
    const settings = { sessionTimeout, rebalanceTimeout, protocols }
    if (!memberId) {
      const random = mix(this.random.next() * 2 ** 32, 1)
        .toString(16)
        .padStart(8, '0')
      // A real broker appends a UUID to the client id or instance id. The package relies on the length of that suffix when it
      // takes a member id apart, so the simulated suffix has the same format.
      const id = `${instanceId ?? clientId}-${random}-0000-0000-0000-000000000000`
      if (this.staticMembers.has(instanceId)) return this.replace(instanceId, id, settings, reply)
      if (instanceId) return this.add(id, instanceId, settings, reply)
      this.pending.set(
        id,
        this.after(sessionTimeout, () => this.removePending(id, 'a pending member did not join again')),
      )
      return reply(joinError(errors.memberIdRequired, id))
    }
    if (this.pending.has(memberId)) return this.add(memberId, null, settings, reply)
    const error = this.memberError(memberId, instanceId)
    if (error) return reply(joinError(error, memberId))
    const member = this.members.get(memberId)
    const same = sameProtocols(member.protocols, protocols)
    if (this.state === 'completing' && same) return reply(this.joinResponse(member))
    if (this.state === 'stable' && memberId !== this.leader && same) return reply(this.joinResponse(member))
    // `joining` is the callback that responds to the member's waiting JoinGroup. If an earlier JoinGroup is still waiting, its
    // callback is overwritten, so that request never gets a response, as in Kafka.
    Object.assign(member, settings, { joining: reply })
    this.rebalanceOrComplete(`${memberId} joins again`)
  }

  /** Checks the member id and instance id of a request. Returns UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, or 0 if they are valid. */
  memberError(memberId, instanceId) {
    if (instanceId && !this.staticMembers.has(instanceId)) return errors.unknownMemberId
    if (instanceId && this.staticMembers.get(instanceId) !== memberId) return errors.fencedInstanceId
    return this.members.has(memberId) ? 0 : errors.unknownMemberId
  }

  add(id, instanceId, settings, reply) {
    if (this.state === 'preparing' && this.previousState === 'empty') this.newMemberAdded = true
    if (this.pending.has(id)) this.pending.get(id).cancelled = true
    this.pending.delete(id)
    const member = { id, instanceId, ...settings, joining: reply, syncing: null, isNew: true, assignment: noBytes }
    this.members.set(id, member)
    if (instanceId) this.staticMembers.set(instanceId, id)
    this.leader ??= id
    this.renewSession(member, newMemberJoinTimeout)
    this.rebalanceOrComplete(`${id} joins`)
  }

  /**
   * Handles a JoinGroup without a member id whose instance id is already in the group: the static member has restarted, or a second
   * process uses its instance id. The new member `id` inherits the old member's assignment, and the old member id is fenced.
   */
  replace(instanceId, id, settings, reply) {
    const old = this.members.get(this.staticMembers.get(instanceId))
    const leader = this.leader
    this.log(`group: ${id} takes the place of ${old.id}`)
    old.joining?.(joinError(errors.fencedInstanceId, old.id))
    this.respondToSync(old, errors.fencedInstanceId)
    this.remove(old)
    const member = { ...old, ...settings, id, joining: reply, syncing: null, timer: null }
    this.members.set(id, member)
    this.staticMembers.set(instanceId, id)
    if (leader === old.id) this.leader = id
    this.renewSession(member)
    if (this.state === 'completing') return this.prepare(`${id} replaces a member that the leader plans for`)
    if (this.state === 'preparing') return this.maybeComplete()
    if (chooseProtocol(this.all) !== this.protocol) return this.prepare(`${id} changes the protocol of the group`)
    this.save()
    member.joining = null
    // If the replaced member was the leader, the response names its old id as the leader and lists no members, so the
    // new member computes no assignment. KIP-814 changes this behaviour in JoinGroup v9.
    reply({ ...this.joinResponse(member), leader, members: [] })
  }

  rebalanceOrComplete(reason) {
    if (this.state === 'preparing') this.maybeComplete()
    else this.prepare(reason)
  }

  prepare(reason) {
    this.log(`group: rebalance after generation ${this.generation}: ${reason}`)
    if (this.state === 'completing')
      for (const member of this.all) {
        member.assignment = noBytes
        this.respondToSync(member, errors.rebalanceInProgress)
      }
    if (this.syncTimer) this.syncTimer.cancelled = true
    const initial = this.state === 'empty'
    this.transitionTo('preparing')
    if (initial) {
      const left = Math.max(this.rebalanceTimeout - this.initialDelay, 0)
      this.joinTimer = this.after(this.initialDelay, () => this.initialRound(this.initialDelay, left))
    } else if (this.allJoined()) this.complete()
    else this.joinTimer = this.after(this.rebalanceTimeout, () => this.complete())
  }

  initialRound(delay, left) {
    if (!this.newMemberAdded || left === 0) return this.complete()
    this.newMemberAdded = false
    const next = Math.min(this.initialDelay, left)
    this.joinTimer = this.after(next, () => this.initialRound(next, Math.max(left - delay, 0)))
  }

  allJoined() {
    return this.pending.size === 0 && this.all.every(m => m.joining)
  }
  maybeComplete() {
    if (this.state === 'preparing' && this.previousState !== 'empty' && this.allJoined()) this.complete()
  }

  complete() {
    if (this.joinTimer) this.joinTimer.cancelled = true
    for (const member of this.all) {
      // Remove the members that have not sent a JoinGroup in time. Static members stay until their session expires.
      if (member.joining || member.instanceId) continue
      this.log(`group: ${member.id} did not join in time`)
      this.remove(member)
    }
    if (this.members.size > 0 && !this.members.get(this.leader)?.joining) {
      const next = this.all.find(m => m.joining)
      if (!next) {
        this.joinTimer = this.after(this.rebalanceTimeout, () => this.complete())
        return
      }
      this.leader = next.id
    }
    this.generation++
    if (this.members.size === 0) {
      this.transitionTo('empty')
      this.protocol = this.leader = null
      return this.save()
    }
    this.protocol = chooseProtocol(this.all)
    this.transitionTo('completing')
    const ids = [...this.members.keys()].join(' ')
    this.log(`group: generation ${this.generation} of ${ids}, led by ${this.leader}, protocol ${this.protocol}`)
    this.pendingSync = new Set(this.members.keys())
    for (const member of this.all) {
      member.isNew = false
      this.renewSession(member)
      const { joining } = member
      member.joining = null
      joining?.(this.joinResponse(member))
    }
    const { generation } = this
    this.syncTimer = this.after(this.rebalanceTimeout, () => {
      if (this.generation !== generation || this.pendingSync.size === 0) return
      for (const id of [...this.pendingSync]) if (this.members.has(id)) this.remove(this.members.get(id))
      this.prepare('members did not sync in time')
    })
  }

  joinResponse(member) {
    const { generation, protocol, leader } = this
    const members = (member.id === leader ? this.all : []).map(({ id, instanceId, protocols }) => ({
      id,
      instanceId,
      metadata: protocols.find(p => p.name === protocol).metadata,
    }))
    return { error: 0, generation, protocol, leader, memberId: member.id, members }
  }

  // ---- SyncGroup

  sync({ generation, memberId, instanceId, assignments }, reply) {
    const fail = error => reply({ error, assignment: noBytes })
    const error = this.memberError(memberId, instanceId)
    if (error) return fail(error)
    if (generation !== this.generation) return fail(errors.illegalGeneration)
    if (this.state === 'preparing') return fail(errors.rebalanceInProgress)
    const member = this.members.get(memberId)
    this.pendingSync.delete(memberId)
    if (this.state === 'stable') return reply({ error: 0, assignment: member.assignment })
    member.syncing = reply
    if (memberId !== this.leader) return
    // Kafka writes the assignment to __consumer_offsets before it responds. A delay of 0.3 to 10 ms simulates that write.
    this.after(this.random.logUniform(0.3, 10), () => {
      if (this.state !== 'completing' || this.generation !== generation || !this.members.has(memberId)) return
      for (const m of this.all) m.assignment = assignments.get(m.id) ?? noBytes
      this.transitionTo('stable')
      this.save()
      for (const m of this.all) {
        this.respondToSync(m, 0)
        this.renewSession(m)
      }
    })
  }

  respondToSync(member, error) {
    const { syncing } = member
    member.syncing = null
    syncing?.({ error, assignment: error ? noBytes : member.assignment })
  }

  // ---- Heartbeat, LeaveGroup, expiry

  heartbeat({ generation, memberId, instanceId }) {
    const error = this.memberError(memberId, instanceId)
    if (error) return error
    if (generation !== this.generation) return errors.illegalGeneration
    this.renewSession(this.members.get(memberId))
    return this.state === 'preparing' ? errors.rebalanceInProgress : 0
  }

  renewSession(member, ms = member.sessionTimeout) {
    if (member.timer) member.timer.cancelled = true
    member.timer = this.after(ms, () => {
      // A member cannot send heartbeats while it waits for a JoinGroup or SyncGroup response, so its session does not expire
      // then. The exception is a new member, which Kafka removes if its first JoinGroup has waited for five minutes.
      if (!member.isNew && (member.joining || member.syncing)) return
      this.evict(member, 'its session ended')
    })
  }

  evict(member, reason) {
    this.removedAt.set(member.instanceId ?? member.id, this.clock.now)
    this.log(`group: ${member.id} is out: ${reason}`)
    member.joining?.(joinError(errors.unknownMemberId))
    this.remove(member)
    if (this.state === 'stable' || this.state === 'completing') this.prepare(`${member.id} is out`)
    else this.maybeComplete()
  }

  leave({ memberId, instanceId }) {
    if (this.pending.has(memberId)) {
      this.removePending(memberId, 'it left')
      return 0
    }
    const error = this.memberError(memberId, instanceId)
    if (!error) this.evict(this.members.get(memberId), 'it left')
    return error
  }

  remove(member) {
    if (member.timer) member.timer.cancelled = true
    this.members.delete(member.id)
    this.pendingSync.delete(member.id)
    if (this.staticMembers.get(member.instanceId) === member.id) this.staticMembers.delete(member.instanceId)
    // Drop the response callbacks, because Kafka never responds to a SyncGroup that is still waiting when its member is removed.
    member.joining = member.syncing = null
    if (this.leader === member.id) this.leader = this.members.keys().next().value ?? null
  }

  removePending(id, reason) {
    this.log(`group: ${id}: ${reason}`)
    this.pending.get(id).cancelled = true
    this.pending.delete(id)
    this.maybeComplete()
  }
}
