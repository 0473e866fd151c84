// Runs one scenario: takes its steps, heals all faults, lets the group recover, stops it, and judges what has happened.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { RebalanceReport } from '../../../../src'
import { sum } from '../../differential/helpers'
import { Callbacks } from '../../driver/callbacks'
import { leftoversOf } from '../../driver/leftovers'
import type { Modules, Outputs } from '../../driver/simulation'
import type { Exchange } from '../../kafka/cluster'
import { Assignments } from './assignments'
import { Deploys } from './deploy'
import { GroupInvariants } from './group-invariants'
import { deadlineMs } from './levels'
import { Moves } from './moves'
import type { Pod } from './pod'
import { Progress } from './progress'
import { Restarts } from './restarts'
import type { Scenario } from './scenario'
import { Sessions } from './sessions'
import { Starts } from './starts'
import { type Step, takeStep } from './steps'
import { World } from './world'

/** kafkajs' default `maxRetryTime`, which limits the delay before a retry. */
const longestRetryDelayMs = 30_000

const checkEveryMs = 500

class GroupSimulation extends World<Pod> {
  readonly sessions = new Sessions(this)
  readonly callbacks = new Callbacks(this)
  readonly assignments = new Assignments(this)
  readonly groupInvariants = new GroupInvariants(this, this.assignments)
  readonly progress = new Progress(this, this.assignments, this.groupInvariants)
  readonly moves = new Moves(this)
  readonly deploys = new Deploys(this)
  readonly restarts = new Restarts(this)
  readonly starts = new Starts(this)

  private observeBrokers() {
    const { cluster, group, recorder, sessions, assignments } = this
    group.observer = {
      saved: () => {
        assignments.stored()
        recorder.saved()
        this.deploys.assigned()
        if (this.judges('strict')) this.moves.stored()
      },
      expelled: (id, since) => {
        const member = this.memberOf(id)
        sessions.gaveUp(id, since)
        if (this.judges('timing') && member.killed && sessions.isLatestId(id)) this.restarts.expired(member)
      },
      replaced: (id, successorId) => this.replaced(this.memberOf(id), this.memberOf(successorId)),
      passedOver: (id, since) => sessions.gaveUp(id, since),
      leaveRequested: (id, sender, accepted) => this.restarts.leaveRequested(this.memberOf(id), sender, accepted),
      generationLost: loaded => sessions.generationLost(loaded),
      coordinatorChanged: isUp => sessions.coordinatorChanged(isUp),
    }
    cluster.onExchange = exchange => {
      const member = exchange.link.process.member as Pod
      for (const checks of [sessions, assignments, ...(this.config.start ? [this.starts] : [])])
        if (exchange.response) checks.responded(member, exchange as Required<Exchange>)
        else checks.requested(member, exchange)
    }
  }

  /** The coordinator has given a static member's place away. If another process has taken it, one of them has to end. */
  private replaced(member: Pod, successor: Pod) {
    if (member.gone || member === successor) return
    for (const twin of [member, successor]) {
      this.fault(twin, this.config.sessionTimeout)
      twin.hasTwin = true
    }
  }

  readonly channels = {
    'kafkajs-sticky-assignor:state': (message: unknown) => {
      const { clientId, what, state } = message as Record<'clientId' | 'what' | 'state', string>
      this.log(`${clientId} ${what}: ${state}`)
      const member = this.named(clientId)
      if (member && what === 'hand-over') member.handOverSince = /waiting|warming/.test(state) ? this.clock.now : -1
    },
    'kafkajs-sticky-assignor:rebalance': (message: unknown) => {
      const { memberId, finished } = message as RebalanceReport
      if (!finished) return
      const [joined, left] = [finished.joined, finished.left].map(ids => ids.map(id => this.memberOf(id)?.name ?? id))
      this.log(`${this.memberOf(memberId).name} reports: joined [${joined}], left [${left}], moved ${finished.moved}`)
    },
  }

