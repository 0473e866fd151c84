// Extends `Group` with the coordinator's other work: offset commits, persistence in __consumer_offsets, and failover.
import { Group, joinError } from './group.mjs'
import { Offsets } from './offsets.mjs'
import { errors } from './protocol.mjs'

export class Coordinator extends Group {
  /** True while a new coordinator reads the group from its log. It refuses most requests meanwhile: see requests.mjs. */
  loading = false
  saved = { generation: 0, protocol: null, leader: null, members: [] }
  constructor({ onCommit, ...more }) {
    super(more)
    this.offsets = new Offsets(this.clock, onCommit)
  }

  /** As in Kafka, a coordinator that is still loading accepts every heartbeat. */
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

  /** Persists the last completed generation. As in Kafka, only the chosen protocol of each member is stored. */
  save() {
    const { generation, protocol, leader } = this
    const members = this.all.map(({ id, instanceId, sessionTimeout, rebalanceTimeout, protocols, assignment }) => ({
      ...{ id, instanceId, sessionTimeout, rebalanceTimeout, assignment },
      protocols: protocols.filter(p => p.name === protocol),
    }))
    this.saved = { generation, protocol, leader, members }
  }

  /** The broker stops being the coordinator: session timers end, and waiting requests get NOT_COORDINATOR. */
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

  /** Another broker takes over, and loads the group for `ms`. Commits of the last `loseMs` are lost. */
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
