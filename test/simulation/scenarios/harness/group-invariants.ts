// Checks the group as a whole: it must become stable and balanced, and no partition may stall or move unnecessarily.
import { partitionKey } from '../../../support/history'
import type { Partition } from '../../kafka/cluster'
import { partitionsOf } from '../../kafka/protocol'
import type { GroupMember } from '../../kafka/roster'
import { subscriptionOf } from './subscriptions'
import type { PodFacts, World } from './world'

/** A name that survives a member's restart if possible: a static member's instance id, otherwise the member id. */
const nameOf = ({ id, instanceId }: GroupMember) => instanceId ?? id

interface Progress {
  /** The offset after the last handled record, the member that has handled it, and since when the next one waits. */
  handled: number
  by: PodFacts | undefined
  since: number
  /** Since when `by` has run no handler. */
  idleSince: number
  /** True while `by` owns the partition. Only such partitions must never pause. */
  isKept: boolean
  /** For each other partition of the owner: when its first handler call during this wait began. */
  turns: Map<string, number>
}

export class GroupInvariants {
  private readonly progress = new Map<string, Progress>()
  private stableAt = 0
  private unstableAt = 0
  /** The generation at the end of the time for recovery from the latest fault. */
  private generation = 0
  /** The latest complete and balanced assignment, with which `checkStickiness` compares the next one. */
  private lastAssignment: ReturnType<GroupInvariants['snapshot']> | null = null
  /** How long the group may take to become stable after a fault. Dead members can cost up to three session timeouts. */
  private readonly convergenceMs: number

  constructor(private readonly sim: World) {
    this.convergenceMs = 3 * sim.config.sessionTimeout + sim.config.rebalanceTimeout + 10_000
  }

  /** Whether all records are handled, all members are in the group, and every partition has one owner. */
  hasConverged() {
    const { cluster, recorder, members } = this.sim
    return (
      members.every(m => m.gone || !(m.stopping || m.isHandingOver || m.handOverSince >= 0)) &&
      this.isSettled(this.sim.working()) &&
      this.sim.skippedRecords().length === 0 &&
      cluster.partitions.every(partition => recorder.isComplete(partition) || !this.sim.readers(partition.topic).length)
    )
  }

  /** Whether the group is stable, has exactly these members, and a correct assignment. */
  private isSettled(members: PodFacts[]) {
    const { group } = this.sim
    const isComplete = group.members.size === members.length && members.every(m => this.sim.inGroup(m))
    return group.state === 'stable' && isComplete && this.assignmentProblem() === null
  }

  /**
   * Checks that the restart of a static member causes no rebalance and moves no partition. Call this just before
   * `member` is stopped, and call the returned function with the member that replaces it. Returns null if a rebalance
   * would be legitimate, for example because the group is not stable.
   */
  expectNoRebalance(member: PodFacts) {
    const { clock, group, config } = this.sim
    const isStable = clock.now > this.unstableAt + 5000 && this.isSettled(this.sim.live())
    // After any fault in this run, skip the check: a fault can cause a legitimate rebalance much later.
    if (!member.instance || member.spec.onStop === 'leave' || this.sim.hadFault || !isStable) return null
    const { generation } = group
    const { stepCount } = this.sim
    const [owners, goneAt] = [this.owners(), clock.now]
    return (next: PodFacts) => {
      const check = () => {
        if (this.sim.stepCount !== stepCount || next.gone) return
        if (this.sim.members.some(m => m !== next && m.startedAt >= goneAt)) return
        if (!next.ran) return void clock.at(clock.now + 100, null, 11, check)
        if (next.joinedAt - goneAt > config.sessionTimeout * 0.9) return
        if (group.generation !== generation)
          this.sim.fail('restart of a static member causes a rebalance', next.name, next)
        else if ([...this.owners()].some(([key, name]) => owners.get(key) !== name))
          this.sim.fail('restart of a static member moves partitions', next.name, next)
      }
      clock.at(clock.now + 5000, null, 11, check)
    }
  }

  mayStillConverge() {
    const { group, clock, faultAt } = this.sim
    return (
      clock.now < Math.max(faultAt, group.state === 'stable' ? this.unstableAt : this.stableAt) + this.convergenceMs
    )
  }

