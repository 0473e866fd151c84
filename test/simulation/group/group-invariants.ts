// @ts-nocheck
// Checks the group as a whole: it must become stable and balanced, and no partition may stall or move unnecessarily.
import { partitionsOf } from '../kafka/protocol'

/** A name for a group member that survives its restart if possible: the instance id of a static member, otherwise the member id. */
const nameOf = ({ id, instanceId }) => instanceId ?? id

export class GroupInvariants {
  /** For each partition: the number of records `handled`, the member that handled the last (`by`), and when (`since`). */
  progress = new Map()
  stableAt = 0
  unstableAt = 0
  /** The latest complete and balanced assignment, with which `checkStickiness` compares the next one. */
  lastAssignment = null
  constructor(sim) {
    this.sim = sim
    const { sessionTimeout, rebalanceTimeout, options } = sim.config
    /** For this many ms the partitions of a member that has left may stay unassigned, waiting for its replacement. */
    this.delay = options.rebalanceDelayMs ?? 0
    /** How long the group may take to become stable after a fault. Dead members can cost up to three session timeouts. */
    this.convergenceMs = 3 * sessionTimeout + rebalanceTimeout + this.delay + 10_000
  }

  /** Whether all records are handled, all members are in the group, and every partition has one owner. */
  hasConverged() {
    const { group, checker, members } = this.sim
    return (
      members.every(m => m.gone || !m.stopping) &&
      group.state === 'stable' &&
      group.members.size === this.sim.working().length &&
      this.sim.working().every(m => this.sim.inGroup(m)) &&
      this.assignmentProblem() === null &&
      checker.missing().length === 0
    )
  }

  /**
   * Checks that the restart of a static member causes no rebalance and moves no partition. Call this just before `member` is
   * stopped, and call the returned function with the member that replaces it. Returns null if a rebalance would be legitimate,
   * for example because the group is not stable.
   */
  expectNoRebalance(member) {
    const { clock, group, config, checker, live } = this.sim
    const isStable =
      group.state === 'stable' &&
      clock.now > this.unstableAt + 5000 &&
      this.assignmentProblem() === null &&
      group.members.size === live().length &&
      live().every(m => this.sim.inGroup(m))
    // After any fault in this run, skip the check: a fault can cause a legitimate rebalance much later.
    if (!member.instance || member.step.onStop === 'leave' || checker.hadFault || !isStable) return null
    const { generation } = group
    const { stepCount } = this.sim
    const [owners, goneAt] = [this.owners(), clock.now]
    return next => {
      const check = () => {
        if (this.sim.stepCount !== stepCount || next.gone) return
        if (this.sim.members.some(m => m !== next && m.startedAt >= goneAt)) return
        if (!next.ran) return clock.at(clock.now + 100, null, 11, check)
        if (next.joinedAt - goneAt > config.sessionTimeout * 0.9) return
        if (group.generation !== generation)
          checker.fail('restart of a static member causes a rebalance', next.name, next)
        else if ([...this.owners()].some(([key, name]) => owners.get(key) !== name))
          checker.fail('restart of a static member moves partitions', next.name, next)
      }
      clock.at(clock.now + 5000, null, 11, check)
    }
  }

  mayStillConverge(faultAt) {
    const since = this.sim.group.state === 'stable' ? this.unstableAt : this.stableAt
    return this.sim.clock.now < Math.max(faultAt, since) + this.convergenceMs
  }

  /** Maps each `topic-partition` to its owner's name. Returns an error message instead if a partition has two owners. */
  owners() {
    const owners = new Map()
    for (const member of this.sim.group.all)
      for (const key of partitionsOf(member.assignment)) {
        if (owners.has(key)) return `${key} belongs to two members`
        owners.set(key, nameOf(member))
      }
    return owners
  }

  /** Whether all members subscribe to the same topics. Otherwise a correct assignment can be uneven, so balance is not checked. */
  isUniform() {
    const sets = this.sim.working().map(m => [...m.topics].sort().join(' '))
    return new Set(sets).size === 1
  }

  /** Returns a message if a partition has two owners or none, or if the assignment is unbalanced. Otherwise returns null. */
  assignmentProblem() {
    const { cluster, config, group } = this.sim
    const owners = this.owners()
    if (typeof owners === 'string') return owners
    for (const { topic, key } of cluster.partitions)
      if (!owners.has(key) && this.sim.readers(topic).length) return `${key} belongs to nobody`
    // The range assignor balances each topic separately, so its totals may differ by more than one.
    if (['range', 'mixed'].includes(config.assigner) || !this.isUniform()) return null
    const counts = group.all.map(m => partitionsOf(m.assignment).filter(key => this.sim.exists(key)).length)
    return Math.max(...counts) - Math.min(...counts) > 1 ? `unbalanced: ${counts}` : null
  }

