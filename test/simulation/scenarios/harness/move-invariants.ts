// Checks the number of moves in the log and in the metrics against the changes of owner at the coordinator. What the
// members cannot know is excused; docs/observability.md lists the same cases.
import type { RebalanceMetrics, RebalanceReport } from '../../../../src'
import { keysOf } from '../../driver/callbacks'
import type { Partition } from '../../kafka/cluster'
import { partitionsOf } from '../../kafka/protocol'
import type { GroupMember } from '../../kafka/roster'
import { subscriptionOf } from './subscriptions'
import type { PodFacts, World } from './world'

/** An assignment that the coordinator has stored. */
interface Stored {
  generation: number
  leader: PodFacts
  /** False under the protocol of stock kafkajs or of a third party. */
  isCounted: boolean
  /** The new owner of each partition that has changed owner. */
  moves: PodFacts[]
  /** For how many partitions the leader cannot know whether they have changed owner. */
  unknowable: number
  /** For how many partitions their new owner, which counts for the metrics, cannot know that. */
  unknowableToOwner: number
  /** The members that have received their part. */
  received: Set<PodFacts>
  logged: number
}

interface Owner {
  pod: PodFacts
  /** Its instance id or member id. Under a new member id, the pod is the same owner only if it `knows` to be one. */
  id: string
  knows: boolean
  /** A topic that is created again has other `Partition` objects. */
  partition: Partition | undefined
  /** Whether the partition was added to a topic that the group was reading. */
  wasAdded: boolean
}

type LogFields = { deadMember?: string } & Partial<
  Record<'partitions' | 'generation' | 'moved' | 'minimumMoves', number>
>

const countedProtocols = ['cooperative-sticky', 'sticky', 'range', 'roundrobin']
const topicOf = (key: string) => key.slice(0, key.lastIndexOf('-'))

export class MoveInvariants {
  private readonly history: Stored[] = []
  /** The last owner of each partition that has had one. */
  private readonly owners = new Map<string, Owner>()
  /** The names of all members of the stored assignments. */
  private readonly named = new Set<string>()
  /** The members that remember an assignment. An empty one under stock kafkajs' protocol says nothing. */
  private readonly established = new Set<PodFacts>()
  /** For each member that has taken a dead one's note and has had no assignment since: who has had that note before. */
  private readonly predecessors = new Map<PodFacts, readonly PodFacts[]>()
  /** The sum of all members' metrics. */
  private counted = 0

  constructor(private readonly sim: World) {}

  /** Called whenever the coordinator has stored the group. */
  stored() {
    const { group, cluster, config } = this.sim
    const { generation } = group
    const previous = this.history.at(-1)
    // When a static member takes its former place, the same assignment is stored again.
    if (group.state === 'empty' || previous?.generation === generation) return
    const pods = group.all.map(({ id }) => this.podOf(id))
    for (const member of group.all) this.inherit(member)
    const hasBrokenOff = previous !== undefined && generation > previous.generation + 1
    const awaited = new Set(hasBrokenOff ? group.all.flatMap(m => subscriptionOf(m, group.protocol!).readyFor) : [])
    const leader = this.podOf(group.leader!)
    const hasLedBefore = previous?.leader === leader && previous.received.has(leader)
    // A static member that has stopped is in the round with its last JoinGroup, which may predate its first assignment.
    const remembers = (pod: PodFacts, i: number) =>
      this.established.has(pod) && !(pod.gone && subscriptionOf(group.all[i]!, group.protocol!).generation === null)
    // If no member remembers reading a topic, the group was empty as far as that topic is concerned.
    const known = new Set(pods.filter((pod, i) => hasLedBefore || remembers(pod, i)).flatMap(pod => pod.topics))
    for (const key of this.owners.keys()) if (!known.has(topicOf(key))) this.owners.delete(key)
    const partitions = new Map(cluster.partitions.map(partition => [partition.key, partition]))
    const moves: PodFacts[] = []
    let [unknowable, unknowableToOwner] = [0, 0]
    for (const member of group.all) {
      const pod = this.podOf(member.id)
      const [id, name] = [member.instanceId ?? member.id, pod.instance ?? pod.name]
      // A new leader learns the last assignment from the members, and one that has not received it cannot tell. A
      // successor can, so a deploy without faults has no such excuse.
      const cannotTell = this.named.has(name) && (pod.gone || !previous?.received.has(pod)) && !config.movesOnce
      for (const key of partitionsOf(member.assignment)) {
        const [before, partition] = [this.owners.get(key), partitions.get(key)]
        const knows = before?.pod === pod && before.knows
        if (before && before.id !== id && !knows) moves.push(pod)
        // For some minutes a member's metadata may be too old to tell whether an added partition has had an owner yet.
        const wasAdded = before?.wasAdded ?? known.has(topicOf(key))
        // A new leader cannot know if a round that broke off gave a successor the partition of a member that is gone.
        const wasCutShort = awaited.has(key) && before && !group.all.some(member => member.id === before.id)
        const wasDeleted = !partition || (before && before.partition !== partition)
        if (wasDeleted || (!hasLedBefore && (cannotTell || wasCutShort || wasAdded))) unknowable++
        // A member that has missed a round does not know whether others have had its partitions meanwhile.
        // And its metadata may be older than a partition that was added before the group began to read the topic.
        else if (wasAdded || cannotTell || (before && this.isBeyondFirstSize(partition))) unknowableToOwner++
        this.owners.set(key, { pod, id, knows, partition, wasAdded })
      }
      this.named.add(name)
    }
    const isCounted = countedProtocols.includes(group.protocol!)
    this.history.push({
      generation,
      leader,
      isCounted,
      moves,
      unknowable,
      unknowableToOwner,
      received: new Set(),
      logged: 0,
    })
  }