  /** Maps each `topic-partition` to its owner's name. */
  private owners() {
    return new Map(this.sim.group.all.flatMap(m => partitionsOf(m.assignment).map(key => [key, nameOf(m)])))
  }

  /** Whether all members have the same topics. If not, a correct assignment can be uneven, so balance is unchecked. */
  private isUniform() {
    const sets = this.sim.working().map(m => [...m.topics].sort().join(' '))
    return new Set(sets).size === 1
  }

  /** Returns a message if a partition has two owners or none, or if the assignment is unbalanced. Otherwise null. */
  private assignmentProblem() {
    const { cluster, config, group } = this.sim
    const owners = this.owners()
    const twice = group.all.flatMap(m => partitionsOf(m.assignment).filter(key => owners.get(key) !== nameOf(m)))
    if (twice.length > 0) return `${twice[0]} belongs to two members`
    for (const { topic, key } of cluster.partitions)
      if (!owners.has(key) && this.sim.readers(topic).length) return `${key} belongs to nobody`
    // The range assignor balances each topic separately, so its totals may differ by more than one.
    if (['range', 'mixed'].includes(config.assigner) || !this.isUniform()) return null
    const unitOf = (key: string) =>
      key.replace(/.*(?=-)/, topic => config.options.coPartitioned?.find(list => list.includes(topic))?.[0] ?? topic)
    const unitsOf = (keys: readonly string[]) => new Set(keys.filter(key => this.sim.exists(key)).map(unitOf))
    const counts = group.all.map(m => unitsOf(partitionsOf(m.assignment)).size)
    return Math.max(...counts) - Math.min(...counts) > 1 ? `unbalanced: ${counts}` : null
  }

  /** Runs the checks that repeat every 500 ms. */
  check() {
    const { clock, group, faultAt } = this.sim
    if (group.state !== 'stable') this.unstableAt = clock.now
    else this.stableAt = clock.now
    if (this.sim.working().length > 0 && clock.now - Math.max(this.stableAt, faultAt) > this.convergenceMs) {
      const absent = this.sim.working().find(m => m.isStock && !this.sim.inGroup(m))
      this.sim.fail('group not stable', `the group is ${group.state} since ${this.stableAt}`, absent)
    }
    if (clock.now < faultAt + this.convergenceMs) this.generation = group.generation
    else if (group.generation > this.generation + 8)
      this.sim.fail('endless rebalances', `${group.generation - this.generation} generations without a cause`)
    for (const partition of this.sim.cluster.partitions) this.checkProgress(partition)
    this.checkStickiness()
    this.checkJoinDelays()
    // A member that has waited handOverTimeoutMs needs one round to get its share, and only a fault can hold that up.
    const limit =
      (this.sim.config.options.handOverTimeoutMs ?? 20_000) + (this.sim.hadFault ? this.convergenceMs : 6000)
    for (const { name, handOverSince } of this.sim.live())
      if (handOverSince >= 0 && clock.now - Math.max(handOverSince, this.sim.hadFault ? faultAt : 0) > limit)
        this.sim.fail('hand-over does not end', `${name} waits or warms up since ${Math.round(handOverSince)}`)
  }

  /**
   * Slow handlers and callbacks hold up only their own partitions, not the group. A cooperative member waits for its
   * handlers for `drainTimeoutMs`, and as long again for its commits and onPartitionsRevoked.
   */
  private checkJoinDelays() {
    const { clock, config, group, hadFault } = this.sim
    if (config.assigner !== 'cooperative' || hadFault) return
    const limit =
      2 * (config.options.drainTimeoutMs ?? 500) + 2 * (config.cost?.[1] ?? 0) + 40 * config.latency[1] + 200
    for (const member of this.sim.live()) {
      const entry = this.sim.inGroup(member)
      if (!entry || !group.waitsFor(entry) || member.toldToJoin.generation !== group.generation) continue
      const ms = Math.round(clock.now - member.toldToJoin.at)
      if (ms > limit) this.sim.fail('late join', `${member.name} for ${ms} ms`, member)
    }
  }

