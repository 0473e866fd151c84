// @ts-nocheck
import { partitionsOf } from '../kafka/protocol'
import { Simulation } from '../kafka/simulation'
import { createRandom, mix } from '../runtime/random'
import { CallbackInvariants } from './callback-invariants'
import { GroupInvariants } from './group-invariants'
import { RecordInvariants } from './record-invariants'
import { nonFaults, steps } from './steps'

/** The state of one run of a scenario. A scenario is a list of timed steps, such as starting or freezing a member. */
class GroupSimulation extends Simulation {
  members = []
  /** The virtual time at which all steps so far, such as a freeze, are over. Deadlines for recovery count from this time. */
  faultAt = 0
  producing = true
  stepCount = 0
  constructor({ seed, config }, modules, trace) {
    super({ ...config, seed, modules, trace })
    this.config = config
    this.checker = new RecordInvariants(this)
    this.callbacks = new CallbackInvariants(this)
    this.groupInvariants = new GroupInvariants(this)
    this.random = createRandom(mix(seed, 7))
    for (const [topic, count] of config.topics) {
      this.cluster.grow(topic, count)
      this.startProducers(topic)
    }
    this.cluster.publish(0)
  }

  onCommit = commit => this.checker.committed(commit)
  exists = key => this.cluster.partitions.some(p => p.key === key)
  live = () => this.members.filter(m => !m.gone && !m.stopping)
  /** The members that should be consuming: those that are not stopping or gone, and have not crashed without a restart. */
  working = () => this.live().filter(m => !m.crashed || m.crashed.restart)
  readers(topic) {
    return this.working().filter(m => m.topics.includes(topic))
  }
  /** The coordinator's entry for a simulated member, with its member id and assignment; undefined if it is not in the group. */
  inGroup(member) {
    return this.group.all.find(m => m.id.startsWith(`${member.instance ?? member.name}-`))
  }
  /** Whether the member's assignment at the coordinator contains the partition `key`, a name such as `orders-3`. */
  owns(member, key) {
    return partitionsOf(this.inGroup(member)?.assignment ?? Buffer.alloc(0)).includes(key)
  }

  /**
   * Notes that a member will be unresponsive for `ms`. If that is over half the session or rebalance timeout, the coordinator may
   * evict the member. The invariant checks then tolerate a second owner of its partitions, for `ms` plus one session timeout.
   */
  mayBeEvicted(member, ms) {
    const { sessionTimeout, rebalanceTimeout } = this.config
    if (ms > Math.min(sessionTimeout, rebalanceTimeout) * 0.5)
      member.mayBeEvictedUntil = Math.max(member.mayBeEvictedUntil, this.clock.now + ms + this.config.sessionTimeout)
  }

  /** Starts a simulated producer for each of the topic's partitions that lacks one. It writes at random intervals. */
  startProducers(topic) {
    const { clock, config, cluster, random } = this
    const next = partition => {
      if (!this.producing || cluster.partition(topic, partition.id) !== partition) return
      cluster.produce(topic, partition.id, random.chance(0.02) ? random.int(20, 150) : random.int(1, 4))
      clock.at(clock.now + config.producedEveryMs * random.between(0.1, 2), null, 5, () => next(partition))
    }
    for (const partition of cluster.topics.get(topic)) {
      if (partition.hasProducer) continue
      partition.hasProducer = true
      next(partition)
    }
  }

  step(step) {
    this.stepCount++
    const lasts = steps[step.do](this, step) ?? 0
    if (!nonFaults.includes(step.do)) this.checker.hadFault = true
    this.faultAt = Math.max(this.faultAt, this.clock.now + lasts)
  }

  checkPeriodically() {
    const { clock, groupInvariants, checker } = this
    groupInvariants.check(Math.max(this.faultAt, checker.faultAt))
    if (!this.producing) this.converged ||= clock.now > this.faultAt && groupInvariants.hasConverged()
    clock.at(clock.now + 500, null, 11, () => this.checkPeriodically())
  }

  async run(steps) {
    const { clock, config, cluster, checker, group, groupInvariants, members } = this
    for (const step of steps) clock.at(step.at, null, 3, () => this.step(step))
    clock.at(500, null, 11, () => this.checkPeriodically())
    await clock.runUntil(config.durationMs)
    if (checker.records < config.minRecords) checker.fail('too few records', `${checker.records} records were handled`)
    for (const { id } of cluster.brokers) cluster.start(id)
    this.producing = false
    this.log('faults end; nothing is produced any more')
    this.faultAt = Math.max(this.faultAt, clock.now)
    // Wait until the group has converged, which means that it is stable and has handled all records. Give up only when no more
    // records are being handled and the deadline for recovery has passed.
    for (
      let before = -1;
      !this.converged && (checker.records > before || groupInvariants.mayStillConverge(this.faultAt));
    ) {
      before = checker.records
      await clock.runUntil(clock.now + config.sessionTimeout + 10_000 + config.slowMs, () => this.converged)
      // Members that repeat the same records endlessly would keep this loop going, so stop at the first reported duplicate.
      if (checker.violations.some(({ kind }) => kind === 'handled twice')) break
    }
    groupInvariants.checkConverged()
    const { generation } = group
    await clock.runUntil(clock.now + 2500)
    // The group has converged, so it should not rebalance again. Two more generations are tolerated, because after a coordinator
    // failover the leader may start one more rebalance, which takes up to two rounds.
    if (group.generation > generation + 2)
      checker.fail(
        'endless rebalances',
        `${group.generation - generation} more generations in the 2.5 s after converging`,
      )
    for (const member of this.live()) member.stop()
    await clock.runUntil(clock.now + 60_000, () => members.every(m => m.gone))
    await clock.runUntil(clock.now + 11_000)
    groupInvariants.checkStopped()
  }
}

/** Runs a scenario and returns its violations and statistics. The optional function `trace` receives each log line. */
export async function runScenario(scenario, modules, trace) {
  const sim = new GroupSimulation(scenario, modules, trace)
  const { clock, checker } = sim
  const onRejection = error => {
    const who = clock.running?.name ?? 'the simulation'
    sim.log(`${who} unhandled rejection: ${error?.stack ?? error}`)
    checker.fail('unhandled rejection', `${who}: ${error?.name}: ${error?.message}`, clock.running?.member)
  }
  process.on('unhandledRejection', onRejection)
  try {
    await sim.run(scenario.steps)
  } catch (error) {
    sim.log(`the run is aborted: ${error.stack}`)
    checker.fail('run aborted', error.message)
  }
  await new Promise(resolve => process.nextTick(resolve))
  process.off('unhandledRejection', onRejection)
  const { events, hash, now } = clock
  const { violations, records } = checker
  return { violations, records, events, hash, hours: now / 3.6e6 }
}
