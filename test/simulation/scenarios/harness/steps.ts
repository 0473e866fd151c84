// Carries out the steps of a scenario. `{ at: 5000, do: 'freeze', who: 1, ms: 200 }` calls `steps.freeze` at the
// virtual time `at`. A fault notes whom it affects, and for how long. Except in `start`, the parameters `who`,
// `part` and `topic` are indexes into the running members, the partitions and the topics, and wrap around; -1 is the
// last. `as` is the number of a new member.
import { recordKey } from '../../../support/history'
import type { Callbacks } from '../../driver/callbacks'
import type { StopOptions } from '../../kafka/cluster'
import { place } from '../../runtime/host'
import type { Lockout, Loss } from '../../runtime/network'
import type { PodSpec } from './config'
import type { Deploys, Rollout } from './deploy'
import type { GroupInvariants } from './group-invariants'
import type { Moves } from './moves'
import { Pod } from './pod'
import type { Restarts } from './restarts'
import type { Sessions } from './sessions'
import type { Starts } from './starts'
import type { World } from './world'

type Stage = World<Pod> & {
  callbacks: Callbacks
  groupInvariants: GroupInvariants
  deploys: Deploys
  restarts: Restarts
  moves: Moves
  sessions: Sessions
  starts: Starts
}
type Action<Parameters> = (sim: Stage, step: Parameters) => unknown
type Numbers<Name extends string> = Record<Name, number>

export type StepKind = keyof typeof steps
type StepParameters = { [Kind in StepKind]: Parameters<(typeof steps)[Kind]>[1] }
/** With `after`, a regular expression, the time `at` counts from the first fact that matches it. */
export type Step = { [Kind in StepKind]: { at: number; after?: string; do: Kind } & StepParameters[Kind] }[StepKind]

export function takeStep<Kind extends StepKind>(sim: Stage, step: StepParameters[Kind] & { do: Kind }) {
  sim.stepCount++
  const actions: { [Each in StepKind]: Action<StepParameters[Each]> } = steps
  actions[step.do](sim, step)
  sim.changed()
}

/** Makes a step a fault that affects every member. `act` may return how long that lasts, in ms. */
function onCluster<Parameters>(act: Action<Parameters>): Action<Parameters> {
  return (sim, step) => sim.fault(undefined, Number(act(sim, step) ?? 0))
}

const at = <T>(list: T[], index: number) => list.at(index % list.length)
/** Makes a step act on the running member `who`. Without running members it does nothing. */
function onMember<More>(act: (sim: Stage, member: Pod, step: More) => unknown): Action<NoInfer<More> & Numbers<'who'>> {
  return (sim, step) => {
    const member = at(sim.live(), step.who)
    return member && act(sim, member, step)
  }
}
const topicAt = ({ cluster }: Stage, index: number) => at([...cluster.topics], index)!
const ownerOf = (sim: Stage, key: string) => sim.live().find(member => sim.owns(member, key))

function startMember(sim: Stage, spec: PodSpec) {
  const member = new Pod(sim, spec)
  place(member.process, sim.restarts.hostOf(spec))
  sim.members.push(member)
}

const start = (sim: Stage, spec: PodSpec) => sim.live().length < sim.config.maxMembers && startMember(sim, spec)

/**
 * Ends a member, waits at least `ms` and until it is gone, and starts the member `as` with the same settings. With
 * `topics` or `weights`, that one has those instead.
 */
const replace = (how: 'stop' | 'kill') =>
  onMember<Numbers<'ms' | 'as'> & Pick<PodSpec, 'topics' | 'weights'>>((sim, old, { ms, as, topics, weights }) => {
    const { clock } = sim
    const onStarted = topics || weights || !sim.judges('timing') ? null : sim.groupInvariants.expectNoRebalance(old)
    old[how]()
    const startNext = () => {
      sim.changed(100)
      if (!old.gone) return void clock.at(clock.now + 100, null, 3, startNext)
      start(sim, { ...old.spec, who: as, ...(topics && { topics }), ...(weights && { weights }) })
      onStarted?.(sim.members.at(-1)!)
    }
    clock.at(clock.now + ms, null, 3, startNext)
    sim.changed(ms)
  })

function deleteTopic({ recorder, cluster }: Stage, name: string) {
  recorder.topicDeleted(name)
  cluster.deleteTopic(name)
}

