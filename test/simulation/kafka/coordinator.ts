// @ts-nocheck
// The simulated group coordinator. Its base class `Group` handles membership. This file adds offset commits, storing the group as
// Kafka does in __consumer_offsets, and the failover to another broker.
import { Group, joinError } from './group'
import { Offsets } from './offsets'
import { errors } from './protocol'

export class Coordinator extends Group {
  /** True until a new coordinator has loaded the stored group. Meanwhile most group requests get COORDINATOR_LOAD_IN_PROGRESS. */
  loading = false
  saved = { generation: 0, protocol: null, leader: null, members: [] }
  constructor({ onCommit, ...more }) {
    super(more)
    this.offsets = new Offsets(this.clock, onCommit)
  }

  /** As in Kafka, a coordinator that is still loading the group reports success for every heartbeat, without checking it. */
  heartbeat(request) {
    return this.loading ? 0 : super.heartbeat(request)
  }
  commit({ generation, memberId, instanceId, topics }) {
    const error = this.commitError(generation, memberId, instanceId)
    if (error) return error
    const member = this.members.get(memberId)
    if (member) this.renewSession(member)
    this.offsets.commit(memberId, topics)
    return 0
  }

  commitError(generation, memberId, instanceId) {
    if (generation < 0 && this.state === 'empty') return 0
    const error = this.memberError(memberId, instanceId)
    if (error) return error
    if (generation !== this.generation) return errors.illegalGeneration
    return this.state === 'completing' ? errors.rebalanceInProgress : 0
  }

  /**
   * Stores the group's current generation and members, for `failOver` to load. As in Kafka, only the protocol that the group has
   * chosen is stored for each member, so a new coordinator does not know which other protocols the members offered.
   */
  save() {
    const { generation, protocol, leader } = this
    const members = this.all.map(({ id, instanceId, sessionTimeout, rebalanceTimeout, protocols, assignment }) => ({
      ...{ id, instanceId, sessionTimeout, rebalanceTimeout, assignment },
      protocols: protocols.filter(p => p.name === protocol),
    }))
    this.saved = { generation, protocol, leader, members }
  }

  /** Called when the broker stops being the coordinator. Waiting JoinGroup and SyncGroup requests get NOT_COORDINATOR. */
  end() {
    for (const timer of [this.joinTimer, this.syncTimer, ...this.pending.values()]) if (timer) timer.cancelled = true
    for (const member of this.all) {
      if (member.timer) member.timer.cancelled = true
      member.joining?.(joinError(errors.notCoordinator, member.id))
      this.respondToSync(member, errors.notCoordinator)
    }
    for (const list of [this.members, this.staticMembers, this.pending, this.pendingSync]) list.clear()
    this.loading = true
    if (this.loadTimer) this.loadTimer.cancelled = true
  }

  /**
   * Simulates a coordinator failover: the new coordinator needs `ms` to load the group as `save` last stored it. A partition's
   * latest commit is lost if it is less than `loseMs` old.
   */
  failOver(ms, loseMs = 0) {
    this.end()
    this.offsets.lose(loseMs)
    this.loadTimer = this.after(ms, () => {
      const { generation, protocol, leader, members } = this.saved
      Object.assign(this, { loading: false, generation, protocol, leader, newMemberAdded: false })
      this.state = this.previousState = members.length > 0 ? 'stable' : 'empty'
      for (const m of members) {
        const member = { ...m, joining: null, syncing: null, isNew: false, timer: null }
        this.members.set(m.id, member)
        if (m.instanceId) this.staticMembers.set(m.instanceId, m.id)
        this.renewSession(member)
      }
      this.log(`group: loaded as of generation ${generation} with ${members.length} members`)
    })
  }
}
