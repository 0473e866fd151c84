// Invariants of the group: it becomes stable and balanced, no partition stalls, and none moves unnecessarily.
import { partitionsOf } from '../kafka/protocol.mjs'

/** Identifies a static member by its instance id, which survives a restart. */
const nameOf = ({ id, instanceId }) => instanceId ?? id

export class GroupInvariants {
  /** By partition: how far it has been handled, by which member, and since when it has made no progress. */
  progress = new Map()
  stableAt = 0
  unstableAt = 0
  /** The last complete and balanced assignment. */
  lastAssignment = null
  constructor(sim) {
    this.sim = sim
    const { sessionTimeout, rebalanceTimeout, options } = sim.config
    /** How long partitions may wait for a replacement member, in ms. */
    this.delay = options.rebalanceDelayMs ?? 0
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
   * The restart of a static member must cause no rebalance, unless something else happens meanwhile. Returns a function
   * to call with the new member, or null if the check does not apply.
   */
  expectNoRebalance(member) {
    const { clock, group, config, checker, live } = this.sim
    const isStable =
      group.state === 'stable' &&
      clock.now > this.unstableAt + 5000 &&
      this.assignmentProblem() === null &&
      group.members.size === live().length &&
      live().every(m => this.sim.inGroup(m))
    // After any fault, a late rebalance is legitimate.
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
        if (group.generation !== generation) checker.fail('rebalance for a member that came back', next.name, next)
        else if ([...this.owners()].some(([key, name]) => owners.get(key) !== name))
          checker.fail('other partitions for a member that came back', next.name, next)
      }
      clock.at(clock.now + 5000, null, 11, check)
    }
  }

  mayStillConverge(faultAt) {
    const since = this.sim.group.state === 'stable' ? this.unstableAt : this.stableAt
    return this.sim.clock.now < Math.max(faultAt, since) + this.convergenceMs
  }

  /** The owner of each partition according to the coordinator, or an error text if a partition has two. */
  owners() {
    const owners = new Map()
    for (const member of this.sim.group.all)
      for (const key of partitionsOf(member.assignment)) {
        if (owners.has(key)) return `${key} belongs to two members`
        owners.set(key, nameOf(member))
      }
    return owners
  }

  /** Whether all members subscribe to the same topics. Only then must their partition counts be even. */
  isUniform() {
    const sets = this.sim.working().map(m => [...m.topics].sort().join(' '))
    return new Set(sets).size === 1
  }

  /** What is wrong with the assignment, or null. */
  assignmentProblem() {
    const { cluster, config, group } = this.sim
    const owners = this.owners()
    if (typeof owners === 'string') return owners
    for (const { topic, key } of cluster.partitions)
      if (!owners.has(key) && this.sim.readers(topic).length) return `${key} belongs to nobody`
    // The range assignor balances each topic separately.
    if (['range', 'mixed'].includes(config.assigner) || !this.isUniform()) return null
    const counts = group.all.map(m => partitionsOf(m.assignment).filter(key => this.sim.exists(key)).length)
    return Math.max(...counts) - Math.min(...counts) > 1 ? `unbalanced: ${counts}` : null
  }

  /** Called every 500 ms of virtual time. */
  check(faultAt) {
    const { clock, checker, group, working } = this.sim
    // A rebalance may wait one session timeout for each dead member, and two for a member that died while joining.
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

  /** Fails if a partition has records and no handler has worked on it for too long. */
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
    // A partition that moves away and returns to the same member does not count as kept.
    known.isKept &&= known.by === undefined || group.loading || this.sim.owns(known.by, key)
    if ([...checker.running.values()].flat().some(call => call.member === known.by)) known.idleSince = clock.now
    const limit = config.maxStallMs ?? config.sessionTimeout + this.delay + 10_000 + config.slowMs
    if (clock.now - Math.max(known.since, faultAt, this.unstableAt) <= limit) return
    const owner = group.all.find(m => partitionsOf(m.assignment).includes(key))
    const since = `since ${Math.round(known.since)}, last fault at ${Math.round(faultAt)}`
    checker.fail('partition stalls', `${key} at ${handled} of ${end} ${since}; owner ${owner?.id}`)
  }

  /** A cooperative member must consume its kept partitions during a rebalance, unless its handlers are busy. */
  checkKeptStall(key, { by, idleSince }) {
    const { clock, config, checker } = this.sim
    const ms = Math.round(clock.now - idleSince)
    // Stock kafkajs sleeps for maxWaitTimeInMs when all partitions of a broker are paused.
    const asleep = by.hasPaused ? config.maxWait : 0
    if (ms > config.maxKeptStallMs + asleep)
      checker.fail('kept partition pauses', `${key} of ${by.name} for ${ms} ms`, by)
  }

  /** With a sticky assignor, remaining members must keep their partitions unless the group has grown. */
  checkStickiness() {
    const { checker, cluster, config, group, clock } = this.sim
    if (group.state !== 'stable' && group.state !== 'empty') return
    if (!['cooperative-sticky', 'sticky'].includes(group.protocol) || group.state === 'empty') {
      this.lastAssignment = null
      return
    }
    if (group.members.size !== this.sim.working().length || !this.isUniform() || this.assignmentProblem() !== null)
      return
    // A member that has not received its assignment cannot claim it.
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
      checker.fail('rebalanceDelayMs ignored', `the partitions of ${left.name} are with others already`)
    const isReplaced = changed.length === 2 && left.startedAt < before.at && left.stoppedAt <= joined.startedAt
    if (now.members.some(id => !before.members.includes(id)) && !isReplaced) return
    // A member that joined and left between two checks has also grown the group.
    if ([...group.removedAt].some(([id, at]) => at >= before.at && !before.members.includes(id))) return
    // Members may have released partitions for a new member that is not in the group now.
    if (this.sim.members.some(m => m.startedAt >= before.at && !this.sim.inGroup(m))) return
    // Rack-aware assignment may swap partitions when a member leaves, or when a broker's rack becomes known again.
    if (config.racks && (now.members.length < before.members.length || cluster.hasBrokerReturned)) return
    // A static member that restarts during a rebalance claims nothing, and only an unchanged leader remembers its
    // partitions. An evicted member has no claim at all.
    const isForgotten = id =>
      group.removedAt.get(id) >= before.at ||
      (now.leader !== before.leader && this.sim.members.some(m => m.instance === id && m.startedAt >= before.at))
    const moved = [...now.owners].filter(([key, id]) => {
      const owner = before.owners.get(key)
      return id !== owner && now.members.includes(owner) && !isForgotten(owner) && !isForgotten(id)
    })
    if (moved.length) checker.fail('unnecessary moves', `${moved.length} partitions: ${moved.map(([key]) => key)}`)
  }

  /** The members that started or stopped since the time `at`. Empty once `rebalanceDelayMs` has passed since `at`. */
  changedInDelay({ at }) {
    const { clock, config, checker, members } = this.sim
    if (checker.hadFault || config.racks || clock.now >= at + this.delay) return []
    return members.filter(m => m.startedAt >= at || m.stopAt >= at)
  }

  /** Called when the faults have ended and the group has had time to recover. */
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

  /** Called after all members were told to stop. */
  checkStopped() {
    const { checker, config, members } = this.sim
    for (const m of members) {
      if (m.killed) continue
      // kafkajs waits for the fetch of a broker that is cut off until its request times out.
      const limit = config.maxStopMs ?? (m.mayBeEvictedUntil < m.stopAt ? 20_000 : Number.POSITIVE_INFINITY)
      const took = Math.round(m.stoppedAt - m.stopAt)
      if (!m.stopped) checker.fail('stop hangs', `${m.name}, stopped at ${Math.round(m.stopAt)}`, m)
      else if (took > limit) checker.fail('slow stop', `${m.name} took ${took} ms`, m)
    }
  }
}