  /** Runs the checks that repeat every 500 ms. `faultAt` is the time at which the latest fault or other disturbance ends. */
  check(faultAt) {
    const { clock, checker, group, working } = this.sim
    if (group.state !== 'stable') this.unstableAt = clock.now
    else this.stableAt = clock.now
    if (working().length > 0 && clock.now - Math.max(this.stableAt, faultAt) > this.convergenceMs) {
      const absent = working().find(m => m.isStock && !this.sim.inGroup(m))
      checker.fail('group not stable', `the group is ${group.state} since ${this.stableAt}`, absent)
    }
    if (clock.now < faultAt + this.convergenceMs) this.generation = group.generation
    else if (group.generation > this.generation + 8)
      checker.fail('endless rebalances', `${group.generation - this.generation} generations without a cause`)
    for (const partition of this.sim.cluster.partitions) this.checkProgress(partition, faultAt)
    this.checkStickiness()
  }

  /** Reports a violation if a partition has unhandled records, is not paused, and no handler has worked on it for too long. */
  checkProgress({ topic, key, end }, faultAt) {
    const { clock, checker, config, group } = this.sim
    const handled = checker.handled.get(key)?.length ?? 0
    const known = this.progress.get(key)
    const readers = this.sim.readers(topic)
    const busy = checker.running.get(key)?.length || readers.some(m => m.paused.has(key))
    if (!known || known.handled !== handled || handled >= end || busy || !readers.length) {
      const by = checker.handled.get(key)?.at(-1)?.by
      if (known?.isKept && handled > known.handled && by === known.by) this.checkKeptStall(key, known)
      this.progress.set(key, { handled, by, since: clock.now, idleSince: clock.now, isKept: true })
      return
    }
    // `isKept` stays true while the member that last handled the partition owns it. Only such partitions must never pause.
    known.isKept &&= known.by === undefined || group.loading || this.sim.owns(known.by, key)
    if ([...checker.running.values()].flat().some(call => call.member === known.by)) known.idleSince = clock.now
    const limit = config.maxStallMs ?? config.sessionTimeout + this.delay + 10_000 + config.slowMs
    if (clock.now - Math.max(known.since, faultAt, this.unstableAt) <= limit) return
    const owner = group.all.find(m => partitionsOf(m.assignment).includes(key))
    const since = `since ${Math.round(known.since)}, last fault at ${Math.round(faultAt)}`
    checker.fail('partition stalls', `${key} at ${handled} of ${end} ${since}; owner ${owner?.id}`)
  }

  /**
   * Checks that a cooperative member goes on consuming the partitions that it keeps during a rebalance. Reports a violation if
   * the partition `key` has had records waiting for more than `maxKeptStallMs` while no handler of the member `by` was running.
   */
  checkKeptStall(key, { by, idleSince }) {
    const { clock, config, checker } = this.sim
    const ms = Math.round(clock.now - idleSince)
    // Stock kafkajs sleeps for maxWaitTimeInMs when all partitions of a broker are paused, and notices a resume() only
    // afterwards. So a member that has ever called pause() is allowed that much more time.
    const asleep = by.hasPaused ? config.maxWait : 0
    if (ms > config.maxKeptStallMs + asleep)
      checker.fail('kept partition pauses', `${key} of ${by.name} for ${ms} ms`, by)
  }