  private checkTiming() {
    const { clock, cluster, group, groupInvariants } = this
    if (group.loading || cluster.liveBrokers().length < cluster.brokers.length)
      this.clusterFaults.add(clock.now, clock.now + checkEveryMs)
    // A killed member disturbs the group for as long as it is in it. If it was in a round, that can be several sessions.
    for (const member of group.all.map(({ id }) => this.memberOf(id)))
      if (member.killed) member.faults.add(clock.now, clock.now + checkEveryMs)
    // So does a member id whose JoinGroup response was lost: each round waits for it until it expires.
    for (const member of [...group.issuedIds].map(id => this.memberOf(id)))
      if (member.isDisturbed()) member.faults.add(clock.now, clock.now + checkEveryMs)
    for (const checks of [groupInvariants, this.sessions, this.progress]) checks.check()
    clock.at(clock.now + checkEveryMs, null, 11, () => this.checkTiming())
  }

  async run(steps: Step[]) {
    const { cluster } = this
    this.observeBrokers()
    await this.play(steps)
    this.heal()
    await this.recover()
    const topics = new Set(this.working().flatMap(({ topics }) => topics))
    const lastOwners = new Map(cluster.partitions.map(({ key }) => [key, this.live().find(m => this.owns(m, key))]))
    await this.stop()
    this.checkRecords(topics, lastOwners)
  }

  private async play(steps: Step[]) {
    const { clock, config, recorder } = this
    const { durationMs, minRecords = 0 } = config
    for (const step of steps) {
      const run = () => clock.at(clock.now + step.at, null, 3, () => takeStep(this, step))
      if (step.after) this.triggers.add({ pattern: step.after, run })
      else run()
    }
    if (this.judges('timing')) clock.at(checkEveryMs, null, 11, () => this.checkTiming())
    await clock.runUntil(durationMs)
    await clock.runUntil(durationMs + deadlineMs, () => !this.deploys.isRunning)
    if (recorder.count < minRecords) this.fail('too few records', `${recorder.count} records were handled`)
  }

  /** Ends the faults that do not end by themselves. A connection that has died silently stays dead. */
  private heal() {
    const { cluster } = this
    for (const { id } of cluster.brokers) cluster.start(id)
    if (!this.judges('strict')) {
      this.slowRecords.clear()
      for (const { process } of this.members) delete process.lossOf
    }
    // A truncated log that has grown back just to its reader's position shows no change until its next record.
    for (const { topic, id, end, formerEnd } of cluster.partitions)
      if (end <= formerEnd) cluster.produce(topic, id, formerEnd + 1 - end)
    this.starts.heal()
    this.producing = false
    this.log('faults end; nothing is produced any more')
    this.changed()
  }

  /** Waits until the group is stable, balanced and drained, and has stayed so for a while. */
  private async recover() {
    const { clock, group, groupInvariants, starts } = this
    const hasConverged = () =>
      clock.now > this.changedAt && !this.callbacks.isRunning && groupInvariants.hasConverged() && !starts.storeLag()
    let hasRecovered = false
    for (const deadline = this.changedAt + deadlineMs; !hasRecovered && clock.now < deadline; ) {
      await clock.runUntil(clock.now + checkEveryMs)
      if (!hasConverged()) continue
      const { generation } = group
      await clock.runUntil(clock.now + 2500)
      hasRecovered = group.generation === generation && hasConverged()
      if (group.generation > generation)
        this.fail('needless rebalance', 'a round in the 2.5 s after converging', { level: 'timing' })
    }
    groupInvariants.checkConverged()
    starts.checkStore()
    const member = this.working().find(({ usesStockLoop }) => usesStockLoop)
    if (!hasRecovered && this.working().length > 0)
      this.fail('no recovery', `generation ${group.generation}`, { member })
    if (hasRecovered) await this.checkThatStallsEnd()
    this.deploys.checkMoves()
    for (const milestone of this.unreached.slice(0, 1)) this.fail('situation not reached', String(milestone))
    if (this.judges('strict')) this.moves.check()
  }

