// Checks that the moves in the log and in the metrics are the changes of owner at the coordinator.
import type { RebalanceMetrics } from '../../../../src'
import { partitionsOf } from '../../kafka/protocol'
import type { GroupMember } from '../../kafka/roster'
import type { Member } from './member'
import { subscriptionOf, topicOf } from './subscriptions'
import type { World } from './world'

/** A change of owner, with the leader that has planned it, and the leader of the next assignment. */
interface Move {
  generation: number
  to: Member
  /** Whether a new leader has to guess what the new owner got in a round that it has not finished. */
  isGuessed: boolean
  /** Whether the new owner has missed the assignment before, the leader is new, and the old owner has left. */
  isUnwitnessed: boolean
  leader: Member
  nextLeader?: Member
}

export class Moves {
  private readonly moves: Move[] = []
  /** How many moves the members have logged, and counted in their metrics. */
  private inLog = 0
  private inMetrics = 0
  /** The last owner of each partition that has had one: its instance id, or else its name. */
  private readonly owners = new Map<string, string>()
  /** Each member's name with each generation whose assignment it has received. */
  private readonly received = new Set<string>()
  /** By instance id: its topics at the last assignment. */
  private readonly topics = new Map<string | null, string[]>()
  /** For how many partitions a member could not learn the last owner. */
  private forgotten = 0
  /** Whether the group has had a stock member, or a third-party protocol. Nobody counts moves then. */
  private hasUsedOtherAssigner = false
  private generation = -1
  private leader: Member | undefined

  constructor(private readonly sim: World) {}

  get total() {
    return this.moves.length
  }

  /** Called whenever the coordinator has stored the group. */
  stored() {
    const { sim } = this
    const { all, generation, protocol } = sim.group
    // When a static member takes its former place, the same assignment is stored again.
    if (generation === this.generation) return
    const previous = this.generation
    this.generation = generation
    this.hasUsedOtherAssigner ||= protocol === 'Foreign' || all.some(({ id }) => sim.memberOf(id).isStock)
    const ownerOf = ({ id, instanceId }: GroupMember) => instanceId ?? sim.memberOf(id).name
    const leader = sim.memberOf(sim.group.leader!)
    // If the leader and all who read a topic are new, the group was empty as far as that topic is concerned.
    const established = all.filter(
      entry => leader === this.leader || subscriptionOf(entry, protocol!).generation !== null,
    )
    // A member that has received no assignment since it has started cannot tell a new leader what it has owned.
    const silent = all.filter(entry => !established.includes(entry)).map(ownerOf)
    this.forgotten += [...this.owners.values()].filter(owner => silent.includes(owner)).length
    const isNewLeader = leader !== this.leader
    this.leader = leader
    const known = new Set(established.flatMap(({ id }) => sim.memberOf(id).topics))
    for (const key of this.owners.keys()) if (!known.has(topicOf(key))) this.owners.delete(key)
    // Nor does a static member that has restarted with a further topic know whether anybody has read that before.
    const added = established.flatMap(({ id, instanceId }) =>
      sim.memberOf(id).topics.filter(topic => this.topics.get(instanceId)?.includes(topic) === false),
    )
    this.forgotten += sim.cluster.partitions.filter(
      ({ topic, key }) => added.includes(topic) && !this.owners.has(key),
    ).length
    for (const { id, instanceId } of all) if (instanceId) this.topics.set(instanceId, sim.memberOf(id).topics)
    for (const move of this.moves) move.nextLeader ??= leader
    const present = all.map(ownerOf)
    for (const entry of all) {
      const { id, assignment } = entry
      const last = subscriptionOf(entry, protocol!).generation ?? Infinity
      const isGuessed = isNewLeader && last < generation - 1
      const to = sim.memberOf(id)
      const owner = ownerOf(entry)
      for (const key of partitionsOf(assignment)) {
        if ((this.owners.get(key) ?? owner) !== owner) {
          const isUnwitnessed = last < previous && isNewLeader && !present.includes(this.owners.get(key)!)
          this.moves.push({ generation, to, isGuessed, isUnwitnessed, leader })
          sim.quote(`${key} moves from ${this.owners.get(key)} to ${owner}`)
        }
        this.owners.set(key, owner)
      }
    }
  }

  /** The option `metrics` of a member. */
  metricsOf(member: Member): RebalanceMetrics {
    return {
      rebalanced: (_consumer, _labels, { generation, countedMoves }) => {
        if (countedMoves > 0) this.sim.quote(`${member.name} counts ${countedMoves} moves in generation ${generation}`)
        this.inMetrics += countedMoves
        this.received.add(`${member.name} ${generation}`)
      },
      handOverTimedOut() {},
      ended() {},
      callbackFailed() {},
      stormed() {},
    }
  }

  /** Called with the fields of each log line. */
  logged({ moved = 0 }: { moved?: number }) {
    this.inLog += moved
  }

  /** Call it when the group has converged. */
  check() {
    const { sim, total, inLog, inMetrics } = this
    const hasMissed = ({ name }: Member, { generation }: Move) => !this.received.has(`${name} ${generation}`)
    const compare = (where: string, moves: number, isUncertain: (move: Move) => boolean) => {
      if (moves === total) return
      sim.fail(`wrong number of moves in the ${where}`, `${moves} instead of ${total}`, {
        unless: {
          'moves with faults': sim.members.some(({ killed }) => killed) || sim.clusterFaults.overlaps(0, sim.clock.now),
          'other assigner': this.hasUsedOtherAssigner,
          'unknown move': Math.abs(moves - total) <= this.moves.filter(isUncertain).length + this.forgotten,
        },
      })
    }
    compare('log', inLog, move => move.isGuessed || (hasMissed(move.to, move) && move.nextLeader !== move.leader))
    compare(
      'metrics',
      inMetrics,
      move => move.isUnwitnessed || hasMissed(move.to, move) || hasMissed(move.leader, move),
    )
  }
}
