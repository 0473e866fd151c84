// Checks that no partition stands still: a record that is not paused gets its handler call within a few seconds.
import { partitionKey } from '../../../support/history'
import type { Partition } from '../../kafka/cluster'
import type { Assignments } from './assignments'
import type { GroupInvariants } from './group-invariants'
import type { Member } from './member'
import type { World } from './world'

/** The wait of a partition's next record. */
interface Wait {
  /** How many records were finished when it began. */
  readonly finished: number
  readonly since: number
  /** When it last had no owner, got another, or was in an eager round; and when it last waited for its turn. */
  movedAt: number
  queuedAt: number
  owner: Member | undefined
  /** For each other partition of the owner: when its first handler call during this wait began. */
  readonly turns: Map<string, number>
}

export class Progress {
  private readonly waits = new Map<string, Wait>()
  /** The generation at the last check. */
  private generation = 0

  constructor(
    private readonly sim: World,
    private readonly assignments: Assignments,
    private readonly groupInvariants: GroupInvariants,
  ) {}

  check() {
    for (const partition of this.sim.cluster.partitions) this.checkPartition(partition)
    this.generation = this.sim.group.generation
  }

  private checkPartition({ topic, key, end }: Partition) {
    const { sim } = this
    const { clock, recorder, config, group } = sim
    const { now } = clock
    const finished = recorder.finishedCount(key)
    const readers = sim.readers(topic)
    const hasRecord = recorder.finishedBy(key).length < end && group.offsets.get(key) !== end
    const isBusy = recorder.runningOn(key).length > 0 || readers.some(({ paused }) => paused.has(key))
    const wait = this.waits.get(key)
    if (wait?.finished !== finished || !hasRecord || isBusy || readers.length === 0) {
      this.waits.set(key, { finished, since: now, movedAt: -1, queuedAt: -1, owner: wait?.owner, turns: new Map() })
      return
    }
    // A coordinator that is loading knows no owners.
    const owner = group.loading
      ? wait.owner
      : readers.find(member => sim.owns(member, key) && this.assignments.wasSent(member, key))
    const isRound = group.state !== 'stable' || group.generation !== this.generation
    const isEagerRound = isRound && !(owner?.isCooperative && group.protocol === 'cooperative-sticky')
    // A coordinator that has lost the owner's generation lists it still, but refuses its commits until the next round.
    if (!owner || owner.out.overlaps(now, now) || owner !== wait.owner || isEagerRound) {
      wait.movedAt = now
      wait.turns.clear()
    }
    wait.owner = owner
    // A partition that backs off or cannot be fetched does not compete for a turn, so the turns of others count later.
    const isInOutage = !config.maxKeptStallMs && sim.isAnyDisturbed()
    if (isInOutage) wait.turns.clear()
    // A turn is one call of eachBatch, or the calls of eachMessage that begin within 100 ms
    // (docs/maintainers/architecture.md).
    const turnMs = config.each === 'message' ? 100 : 0
    for (const call of recorder.running) {
      if (call.member !== owner?.name) continue
      // A call from before the partition's arrival does not use up a turn: the two have not competed for it.
      const isOlder = call.calledAt < wait.movedAt
      if (!isOlder && !wait.turns.has(partitionKey(call))) wait.turns.set(partitionKey(call), call.calledAt)
      if (isOlder || call.calledAt - wait.turns.get(partitionKey(call))! <= turnMs) wait.queuedAt = now
    }
    // The partition may not be active before its callback has ended, so the turns of others count only from then.
    if (owner?.inCallback.overlaps(now, now)) {
      wait.queuedAt = now
      wait.turns.clear()
    }
    // The limit grows with the latency, because the partition may wait for a handler that commits after each record.
    const dueSince = now - (config.maxKeptStallMs ?? 4000 + 50 * config.latency[1])
    if (wait.since >= dueSince) return
    const { isRecovering } = this.groupInvariants
    sim.fail('partition stalls', `${key} since ${Math.round(wait.since)}; owner ${owner?.name}`, {
      member: owner,
      unless: {
        turn: wait.queuedAt >= dueSince,
        'change of owner': wait.movedAt >= dueSince && isRecovering,
        'pause in an outage': isInOutage,
      },
    })
  }
}