  /** Reports a violation if an unpaused partition has unhandled records and goes too long without a handler call. */
  private checkProgress({ topic, key, end }: Partition) {
    const { clock, recorder, config, group, members, faultAt } = this.sim
    const finishers = recorder.finishedBy(key)
    const handled = finishers.length
    const known = this.progress.get(key)
    const readers = this.sim.readers(topic)
    const busy = recorder.runningOn(key).length || readers.some(m => m.paused.has(key))
    if (!known || known.handled !== handled || handled >= end || busy || !readers.length) {
      const by = members.find(({ name }) => name === finishers.at(-1))
      if (by && known?.isKept && handled > known.handled && by === known.by)
        this.checkKeptStall(key, by, known.idleSince)
      this.progress.set(key, { handled, by, since: clock.now, idleSince: clock.now, isKept: true, turns: new Map() })
      return
    }
    known.isKept &&= known.by === undefined || group.loading || this.sim.owns(known.by, key)
    const reader = readers.find(member => this.sim.owns(member, key))
    for (const call of recorder.running) {
      if (call.member === known.by?.name) known.idleSince = clock.now
      if (call.member !== reader?.name) continue
      // A partition may have to wait for one batch of each other partition of its owner, however long those take.
      if (!known.turns.has(partitionKey(call))) known.turns.set(partitionKey(call), call.calledAt)
      if (known.turns.get(partitionKey(call)) === call.calledAt) known.since = clock.now
    }
    const limit = config.sessionTimeout + 10_000 + config.slowMs
    if (clock.now - Math.max(known.since, faultAt, this.unstableAt) <= limit) return
    const since = `since ${Math.round(known.since)}, last fault at ${Math.round(faultAt)}`
    this.sim.fail('partition stalls', `${key} at ${handled} of ${end} ${since}; owner ${reader?.name}`)
  }

  /**
   * Checks that a cooperative member still consumes the partitions it keeps during a rebalance. Reports a violation if
   * the partition `key` has had records waiting for over `maxKeptStallMs` while no handler of `by` was running.
   */
  private checkKeptStall(key: string, by: PodFacts, idleSince: number) {
    const { clock, config } = this.sim
    const ms = Math.round(clock.now - idleSince)
    // Stock kafkajs sleeps for maxWaitTimeInMs when all partitions of a broker are paused, and notices a resume() only
    // afterwards. So a member that has ever called pause() is allowed that much more time.
    const asleep = by.hasPaused ? config.maxWait : 0
    if (ms > (config.maxKeptStallMs ?? Infinity) + asleep)
      this.sim.fail('kept partition pauses', `${key} of ${by.name} for ${ms} ms`, by)
  }

  private snapshot() {
    const { clock, cluster, group } = this.sim
    const [members, partitions] = [group.all.map(nameOf), cluster.partitions.length]
    const revoking = new Set(group.all.flatMap(member => subscriptionOf(member, group.protocol!).revoking))
    const waiting = group.all.filter(member => subscriptionOf(member, group.protocol!).waiting).map(nameOf)
    return { at: clock.now, members, partitions, owners: this.owners(), leader: group.leader, revoking, waiting }
  }

