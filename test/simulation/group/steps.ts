// @ts-nocheck
// The actions that a scenario can take. A step such as `{ at: 5000, do: 'freeze', who: 1, ms: 200 }` calls `steps.freeze` at the
// virtual time `at`. The function may return how long its effect lasts, in ms.
// `who`, `part` and `topic` are indexes into the running members, the partitions and the topics. Too large an index wraps around.
// A step that starts a member gives it a number: `who: 3` in a `start` step, or `as: 3` in any other, creates the member `m3`.
import { Member } from './member'

const maxMembers = 6
const at = (list, index) => list[index % list.length]
/**
 * The steps that are normal operation, not faults. A run with only these steps must not log an error, and must not handle a
 * record twice unless a seek() asks for that.
 */
export const nonFaults = ['start', 'stop', 'restart', 'pause', 'seek', 'describe']

/**
 * Starts a member. If a running member has the same instance id, the coordinator will fence one of the two, so the checks are
 * told to tolerate duplicate records and two owners for a while.
 */
function startMember(sim, step) {
  const member = new Member(sim, step)
  const duplicates = sim.members.filter(other => !other.gone && member.instance && other.instance === member.instance)
  sim.members.push(member)
  if (duplicates.length === 0) return
  const { sessionTimeout } = sim.config
  sim.checker.allowDuplicates(sessionTimeout + 5000)
  for (const duplicate of [member, ...duplicates]) {
    sim.mayBeEvicted(duplicate, sessionTimeout)
    duplicate.hasDuplicate = true
  }
}

/**
 * Restarts the member `who`: calls `end(member)` to stop or kill it, waits at least `ms` and until it is gone, and then starts a
 * new member with the number `as` and the same settings and instance id.
 */
function replace(sim, { who, ms, as }, end) {
  const { clock } = sim
  const old = at(sim.live(), who)
  if (!old) return
  const onStarted = sim.groupInvariants.expectNoRebalance(old)
  end(old)
  const startNext = () => {
    if (!old.gone) return clock.at(clock.now + 100, null, 3, startNext)
    steps.start(sim, { ...old.step, who: as })
    onStarted?.(sim.members.at(-1))
  }
  clock.at(clock.now + ms, null, 3, startNext)
  return ms
}

function kill(sim, member) {
  sim.checker.allowDuplicates(sim.config.sessionTimeout + 5000)
  member.kill()
}

