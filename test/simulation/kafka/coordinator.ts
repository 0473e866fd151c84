// The simulated group coordinator. To the membership it adds offset commits, storing the group as Kafka does in
// __consumer_offsets, and the failover to another broker.
import { type MemberRequest, Membership } from './membership'
import { Offsets, type TopicOffsets } from './offsets'
import { errors, noBytes } from './protocol'
import type { GroupMember } from './roster'

type Saved = Pick<Membership, 'generation' | 'protocol' | 'leader'> & { members: GroupMember[] }

export class Coordinator extends Membership {
  /** True until a new coordinator has loaded the group. Meanwhile most requests get COORDINATOR_LOAD_IN_PROGRESS. */
  loading = false
  /**
   * The error of a SyncGroup during that time. It is REBALANCE_IN_PROGRESS up to Kafka 3.9 (`handleSyncGroup` in
   * GroupCoordinator.scala), and COORDINATOR_LOAD_IN_PROGRESS in Kafka 4 (`syncGroup` in GroupCoordinatorService).
   */
  syncErrorWhileLoading = errors.rebalanceInProgress
  readonly offsets = new Offsets(this.options.clock)
  private saved: Saved = { generation: 0, protocol: null, leader: null, members: [] }

  /** As in Kafka, a coordinator that is still loading the group reports success for every heartbeat. */
  override heartbeat(request: MemberRequest) {
    return this.loading ? 0 : super.heartbeat(request)
  }

  override sync(...[request, reply]: Parameters<Membership['sync']>) {
    if (this.loading) reply({ error: this.syncErrorWhileLoading, assignment: noBytes })
    else super.sync(request, reply)
  }

  commit(request: MemberRequest & { topics: TopicOffsets[] }) {
    // A client that is no member may commit for an empty group.
    if (request.generation >= 0 || this.state !== 'empty') {
      const error = this.requestError(request) || (this.state === 'completing' ? errors.rebalanceInProgress : 0)
      if (error) return error
    }
    this.renewSession(request.memberId)
    this.offsets.commit(request.topics, request.memberId)
    return 0
  }

  /**
   * A TxnOffsetCommit that names a member has to come from the group's present generation (KIP-447). Unlike an
   * OffsetCommit, it is accepted between JoinGroup and SyncGroup, and renews no session.
   */
  transactionError(request: MemberRequest) {
    if (this.loading) return errors.loadInProgress
    return request.generation < 0 && !request.memberId ? 0 : this.requestError(request)
  }

  /** Called when the broker stops being the coordinator. Held JoinGroup and SyncGroup requests get NOT_COORDINATOR. */
  end() {
    this.loading = true
    this.dissolve(errors.notCoordinator)
    this.observer?.coordinatorChanged?.(false)
  }

  /**
   * Simulates a coordinator failover: the new coordinator needs `ms` to load the group as `save` last stored it. A
   * partition's latest commit is lost if it is less than `loseMs` old.
   */
  failOver(ms: number, loseMs = 0) {
    this.end()
    this.offsets.lose(loseMs)
    this.deadlines.set('phase', ms, () => {
      const { members, ...group } = this.saved
      if (group.generation < this.generation) this.observer?.generationLost(group.generation)
      Object.assign(this, group)
      this.loading = false
      this.observer?.coordinatorChanged?.(true)
      this.state = members.length > 0 ? 'stable' : 'empty'
      for (const member of members) this.enter({ ...member, isNew: false })
      this.log(`loaded as of generation ${group.generation} with ${members.length} members`)
    })
  }

  /** As in Kafka, only the chosen protocol is stored, so a new coordinator does not know what else a member offered. */
  protected save() {
    const { generation, protocol, leader } = this
    const members = this.all.map(m => ({ ...m, protocols: m.protocols.filter(p => p.name === protocol) }))
    this.saved = { generation, protocol, leader, members }
    this.observer?.saved()
  }
}
