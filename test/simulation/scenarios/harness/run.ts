// Runs one scenario: takes its steps, lets the group recover, stops it, and judges what has happened.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { RebalanceReport } from '../../../../src'
import { check } from '../../../support/checker'
import { Callbacks } from '../../driver/callbacks'
import { leftoversOf } from '../../driver/leftovers'
import type { Modules, Trace } from '../../driver/simulation'
import { Deploys } from './deploy'
import { GroupInvariants } from './group-invariants'
import { MoveInvariants } from './move-invariants'
import type { Pod } from './pod'
import { Restarts } from './restarts'
import type { Scenario } from './scenario'
import { type Step, takeStep } from './steps'
import { type PodFacts, World } from './world'

/** How long members may take to find a new coordinator. */
const lookupMs = 5000

class GroupSimulation extends World<Pod> {
  readonly callbacks = new Callbacks<PodFacts>(this)
  readonly groupInvariants = new GroupInvariants(this)
  readonly moves = new MoveInvariants(this)
  readonly deploys = new Deploys(this)
  readonly restarts = new Restarts(this)
  private converged = false

  /** The member to which the coordinator has given this member id. */
  private memberOf(id: string) {
    return this.members.find(({ name }) => name === this.group.clientIds.get(id))!
  }

  override log(text: string) {
    super.log(text)
    const [, name] = /< (\S+) Heartbeat .* = rebalanceInProgress/.exec(text) ?? []
    const member = name && this.members.find(each => each.name === name)
    const { generation } = this.group
    if (member && member.toldToJoin.generation !== generation) member.toldToJoin = { at: this.clock.now, generation }
  }

  private observeCoordinator() {
    const { group, recorder } = this
    group.observer = {
      saved: () => {
        recorder.saved()
        this.deploys.assigned()
        this.moves.stored()
      },
      expelled: id => {
        const member = this.memberOf(id)
        // A member that has taken a new id, or has stopped, leaves its old one behind to expire.
        const latestId = [...group.clientIds].findLast(([, name]) => name === member.name)?.[0]
        if (!member.gone && id === latestId) this.lostSession(member, 'the coordinator has removed it')
        if (member.killed && id === latestId) this.restarts.expired(member)
      },
      leaveRequested: (id, sender, accepted) => this.restarts.leaveRequested(this.memberOf(id), sender, accepted),
      generationLost: () => {
        for (const member of this.members) this.silence(member, this.config.sessionTimeout)
      },
    }
  }

  readonly channels = {
    'kafkajs-sticky-assignor:state': (message: unknown) => {
      const { clientId, what, state } = message as Record<'clientId' | 'what' | 'state', string>
      this.log(`${clientId} ${what}: ${state}`)
      const member = this.members.find(({ name }) => name === clientId)
      if (member && what === 'hand-over') member.handOverSince = /waiting|warming/.test(state) ? this.clock.now : -1
      if (!member || what !== 'member') return
      // A member that exceeds maxPollIntervalMs gives up its session.
      if (state === 'stuck') member.mayBeEvictedUntil = Math.max(member.mayBeEvictedUntil, this.clock.now)
      if (member.handlers.hasSkippedCommit) this.recorder.note('restart', member)
    },
    'kafkajs-sticky-assignor:rebalance': (message: unknown) => {
      const { memberId, finished } = message as RebalanceReport
      if (!finished) return
      const [joined, left] = [finished.joined, finished.left].map(ids => ids.map(id => this.memberOf(id)?.name ?? id))
      this.log(`${this.memberOf(memberId).name} reports: joined [${joined}], left [${left}], moved ${finished.moved}`)
    },
  }

  private checkPeriodically() {
    const { clock, groupInvariants } = this
    groupInvariants.check()
    if (this.group.loading) for (const member of this.members) this.trouble(member, lookupMs)
    if (!this.producing) this.converged ||= clock.now > this.faultAt && groupInvariants.hasConverged()
    clock.at(clock.now + 500, null, 11, () => this.checkPeriodically())
  }

  async run(steps: Step[]) {
    const { clock, config, cluster, recorder, group, groupInvariants, members } = this
    const { durationMs, minRecords = 0 } = config
    this.observeCoordinator()
    for (const step of steps) {
      const run = () => clock.at(clock.now + step.at, null, 3, () => takeStep(this, step))
      if (step.after) this.triggers.add({ pattern: step.after, run })
      else run()
    }
    clock.at(500, null, 11, () => this.checkPeriodically())
    await clock.runUntil(durationMs)
    await clock.runUntil(durationMs + 600_000, () => !this.deploys.isRunning)
    if (recorder.count < minRecords) this.fail('too few records', `${recorder.count} records were handled`)
    for (const { id } of cluster.brokers) cluster.start(id)
    this.producing = false
    this.log('faults end; nothing is produced any more')
    this.faultAt = Math.max(this.faultAt, clock.now)
    // Wait until the group has converged, which means that it is stable and has handled all records. Give up only when
    // no new records are being handled and the deadline for recovery has passed.
    for (let before = -1; !this.converged && (recorder.distinct > before || groupInvariants.mayStillConverge()); ) {
      before = recorder.distinct
      await clock.runUntil(clock.now + config.sessionTimeout + 10_000 + config.slowMs, () => this.converged)
    }
    groupInvariants.checkConverged()
    this.deploys.checkMoves()
    for (const milestone of this.unreached.slice(0, 1)) this.fail('situation not reached', String(milestone))
    const topics = new Set(this.working().flatMap(({ topics }) => topics))
    const { generation } = group
    await clock.runUntil(clock.now + 2500)
    // The group has converged, so it should not rebalance again. Two more generations are tolerated, because after a
    // coordinator failover the leader may start one more rebalance, which takes up to two rounds.
    if (group.generation > generation + 2)
      this.fail('endless rebalances', `${group.generation - generation} more generations in the 2.5 s after converging`)
    for (const member of this.live()) member.stop()
    await clock.runUntil(clock.now + 60_000, () => members.every(({ gone }) => gone))
    await clock.runUntil(clock.now + 11_000)
    groupInvariants.checkStopped()
    for (const { name, process, killed } of members)
      for (const path of killed ? [] : leftoversOf(process))
        this.fail('state outlives its partition', `${name}: ${path}`)
    const repeated = recorder.count - recorder.distinct
    if (repeated > (config.maxRepeated ?? Infinity)) this.fail('too many repeats', `${repeated} records`)
    this.moves.check()
    const { coPartitioned = [] } = config.options
    const history = { ...recorder.history(topic => topics.has(topic)), coPartitioned }
    for (const { rule, at, detail, members: involved } of check(history)) {
      const isStock = members.some(member => member.isStock && involved.includes(member.name))
      this.failAt(at, isStock ? `stock kafkajs: ${rule}` : rule, `${detail}, at ${Math.round(at)}`)
    }
  }
}

/** Runs a scenario and returns its violations and statistics. The optional function `trace` receives each log line. */
export async function runScenario(scenario: Scenario, modules: Modules, trace?: Trace) {
  const sim = new GroupSimulation(scenario, modules, trace)
  const { clock, violations, recorder, channels } = sim
  const onRejection = (error: Error | undefined) => {
    const who = clock.running?.name ?? 'the simulation'
    sim.quote(`${who} unhandled rejection: ${error?.stack ?? error}`)
    sim.fail('unhandled rejection', `${who}: ${error}`, clock.running?.member)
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
  return { violations, hash: clock.hash, removals: sim.restarts.removals, ...sim.moves.totals, ...totals }
}