  /**
   * A stall can outlast the group's recovery for two reasons. A member checks its stalls only once a second. And a failed
   * `onPartitionsAssigned` may still wait for its retry, which the recovery does not await if the partition is drained.
   */
  private async checkThatStallsEnd() {
    const { clock } = this
    const deadline = clock.now + longestRetryDelayMs
    const isStalled = () => this.working().some(pod => pod.isStalled)
    while (isStalled() && clock.now < deadline) await clock.runUntil(clock.now + 1000)
    for (const pod of this.working()) pod.checkNotStalled()
  }

  private async stop() {
    const { clock, members } = this
    for (const member of this.live()) member.stop()
    await clock.runUntil(clock.now + deadlineMs, () => members.every(({ gone }) => gone))
    await clock.runUntil(clock.now + Math.max(0, ...members.map(({ exitMs }) => exitMs)) + 1000)
    this.groupInvariants.checkStopped()
    for (const { name, process, killed } of members)
      for (const path of killed ? [] : leftoversOf(process))
        this.fail('state outlives its partition', `${name}: ${path}`)
  }

  /** `topics` are those that had a reader in the end. */
  private checkRecords(topics: Set<string>, lastOwners: Map<string, Pod | undefined>) {
    const { config, recorder, group } = this
    const repeated = recorder.count - recorder.distinct
    if (repeated > (config.maxRepeated ?? Infinity)) this.fail('too many repeats', `${repeated} records`)
    const { coPartitioned = [] } = config.options
    const history = {
      ...recorder.history(topic => topics.has(topic)),
      coPartitioned,
      safetyOnly: !this.judges('strict'),
    }
    for (const { rule, at, detail, partition, members: involved } of recorder.check(history)) {
      // A record that nobody has read or committed past is still waiting for the partition's last owner.
      const reached = Math.max(recorder.finishedBy(partition).length, group.offsets.get(partition))
      const isWaiting = rule === 'lost' && Number(detail.split('@')[1]) >= reached
      const member = isWaiting ? lastOwners.get(partition) : this.named(involved[0])
      this.fail(rule, `${detail}, at ${Math.round(at)}`, { at, member })
    }
  }
}

/** Runs a scenario and returns its violations and statistics. */
export async function runScenario(scenario: Scenario, modules: Modules, outputs: Outputs) {
  const sim = new GroupSimulation(scenario, modules, outputs)
  const { clock, violations, recorder, channels } = sim
  const onRejection = (error: Error | undefined) => {
    const who = clock.running?.name ?? 'the simulation'
    sim.transcript?.note(`${who} unhandled rejection`, error)
    sim.quote(`${who} unhandled rejection: ${error?.stack ?? error}`)
    sim.fail('unhandled rejection', `${who}: ${error}`, { member: sim.named(who) })
  }
  process.on('unhandledRejection', onRejection)
  for (const [name, listener] of Object.entries(channels)) subscribe(name, listener)
  await sim.run(scenario.steps).catch(error => {
    sim.quote(`the run is aborted: ${error.stack}`)
    sim.fail('run aborted', error.message)
  })
  await new Promise(resolve => process.nextTick(resolve))
  process.off('unhandledRejection', onRejection)
  for (const [name, listener] of Object.entries(channels)) unsubscribe(name, listener)
  const totals = { records: recorder.count, events: clock.events, hours: clock.now / 3.6e6 }
  return {
    violations,
    removals: sim.restarts.removals,
    joinsInFetches: sum([...sim.members.values()].map(pod => (pod.spec.keepKafkaJSLoop ? pod.joinsInFetches : 0))),
    moves: sim.moves.total,
    excuses: recorder.excuses,
    ...totals,
  }
}
