// Checks the group as a whole: it recovers, and then stays as it is. In a saved scenario it does so after each change.
import type { Assignments } from './assignments'
import type { Member } from './member'
import type { World } from './world'

export class GroupInvariants {
  /** The generation at the last check. */
  private generation = 0

  constructor(
    private readonly sim: World,
    private readonly assignments: Assignments,
  ) {}

  /** Whether the time for recovery from the last change is still running. Dead members can cost three sessions. */
  get isRecovering() {
    const { clock, config, changedAt } = this.sim
    return clock.now < changedAt + 3 * config.sessionTimeout + config.rebalanceTimeout + 10_000
  }

  /** Whether all records are handled, all members are in the group, and every partition has one owner. */
  hasConverged() {
    const { cluster, recorder, members } = this.sim
    return (
      members.every(m => m.gone || !(m.stopping || m.isHandingOver || m.handOverSince >= 0)) &&
      this.isSettled(this.sim.working()) &&
      cluster.partitions.every(partition => recorder.isDrained(partition) || !this.sim.readers(partition.topic).length)
    )
  }

  /** Whether the group is stable, has exactly these members, and a correct assignment. */
  private isSettled(members: Member[]) {
    const { group } = this.sim
    const isComplete = group.members.size === members.length && members.every(m => this.sim.inGroup(m))
    return group.state === 'stable' && group.pendingSync.size === 0 && isComplete && this.assignments.problem() === null
  }

  /**
   * Checks that the restart of a static member that changes nothing causes no round. Call this just before `member` is
   * stopped, and call the returned function with the member that replaces it. Returns null if the member is not to
   * remain in the group, or if the group has a round to come anyway.
   */
  expectNoRebalance(member: Member) {
    const { sim } = this
    const { clock, group, config } = sim
    if (!member.instance || member.spec.onStop === 'leave' || !this.isSettled(sim.live())) return null
    if (sim.members.some(m => !m.gone && (m.isHandingOver || m.handOverSince >= 0))) return null
    const [{ generation }, { stepCount }, goneAt] = [group, sim, clock.now]
    return (next: Member) => {
      const check = () => {
        const hasOtherChange = sim.stepCount !== stepCount || sim.members.some(m => m !== next && m.startedAt >= goneAt)
        if (hasOtherChange || next.gone) return
        if (!next.ran) return void clock.at(clock.now + 100, null, 11, check)
        if (next.joinedAt - goneAt > config.sessionTimeout * 0.6 || group.generation === generation) return
        sim.fail('restart of a static member causes a rebalance', next.name, { member: next })
      }
      clock.at(clock.now + 5000, null, 11, check)
    }
  }

  /** Runs the checks of timing, which repeat. */
  check() {
    const { sim } = this
    const { clock, config, group } = sim
    if (sim.working().length > 0 && (group.state !== 'stable' || group.generation !== this.generation)) {
      const member = sim.working().find(m => m.isStock && !sim.inGroup(m))
      const text = `the group is ${group.state} in generation ${group.generation}`
      sim.fail('group not stable', text, { member, unless: { recovery: this.isRecovering } })
    }
    this.generation = group.generation
    if (!sim.producing && !this.isRecovering && sim.working().length > 0) this.checkConverged()
    // A member that has waited takeOverTimeoutMs needs one round to get its share.
    const dueSince = clock.now - (config.options.takeOverTimeoutMs ?? 20_000) - 6000
    for (const { name, handOverSince } of sim.live()) {
      if (handOverSince < 0 || handOverSince >= dueSince) continue
      sim.fail('hand-over does not end', `${name} waits or warms up since ${Math.round(handOverSince)}`)
    }
  }

  /** Checks that the group has recovered at the end: it is stable, and has the right members and the right plan. */
  checkConverged() {
    const { sim } = this
    const { group, members } = sim
    const missing = sim.working().filter(m => !sim.inGroup(m))
    for (const member of missing) sim.fail('not in the group', member.name, { member })
    const surplus = group.members.size - sim.working().length + missing.length
    const problem = this.assignments.problem()
    if (surplus > 0) sim.fail('dead members in the group', `${surplus} of ${group.members.size}`)
    if (group.state !== (sim.working().length ? 'stable' : 'empty'))
      sim.fail('group not stable', `the group is ${group.state}`, { member: missing[0] })
    else if (missing.length + surplus === 0 && problem) sim.fail('wrong assignment', problem)
    for (const member of members) {
      const { name, failed, crashed, stopping, gone } = member
      if (failed && !stopping) sim.fail('start failed', `${name}: ${failed.message}`, { member })
      // kafkajs gets by with its open connections, so it is not to blame if a plain assigner does not.
      if (crashed && !crashed.restart && !stopping && !gone)
        sim.fail('dead consumer', `${name}: ${crashed.error.message}`, member.isLockedOut ? {} : { member })
    }
  }

  /** Checks, at the end of a scenario, that every member's disconnect() has resolved, and has not taken too long. */
  checkStopped() {
    const { sim } = this
    for (const member of sim.members.filter(({ killed }) => !killed)) {
      const { name, stopAt: from, stoppedAt: until } = member
      const limitMs = sim.config.maxStopMs ?? 20_000
      if (!member.gone) sim.fail('stop hangs', `${name}, stopped at ${Math.round(from)}`, { member })
      else if (until - from > limitMs)
        sim.fail('slow stop', `${name} took ${Math.round(until - from)} ms`, { level: 'timing', member })
    }
  }
}
