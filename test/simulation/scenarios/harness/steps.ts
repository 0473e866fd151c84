// Carries out the steps of a scenario. `{ at: 5000, do: 'freeze', who: 1, ms: 200 }` calls `steps.freeze` at the virtual
// time `at`. The function may return how long its effect lasts, in ms. scenario.ts lists the parameters.
import type { CallbackInvariants } from './callback-invariants'
import type { Deploys } from './deploy'
import type { GroupInvariants } from './group-invariants'
import { Pod } from './pod'
import type { PodSpec, Step, StepKind, StepParameters } from './scenario'
import type { World } from './world'

export type Stage = World<Pod> & {
  callbacks: CallbackInvariants
  groupInvariants: GroupInvariants
  deploys: Deploys
}
type Action<Parameters> = (sim: Stage, step: Parameters) => unknown

/** The steps that are normal operation, not faults. A run with only these steps must not log an error. */
const nonFaults: StepKind[] = ['start', 'stop', 'restart', 'handOver', 'deploy', 'pause', 'seek', 'describe']

export function takeStep<Kind extends StepKind>(sim: Stage, step: Step<Kind> & StepParameters[Kind] & { do: Kind }) {
  sim.stepCount++
  const action: Action<StepParameters[Kind]> = steps[step.do]
  const lasts = action(sim, step)
  if (!nonFaults.includes(step.do)) sim.hadFault = true
  sim.faultAt = Math.max(sim.faultAt, sim.clock.now + (typeof lasts === 'number' ? lasts : 0))
}

const at = <T>(list: T[], index: number) => list[index % list.length]
/** Makes a step act on the running member `who`. Without running members it does nothing. */
const onMember =
  <Parameters extends { who: number }>(
    act: (sim: Stage, member: Pod, step: Parameters) => unknown,
  ): Action<Parameters> =>
  (sim, step) => {
    const member = at(sim.live(), step.who)
    return member && act(sim, member, step)
  }
const topicAt = ({ cluster }: Stage, index: number) => at([...cluster.topics], index)!
const ownerOf = (sim: Stage, key: string) => sim.live().find(member => sim.owns(member, key))

/** Starts a member. If a running member has the same instance id, the coordinator will fence one of the two. */
function startMember(sim: Stage, spec: PodSpec) {
  const member = new Pod(sim, sim.callbacks, spec)
  const duplicates = sim.members.filter(other => !other.gone && member.instance && other.instance === member.instance)
  sim.members.push(member)
  for (const duplicate of duplicates.length > 0 ? [member, ...duplicates] : []) {
    sim.silence(duplicate, sim.config.sessionTimeout)
    duplicate.mayCrash = true
  }
}

/** Ends a member, waits at least `ms` and until it is gone, and starts the member `as` with the same settings. */
const replace = (how: 'stop' | 'kill') =>
  onMember<StepParameters['restart']>((sim, old, { ms, as }) => {
    const { clock } = sim
    const onStarted = sim.groupInvariants.expectNoRebalance(old)
    old[how]()
    const startNext = () => {
      sim.faultAt = Math.max(sim.faultAt, clock.now + 100)
      if (!old.gone) return void clock.at(clock.now + 100, null, 3, startNext)
      steps.start(sim, { ...old.spec, who: as })
      onStarted?.(sim.members.at(-1)!)
    }
    clock.at(clock.now + ms, null, 3, startNext)
    return ms
  })

function deleteTopic({ recorder, cluster }: Stage, name: string) {
  recorder.topicDeleted(name)
  cluster.deleteTopic(name)
}