  private isBeyondFirstSize({ topic, id }: Partition) {
    return this.sim.config.topics.some(([name, size]) => name === topic && id >= size)
  }

  private podOf(memberId: string) {
    return this.sim.members.find(({ name }) => name === this.sim.group.clientIds.get(memberId))!
  }

  private find(generation: number) {
    return this.history.findLast(each => each.generation === generation)!
  }

  /** The option `metrics` of a member. */
  metricsOf(pod: PodFacts): RebalanceMetrics {
    return {
      rebalanced: (_consumer, _labels, report) => this.reported(pod, report),
      ended() {},
      callbackFailed() {},
      stormed() {},
    }
  }

  private reported(pod: PodFacts, { generation, assigned, countedMoves }: RebalanceReport) {
    const { received, isCounted } = this.find(generation)
    received.add(pod)
    const keys = keysOf(assigned)
    if (isCounted || keys.length > 0) {
      this.established.add(pod)
      this.predecessors.delete(pod)
    }
    for (const owner of keys.map(key => this.owners.get(key))) if (owner?.pod === pod) owner.knows = true
    this.counted += countedMoves
    if (countedMoves > 0) this.sim.quote(`${pod.name} counts ${countedMoves} moves in generation ${generation}`)
  }

  /** Called with the fields of each log line. */
  logged(pod: PodFacts, { deadMember: predecessor, partitions, generation, moved, minimumMoves }: LogFields) {
    if (predecessor && partitions) {
      const dead = this.podOf(predecessor)
      this.predecessors.set(pod, [dead, ...(this.predecessors.get(dead) ?? [])])
    }
    if (moved === undefined) return
    this.find(generation!).logged += moved
    if (minimumMoves! > moved) this.sim.fail('fewer moves than possible', `${pod.name} logs ${moved} in ${generation}`)
  }

  /**
   * A restarted process is the same owner of what it claims from its predecessor, and knows the same. Only its
   * JoinGroup tells what that is: the note may be a round behind, or come too late from a slow disk.
   */
  private inherit(member: GroupMember) {
    const heir = this.podOf(member.id)
    const dead = this.predecessors.get(heir)
    if (!dead) return
    const { released: keys, generation: noted } = subscriptionOf(member, this.sim.group.protocol!)
    if (keys.length === 0) return
    this.established.add(heir)
    this.named.add(heir.name)
    for (const owner of keys.map(key => this.owners.get(key))) if (owner && dead.includes(owner.pod)) owner.pod = heir
    for (const { generation, received } of this.history)
      if (generation <= noted! && dead.some(pod => received.has(pod))) received.add(heir)
  }

  /** The changes of owner, and by how many the log is off where it is excused. The summary of the runs prints both. */
  get totals() {
    const counted = this.history.filter(({ isCounted }) => isCounted)
    return {
      moves: counted.reduce((sum, { moves }) => sum + moves.length, 0),
      excusedMoves: counted.reduce((sum, { moves, logged }) => sum + Math.abs(logged - moves.length), 0),
    }
  }

  /** Call it when all members have stopped. */
  check() {
    const { sim, counted } = this
    let [least, most] = [0, 0]
    for (const stored of this.history) {
      const { generation, leader, isCounted, moves, unknowable, unknowableToOwner, received, logged } = stored
      const leeway = unknowable + unknowableToOwner
      most += moves.length + leeway
      // A leader that is killed or cut off before its SyncGroup returns does not know that its plan has taken effect.
      if (!isCounted || (!received.has(leader) && logged === 0 && (leader.killed || sim.hadFault))) continue
      if (Math.abs(logged - moves.length) > unknowable)
        sim.fail('wrong number of moves in the log', `${logged} instead of ${moves.length} in generation ${generation}`)
      // A member does not count a partition that has moved on before it heard of it, and a leader that is stopping
      // does not count for the new members.
      if (received.has(leader))
        least += Math.max(0, moves.filter(pod => received.has(pod) || sim.config.movesOnce).length - leeway)
    }
    if (counted < least || counted > most)
      sim.fail('wrong number of moves in the metrics', `${counted} instead of ${least} to ${most}`)
  }
}