  /**
   * Compares the current assignment with the previous one. With a sticky assignor, a member that is in both must not have lost a
   * partition, unless the group has grown. The early returns skip the cases in which moves are legitimate.
   */
  checkStickiness() {
    const { checker, cluster, config, group, clock } = this.sim
    if (group.state !== 'stable' && group.state !== 'empty') return
    if (!['cooperative-sticky', 'sticky'].includes(group.protocol) || group.state === 'empty') {
      this.lastAssignment = null
      return
    }
    if (group.members.size !== this.sim.working().length || !this.isUniform() || this.assignmentProblem() !== null)
      return
    // Wait until every member has sent its SyncGroup. A member that has not received its assignment cannot report it to the
    // leader in the next rebalance, so its partitions could legitimately move.
    if (group.pendingSync.size > 0) return
    const now = {
      at: clock.now,
      members: group.all.map(nameOf),
      partitions: cluster.partitions.length,
      owners: this.owners(),
      leader: group.leader,
    }
    const before = this.lastAssignment
    this.lastAssignment = now
    if (!before || before.partitions !== now.partitions) return
    const changed = this.changedInDelay(before)
    const [left, joined] = changed
    const hasSpare = new Set(before.owners.values()).size < before.members.length
    if (changed.length === 1 && now.members.length < before.members.length && !hasSpare)
      checker.fail(
        'rebalanceDelayMs ignored',
        `the partitions of ${left.name} were reassigned before the delay was over`,
      )
    const isReplaced = changed.length === 2 && left.startedAt < before.at && left.stoppedAt <= joined.startedAt
    if (now.members.some(id => !before.members.includes(id)) && !isReplaced) return
    // Skip the check if a member has joined and left again since the previous assignment: its share had to move twice.
    if ([...group.removedAt].some(([id, at]) => at >= before.at && !before.members.includes(id))) return
    // Skip the check if a member that started since the previous assignment is not in the group now. The others may already have
    // released partitions for that member, and those partitions can end up with a different owner.
    if (this.sim.members.some(m => m.startedAt >= before.at && !this.sim.inGroup(m))) return
    // Skip the check if racks may explain the moves: to keep partitions in their consumer's rack, the planner may swap them when
    // a member leaves, or when a broker returns and its rack is in the metadata again.
    if (config.racks && (now.members.length < before.members.length || cluster.hasBrokerReturned)) return
    // A move is excused if the leader cannot know which partitions the old or new owner had. That happens if the member was
    // removed from the group meanwhile. It also happens if a static member restarted and the leader changed: the new process does
    // not know its former partitions, and only the previous leader remembered them.
    const isForgotten = id =>
      group.removedAt.get(id) >= before.at ||
      (now.leader !== before.leader && this.sim.members.some(m => m.instance === id && m.startedAt >= before.at))
    const moved = [...now.owners].filter(([key, id]) => {
      const owner = before.owners.get(key)
      return id !== owner && now.members.includes(owner) && !isForgotten(owner) && !isForgotten(id)
    })
    if (moved.length) checker.fail('unnecessary moves', `${moved.length} partitions: ${moved.map(([key]) => key)}`)
  }

  /**
   * Returns the members that have started or stopped since `at`, as long as `rebalanceDelayMs` forbids reassigning partitions.
   * Returns none after that delay, after a fault or with racks, because partitions may then legitimately move.
   */
  changedInDelay({ at }) {
    const { clock, config, checker, members } = this.sim
    if (checker.hadFault || config.racks || clock.now >= at + this.delay) return []
    return members.filter(m => m.startedAt >= at || m.stopAt >= at)
  }

  /** Checks that the group has recovered at the end: it is stable, has the right members, and has handled every record. */
  checkConverged() {
    const { group, checker, live, working, members } = this.sim
    const missing = working().filter(m => !this.sim.inGroup(m))
    for (const m of missing) checker.fail('not in the group', m.name, m)
    const surplus = group.members.size - working().length + missing.length
    if (surplus > 0) checker.fail('dead members in the group', `${surplus} of ${group.members.size}`)
    if (group.state !== (working().length ? 'stable' : 'empty'))
      checker.fail('group not stable', `the group is ${group.state}`)
    else if (missing.length + surplus === 0 && this.assignmentProblem())
      checker.fail('wrong assignment', this.assignmentProblem())
    for (const { key, end, first, skipped } of checker.missing())
      checker.fail(skipped ? 'lost' : 'not handled', `${key}@${first}, of ${end} records`)
    for (const m of members)
      if (m.failed && !m.stopping) checker.fail('start failed', `${m.name}: ${m.failed.message}`, m)
    for (const m of live())
      if (m.crashed && !m.crashed.restart) checker.fail('dead consumer', `${m.name}: ${m.crashed.error.message}`, m)
  }

  /** Checks, at the end of a scenario, that the disconnect() of every member has resolved, and has not taken too long. */
  checkStopped() {
    const { checker, config, members } = this.sim
    for (const m of members) {
      if (m.killed) continue
      // Unless the scenario sets a limit, disconnect() must finish within 20 s. A member that was cut off or frozen around that
      // time may take longer, because kafkajs waits for a Fetch to an unreachable broker until the request times out.
      const limit = config.maxStopMs ?? (m.mayBeEvictedUntil < m.stopAt ? 20_000 : Number.POSITIVE_INFINITY)
      const took = Math.round(m.stoppedAt - m.stopAt)
      if (!m.stopped) checker.fail('stop hangs', `${m.name}, stopped at ${Math.round(m.stopAt)}`, m)
      else if (took > limit) checker.fail('slow stop', `${m.name} took ${took} ms`, m)
    }
  }
}