export const steps = {
  start(sim, step) {
    if (sim.live().length < (sim.config.maxMembers ?? maxMembers)) startMember(sim, step)
  },
  stop(sim, { who }) {
    if (sim.live().length > 1) at(sim.live(), who).stop()
  },
  restart: (sim, step) => replace(sim, step, member => member.stop()),

  // ---- Member faults

  setClock(sim, { who, by }) {
    const member = at(sim.live(), who)
    member.log(`its clock is set by ${by} ms`)
    member.process.clockOffsetMs = by
  },
  kill(sim, { who }) {
    if (sim.live().length > 1) kill(sim, at(sim.live(), who))
  },
  killAndRestart: (sim, step) => replace(sim, step, member => kill(sim, member)),
  /** Starts a second member with the instance id of the running member `who`. The coordinator then fences the running member. */
  duplicateInstance(sim, { who, as }) {
    const old = at(sim.live(), who)
    if (!old?.instance || !old.ran) return
    startMember(sim, { ...old.step, who: as })
    return sim.config.sessionTimeout
  },
  freeze(sim, { who, ms }) {
    const member = at(sim.live(), who)
    if (!member) return
    const { sessionTimeout } = sim.config
    if (ms > sessionTimeout * 0.3) sim.checker.allowDuplicates(ms + sessionTimeout + 5000)
    sim.mayBeEvicted(member, ms)
    member.log(`is frozen for ${Math.round(ms)} ms`)
    member.process.freeze(ms)
    return ms
  },
  throw(sim, { who }) {
    const member = at(sim.live(), who)
    if (!member) return
    sim.checker.allowDuplicates()
    member.handlers.throwNext = true
  },

  // ---- Calls of the consumer's API: pause(), seek() and describeGroup()

  pause(sim, { who, part, ms }) {
    const partition = at(sim.cluster.partitions, part)
    const owner = sim.live().find(m => sim.owns(m, partition.key))
    const member = owner ?? at(sim.live(), who)
    member?.pause(partition, ms)
  },
  seek(sim, { part, back }) {
    const partition = at(sim.cluster.partitions, part)
    const member = sim.live().find(m => sim.owns(m, partition.key))
    member?.seek(partition, Math.max(0, sim.group.offsets.get(partition.key) - back))
  },
  describe(sim, { who }) {
    at(sim.live(), who)?.describe()
  },

  // ---- Network faults

  cut(sim, { who, broker, ms }) {
    const member = at(sim.live(), who)
    if (!member) return
    const name = broker ? `${member.name}-b${broker}` : member.name
    sim.log(`${name} is cut off for ${ms.toFixed()} ms`)
    sim.network.cuts.set(name, sim.clock.now + ms)
    sim.checker.allowDuplicates(ms + sim.config.sessionTimeout + 5000)
    sim.mayBeEvicted(member, ms)
    return ms
  },
  reset(sim, { who }) {
    const links = [...sim.network.links].filter(l => !l.process.dead && l.peer)
    if (!links.length) return
    const link = at(links, who)
    sim.log(`a connection of ${link.process.name} to broker ${link.server.id} breaks`)
    sim.checker.allowDuplicates()
    link.reset(true)
  },
  /** Silently drops all packets on a member's connection if its last request was of the type `request`, such as 'SyncGroup'. */
  blackhole(sim, { who, request }) {
    const { name, process } = at(sim.live(), who)
    sim.log(`the connection of ${name} for ${request} is blackholed`)
    for (const link of sim.network.links) link.isBlackholed ||= link.process === process && link.lastRequest === request
  },

  // ---- Broker faults

  brokerStop(sim, step) {
    sim.checker.allowDuplicates(step.failOverMs + sim.config.sessionTimeout + 5000)
    sim.cluster.stop(step.broker, step)
    return step.failOverMs
  },
  brokerStart(sim, { broker }) {
    sim.checker.allowDuplicates(sim.config.sessionTimeout + 5000)
    sim.cluster.start(broker)
  },
  /** For `ms`, the broker's Metadata responses list no topics, like those of a real broker that has just started. */
  emptyMetadata(sim, { broker, ms }) {
    sim.log(`broker ${broker} knows no topics for ${ms} ms`)
    sim.cluster.brokers[broker - 1].emptyMetadataUntil = sim.clock.now + ms
    return ms
  },
  coordinator(sim, { broker, loadMs, loseMs }) {
    if (!sim.cluster.liveBrokers().some(b => b.id === broker)) return
    sim.checker.allowDuplicates(sim.config.sessionTimeout + 5000)
    // This step moves the coordinator to `broker`. If it is there already, restart that broker instead, which also makes the
    // coordinator reload the group.
    if (broker === sim.cluster.coordinator) return sim.cluster.restart(broker)
    sim.cluster.moveCoordinator(broker, loadMs, loseMs)
  },
  leader(sim, { part, broker }) {
    sim.cluster.moveLeader(at(sim.cluster.partitions, part), broker)
  },
  /** For `ms`, the coordinator's OffsetFetch responses omit a random half of the requested partitions. */
  omitOffsets(sim, { ms }) {
    sim.log(`OffsetFetch responses are incomplete for ${Math.round(ms)} ms`)
    sim.group.offsets.incompleteUntil = sim.clock.now + ms
    return ms
  },

  // ---- Changes of topics

  grow(sim, { topic, by }) {
    const name = at([...sim.cluster.topics.keys()], topic)
    sim.log(`${name} grows by ${by}`)
    sim.cluster.grow(name, sim.cluster.topics.get(name).length + by)
    sim.startProducers(name)
    return Math.min(sim.config.metadataMaxAge, 60_000)
  },
  /** Deletes a topic, recreates it after `ms`, and at once produces `records` to each partition. */
  recreateTopic(sim, { topic, ms, records }) {
    const { cluster, checker, clock } = sim
    const name = at([...cluster.topics.keys()], topic)
    const { length } = cluster.topics.get(name)
    cluster.deleteTopic(name)
    clock.at(clock.now + ms, null, 3, () => {
      sim.log(`${name} is recreated`)
      checker.forget(name)
      cluster.grow(name, length)
      for (const { id } of cluster.topics.get(name)) cluster.produce(name, id, records)
      sim.startProducers(name)
    })
    return ms
  },
  deleteTopic(sim, { topic }) {
    const { topics } = sim.cluster
    if (topics.size < 2) return
    sim.cluster.deleteTopic(at([...topics.keys()], topic))
    return Math.min(sim.config.metadataMaxAge, 60_000)
  },
}