const steps = {
  start,
  stop: onMember((sim, member) => sim.live().length > 1 && member.stop()),
  restart: replace('stop'),
  /** Deletes a pod. At SIGTERM it calls handOver(), and then disconnect(). */
  handOver: onMember((_, member) => member.terminate()),
  deploy: (sim, step: Rollout) => sim.deploys.begin(step, spec => startMember(sim, spec)),

  // ---- What a service does: pause(), seek(), describeGroup(), and slow work

  pause: onMember((sim, member, { part, ms }: Numbers<'part' | 'ms'>) => {
    const partition = at(sim.cluster.partitions, part)!
    const owner = ownerOf(sim, partition.key) ?? member
    owner.pause([partition], ms)
  }),
  seek(sim, { part, back }: Numbers<'part' | 'back'>) {
    const partition = at(sim.cluster.partitions, part)!
    ownerOf(sim, partition.key)?.seek(partition, Math.max(0, sim.group.offsets.get(partition.key) - back))
  },
  describe: onMember((_, member) => member.describe()),

  /** For `ms`, nothing is produced. */
  quiet(sim, { ms }: Numbers<'ms'>) {
    sim.log(`nothing is produced for ${ms} ms`)
    sim.quietUntil = sim.clock.now + ms
  },

  /** Produces one batch of `records` to a partition of the member. Its handler takes `ms` for them in all. */
  longBatch: onMember((sim, member, { part, records, ms }: Numbers<'part' | 'records' | 'ms'>) => {
    const partition = at(
      sim.cluster.partitions.filter(({ key }) => sim.owns(member, key)),
      part,
    )
    if (!partition) return
    const { topic, id, key, end } = partition
    sim.log(`${key} gets a batch that takes ${Math.round(ms)} ms`)
    for (let i = 0; i < records; i++)
      sim.slowRecords.set(recordKey({ topic, partition: id, offset: end + i }), ms / records)
    sim.cluster.produce(topic, id, records)
  }),

  // ---- Member faults

  setClock: onMember((sim, member, { by }: Numbers<'by'>) => {
    member.log(`has its clock set by ${by} ms`)
    member.process.clockOffsetMs = by
    sim.fault(member)
  }),
  kill: onMember((sim, member) => sim.live().length > 1 && member.kill()),
  killAndRestart: replace('kill'),
  /** Starts a second member with the instance id of the running member `who`. The coordinator then fences `who`. */
  duplicateInstance: onMember((sim, old, { as }: Numbers<'as'>) => {
    if (old.instance && old.ran) startMember(sim, { ...old.spec, who: as })
  }),
  freeze: onMember((sim, member, { ms }: Numbers<'ms'>) => {
    sim.outage(member, ms)
    member.log(`is frozen for ${Math.round(ms)} ms`)
    member.process.freeze(ms)
  }),
  diskFails: onMember((sim, member, { ms, hangs = false }: { ms: number; hangs?: boolean }) => {
    sim.restarts.failDisk(member, ms, hangs)
    sim.fault(member, ms)
  }),
  throw: onMember((_, member) => {
    member.handlers.throwNext = true
  }),
  /** For `ms`, the member's handler fails, as if its database were away. */
  outage: onMember((sim, member, { ms }: Numbers<'ms'>) => {
    member.log(`has a handler that fails for ${Math.round(ms)} ms`)
    member.handlers.failsUntil = sim.clock.now + ms
    sim.fault(member, ms)
  }),
  /** For `ms`, each member's onPartitionsAssigned throws or hangs: at the partition `part`, or without one at all. */
  storeFault(sim, { how, ms, part }: { how: 'throws' | 'hangs'; ms: number; part?: number }) {
    const key = part === undefined ? undefined : at(sim.cluster.partitions, part)?.key
    sim.log(`the store ${how} at ${key ?? 'all partitions'} for ${ms} ms`)
    sim.callbacks.breakStore({ how, key, until: sim.clock.now + ms })
    sim.fault(undefined, ms)
  },

  // ---- Network faults

  /** `broker` 0, or none, means all brokers. */
  cut: onMember((sim, member, { ms, ...step }: { broker?: number | 'coordinator'; ms: number }) => {
    const broker = step.broker === 'coordinator' ? sim.cluster.coordinator : step.broker
    const name = broker ? `${member.name}-b${broker}` : member.name
    sim.log(`${name} is cut off for ${ms.toFixed()} ms`)
    sim.network.cuts.set(name, Math.max(sim.clock.now + ms, sim.network.cuts.get(name) ?? 0))
    sim.outage(member, ms, broker || undefined)
  }),
  /** For `ms`, the member's new connections are refused, as at a broker's limit. Its open ones go on working. */
  refuse: onMember((sim, member, { ms }: Numbers<'ms'>) => {
    member.log(`has its new connections refused for ${ms.toFixed()} ms`)
    sim.network.refusals.set(member.name, sim.clock.now + ms)
    sim.outage(member, ms)
  }),
  /**
   * From now on, no running member gets a further connection to a broker from which it has fetched: its `password` has
   * been rotated, or the broker is at its `limit`. This is never healed, because open connections have to be enough.
   */
  lockOut: onCluster((sim, { by }: { by: Lockout }) => {
    sim.log(`the members are locked out by the ${by}`)
    for (const { process, server, apis, socket } of sim.network.links) {
      if (!server || socket.ended || !apis.has('Fetch')) continue
      server.lockouts.set(process, by)
      sim.named(process.name)!.isLockedOut = true
    }
  }),
  /** With `request`, picks only among the connections whose last request was of that type. */
  reset(sim, { who, request }: { who: number; request?: string }) {
    const open = [...sim.network.links].filter(({ process, peer }) => !process.dead && peer)
    const link = at(request ? open.filter(({ lastRequest }) => lastRequest === request) : open, who)
    if (!link) return
    sim.log(`a connection of ${link.process.name} to broker ${link.server?.id} breaks`)
    link.reset(true)
    sim.outage(sim.named(link.process.name)!, 0, link.server?.id)
  },
  /** Silently drops all packets on a member's connection if it has carried a `request`, such as 'SyncGroup'. */
  blackhole: onMember((sim, member, { request }: { request: string }) => {
    const { name, process } = member
    for (const link of sim.network.links) {
      if (link.process !== process || !link.apis.has(request)) continue
      sim.log(`the connection of ${name} for ${request} is blackholed`)
      link.isBlackholed = true
      sim.sessions.lostRequest(member, request, { what: 'request', silently: true })
    }
  }),
  /** Loses a member's next request of the type `request`, or its response. With `skip`, that many get through first. */
  lose: onMember((sim, member, { request, skip = 0, ...loss }: { request: string; skip?: number } & Loss) => {
    member.process.lossOf = api => {
      // kafkajs never replaces a connection of its own that has died silently, and until `run()` there are no others.
      if (loss.silently && (member.usesStockLoop || !member.runCalled)) return undefined
      if (api !== request || skip-- > 0) return undefined
      delete member.process.lossOf
      member.log(`loses ${loss.what} of ${api} ${loss.silently ? 'silently' : 'with its connection'}`)
      return { ...loss, onLoss: () => sim.sessions.lostRequest(member, api, loss) }
    }
  }),

  // ---- Broker faults

  brokerStop: onCluster((sim, step: StopOptions & Numbers<'broker'>) => {
    sim.cluster.stop(step.broker, step)
    return step.failOverMs
  }),
  brokerStart: onCluster((sim, { broker }: Numbers<'broker'>) => sim.cluster.start(broker)),
  /** For `ms`, the broker's Metadata responses list no topics, like those of a real broker that has just started. */
  emptyMetadata: onCluster((sim, { broker, ms }: Numbers<'broker' | 'ms'>) => {
    sim.log(`broker ${broker} knows no topics for ${ms} ms`)
    sim.cluster.broker(broker).emptyMetadataUntil = sim.clock.now + ms
    return ms
  }),
  /** Moves the coordinator to `broker`. If it is there already, restarts that broker, which also reloads the group. */
  coordinator: onCluster(
    ({ cluster }, { broker, loadMs, loseMs }: { broker: number; loadMs?: number; loseMs?: number }) => {
      if (!cluster.liveBrokers().some(({ id }) => id === broker)) return 0
      return broker === cluster.coordinator ? cluster.restart(broker) : cluster.moveCoordinator(broker, loadMs, loseMs)
    },
  ),
  leader: onCluster(({ cluster }, { part, broker }: Numbers<'part' | 'broker'>) =>
    cluster.moveLeader(at(cluster.partitions, part)!, broker),
  ),
  /** A partition moves to all brokers but its leader. Unlike after `leader`, that broker then refuses to serve it. */
  reassign: onCluster(({ cluster }, { part }: Numbers<'part'>) => {
    const partition = at(cluster.partitions, part)!
    const others = cluster.liveBrokers().flatMap(({ id }) => (id === partition.leader ? [] : id))
    if (others.length === 0) return
    partition.replicas.splice(0, partition.replicas.length, ...others)
    cluster.moveLeader(partition, at(others, part)!)
  }),
  /** An unclean election: `broker` becomes the leader, and lacks the last `records`. */
  truncate: onCluster(({ cluster }, { part, broker, records }: Numbers<'part' | 'broker' | 'records'>) => {
    const partition = at(cluster.partitions, part)!
    if (cluster.mayLead(partition, broker)) cluster.truncate(partition, Math.max(0, partition.end - records), broker)
  }),
  /** For `ms`, the coordinator's OffsetFetch responses omit a random half of the requested partitions. */
  omitOffsets: onCluster((sim, { ms }: Numbers<'ms'>) => {
    sim.log(`OffsetFetch responses are incomplete for ${Math.round(ms)} ms`)
    sim.group.offsets.incompleteUntil = sim.clock.now + ms
    return ms
  }),

  // ---- Changes of topics

  grow: onCluster((sim, { topic, by }: Numbers<'topic' | 'by'>) => {
    const [name, { length }] = topicAt(sim, topic)
    sim.log(`${name} grows by ${by}`)
    sim.cluster.grow(name, length + by)
    sim.startProducers(name)
    return Math.min(sim.config.metadataMaxAge, 60_000)
  }),
  /** Deletes a topic, recreates it after `ms`, and at once produces `records` to each partition. */
  recreateTopic: onCluster((sim, { topic, ms, records }: Numbers<'topic' | 'ms' | 'records'>) => {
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
  }),
  deleteTopic: onCluster((sim, { topic }: Numbers<'topic'>) => {
    if (sim.cluster.topics.size < 2) return 0
    deleteTopic(sim, topicAt(sim, topic)[0])
    return Math.min(sim.config.metadataMaxAge, 60_000)
  }),
} satisfies Record<string, Action<never>>