  /**
   * Compares the current assignment with the previous one. With a sticky assignor, a member that is in both must not
   * have lost a partition, unless the group has grown. The early returns skip the cases in which moves are legitimate.
   */
  private checkStickiness() {
    const { cluster, config, group } = this.sim
    if (group.state !== 'stable' && group.state !== 'empty') return
    if (!['cooperative-sticky', 'sticky'].includes(group.protocol ?? '') || group.state === 'empty') {
      this.lastAssignment = null
      return
    }
    if (group.members.size !== this.sim.working().length || !this.isUniform() || this.assignmentProblem() !== null)
      return
    // Wait until every member has sent its SyncGroup. A member that has not received its assignment cannot report it to
    // the leader in the next rebalance, so its partitions could legitimately move.
    if (group.pendingSync.size > 0) return
    const now = this.snapshot()
    const before = this.lastAssignment
    this.lastAssignment = now
    if (!before || before.partitions !== now.partitions) return
    if (now.members.some(id => !before.members.includes(id))) return
    // Skip the check if a member has joined and left again since the previous assignment: its share had to move twice.
    if ([...group.removedAt].some(([id, at]) => at >= before.at && !before.members.includes(id))) return
    // Skip the check if a member that started since the previous assignment is not in the group now. The others may
    // already have released partitions for that member, and those partitions can end up with a different owner.
    if (this.sim.members.some(m => m.startedAt >= before.at && !this.sim.inGroup(m))) return
    // Skip the check if racks may explain the moves: to keep partitions in their consumer's rack, the planner may swap
    // them when a member leaves, or when a broker returns and its rack is in the metadata again.
    if (config.racks && (now.members.length < before.members.length || cluster.hasBrokerReturned)) return
    // A new member that waits for a hand-over enters the plan only when its wait ends, and may then fit a rack better.
    if (config.racks && before.waiting.some(id => !now.waiting.includes(id))) return
    // A move is excused if the leader cannot know which partitions the old or new owner had. That happens if the member
    // was removed from the group meanwhile. It also happens if a static member restarted and the leader changed: the
    // new process does not know its former partitions, and only the previous leader remembered them.
    const isForgotten = (id: string) =>
      (group.removedAt.get(id) ?? -1) >= before.at ||
      (now.leader !== before.leader && this.sim.members.some(m => m.instance === id && m.startedAt >= before.at))
    // A member that has called handOver() has asked to lose its partitions.
    const staying = now.members.filter(
      id => !this.sim.members.some(m => m.isHandingOver && id.startsWith(`${m.name}-`)),
    )
    const moved = [...now.owners].filter(([key, id]) => {
      // A partition that is assigned back during its release is released all the same, and then has no claim on it.
      const owner = before.revoking.has(key) ? undefined : before.owners.get(key)
      return owner && id !== owner && staying.includes(owner) && !isForgotten(owner) && !isForgotten(id)
    })
    if (moved.length) this.sim.fail('unnecessary moves', `${moved.length} partitions: ${moved.map(([key]) => key)}`)
  }

  /** Checks that the group has recovered at the end: it is stable, and has the right members. */
  checkConverged() {
    const { group, members } = this.sim
    const missing = this.sim.working().filter(m => !this.sim.inGroup(m))
    for (const record of this.sim.skippedRecords()) this.sim.fail('skipped after a truncation', record)
    for (const m of missing) this.sim.fail('not in the group', m.name, m)
    const surplus = group.members.size - this.sim.working().length + missing.length
    const problem = this.assignmentProblem()
    if (surplus > 0) this.sim.fail('dead members in the group', `${surplus} of ${group.members.size}`)
    if (group.state !== (this.sim.working().length ? 'stable' : 'empty'))
      this.sim.fail('group not stable', `the group is ${group.state}`)
    else if (missing.length + surplus === 0 && problem) this.sim.fail('wrong assignment', problem)
    for (const m of members)
      if (m.failed && !m.stopping) this.sim.fail('start failed', `${m.name}: ${m.failed.message}`, m)
    for (const m of this.sim.live())
      if (m.crashed && !m.crashed.restart) this.sim.fail('dead consumer', `${m.name}: ${m.crashed.error.message}`, m)
  }

  /** Checks, at the end of a scenario, that every member's disconnect() has resolved, and has not taken too long. */
  checkStopped() {
    const { config, members } = this.sim
    for (const m of members) {
      if (m.killed) continue
      // Unless the scenario sets a limit, disconnect() must finish in 20 s. A member cut off or frozen around that
      // time may take longer, because kafkajs waits for a Fetch to an unreachable broker until the request times out.
      const limit = config.maxStopMs ?? (m.mayBeEvictedUntil < m.stopAt ? 20_000 : Number.POSITIVE_INFINITY)
      const took = Math.round(m.stoppedAt - m.stopAt)
      if (!m.gone) this.sim.fail('stop hangs', `${m.name}, stopped at ${Math.round(m.stopAt)}`, m)
      else if (took > limit) this.sim.fail('slow stop', `${m.name} took ${took} ms`, m)
    }
  }
}