const steps: { [Kind in StepKind]: Action<StepParameters[Kind]> } = {
  start: (sim, spec) => sim.live().length < sim.config.maxMembers && startMember(sim, spec),
  stop: onMember((sim, member) => sim.live().length > 1 && member.stop()),
  restart: replace('stop'),
  handOver: onMember((_, member) => member.handOver()),
  deploy: (sim, step) => sim.deploys.begin(step, spec => startMember(sim, spec)),

  // ---- Calls of the consumer's API: pause(), seek() and describeGroup()

  pause: onMember((sim, member, { part, ms }) => {
    const partition = at(sim.cluster.partitions, part)!
    const owner = ownerOf(sim, partition.key) ?? member
    owner.pause(partition, ms)
  }),
  seek(sim, { part, back }) {
    const partition = at(sim.cluster.partitions, part)!
    ownerOf(sim, partition.key)?.seek(partition, Math.max(0, sim.group.offsets.get(partition.key) - back))
  },
  describe: onMember((_, member) => member.describe()),

  // ---- Member faults

  setClock: onMember((_, member, { by }) => {
    member.log(`has its clock set by ${by} ms`)
    member.process.clockOffsetMs = by
  }),
  kill: onMember((sim, member) => sim.live().length > 1 && member.kill()),
  killAndRestart: replace('kill'),
  /** Starts a second member with the instance id of the running member `who`. The coordinator then fences the running member. */
  duplicateInstance: onMember((sim, old, { as }) => {
    if (!old.instance || !old.ran) return 0
    startMember(sim, { ...old.spec, who: as })
    return sim.config.sessionTimeout
  }),
  freeze: onMember((sim, member, { ms }) => {
    sim.silence(member, ms)
    member.log(`is frozen for ${Math.round(ms)} ms`)
    member.process.freeze(ms)
    return ms
  }),
  throw: onMember((_, member) => {
    member.handlers.throwNext = member.mayCrash = true
  }),

  // ---- Network faults

  cut: onMember((sim, member, { broker, ms }) => {
    const name = broker ? `${member.name}-b${broker}` : member.name
    sim.log(`${name} is cut off for ${ms.toFixed()} ms`)
    sim.network.cuts.set(name, sim.clock.now + ms)
    sim.silence(member, ms)
    return ms
  }),
  /** With `request`, picks only among the connections whose last request was of that type. */
  reset(sim, { who, request }) {
    const link = at(
      [...sim.network.links].filter(
        ({ process, peer, lastRequest }) => !process.dead && peer && (!request || lastRequest === request),
      ),
      who,
    )
    if (!link) return
    sim.log(`a connection of ${link.process.name} to broker ${link.server?.id} breaks`)
    link.reset(true)
  },
  /** Silently drops all packets on a member's connection if its last request was of the type `request`, such as 'SyncGroup'. */
  blackhole: onMember((sim, { name, process }, { request }) => {
    for (const link of sim.network.links) {
      if (link.process !== process || link.lastRequest !== request) continue
      sim.log(`the connection of ${name} for ${request} is blackholed`)
      link.isBlackholed = true
    }
  }),

  // ---- Broker faults

  brokerStop(sim, step) {
    sim.cluster.stop(step.broker, step)
    return step.failOverMs
  },
  brokerStart: (sim, { broker }) => sim.cluster.start(broker),
  /** For `ms`, the broker's Metadata responses list no topics, like those of a real broker that has just started. */
  emptyMetadata(sim, { broker, ms }) {
    sim.log(`broker ${broker} knows no topics for ${ms} ms`)
    sim.cluster.broker(broker).emptyMetadataUntil = sim.clock.now + ms
    return ms
  },
  /** Moves the coordinator to `broker`. If it is there already, restarts that broker, which also reloads the group. */
  coordinator({ cluster }, { broker, loadMs, loseMs }) {
    if (!cluster.liveBrokers().some(({ id }) => id === broker)) return 0
    return broker === cluster.coordinator ? cluster.restart(broker) : cluster.moveCoordinator(broker, loadMs, loseMs)
  },
  leader: ({ cluster }, { part, broker }) => cluster.moveLeader(at(cluster.partitions, part)!, broker),
  /** For `ms`, the coordinator's OffsetFetch responses omit a random half of the requested partitions. */
  omitOffsets(sim, { ms }) {
    sim.log(`OffsetFetch responses are incomplete for ${Math.round(ms)} ms`)
    sim.group.offsets.incompleteUntil = sim.clock.now + ms
    return ms
  },

  // ---- Changes of topics

  grow(sim, { topic, by }) {
    const [name, { length }] = topicAt(sim, topic)
    sim.log(`${name} grows by ${by}`)
    sim.cluster.grow(name, length + by)
    sim.startProducers(name)
    return Math.min(sim.config.metadataMaxAge, 60_000)
  },
  /** Deletes a topic, recreates it after `ms`, and at once produces `records` to each partition. */
  recreateTopic(sim, { topic, ms, records }) {
    const { cluster, clock } = sim
    const [name, { length }] = topicAt(sim, topic)
    deleteTopic(sim, name)
    clock.at(clock.now + ms, null, 3, () => {
      sim.log(`${name} is recreated`)
      cluster.grow(name, length)
      sim.recorder.topicCreated(name)
      for (let id = 0; id < length; id++) cluster.produce(name, id, records)
      sim.startProducers(name)
    })
    return ms
  },
  deleteTopic(sim, { topic }) {
    if (sim.cluster.topics.size < 2) return 0
    deleteTopic(sim, topicAt(sim, topic)[0])
    return Math.min(sim.config.metadataMaxAge, 60_000)
  },
}
