// A rolling deploy as Kubernetes' Deployment controller runs it, and the checks of the hand-overs in it.
import { uncoveredMs } from '../../driver/intervals'
import { partitionsOf } from '../../kafka/protocol'
import { createRandom, mix } from '../../runtime/random'
import type { PodSpec } from './config'
import type { Pod } from './pod'
import type { World } from './world'

/** How long a partition that is handed over may have no member, if nothing fails. */
const maxPauseMs = 5000

/** `pausesAfter`: the rollout stops after so many new pods. `hasProbe`: a pod is available only once run() resolves. */
export interface Rollout extends Record<'as' | 'maxSurge' | 'maxUnavailable' | 'startMs', number> {
  version: string
  hasProbe?: boolean
  pausesAfter?: number
  /** What the new version subscribes to, if not to the same as the old one. */
  topics?: string[]
  /** The new version's weights, if they differ. `{}` removes them. */
  weights?: PodSpec['weights']
}

export class Deploys {
  private current: Rollout | null = null
  /** By partition: its owner at the coordinator, since when it has had none, and how often it moved in the deploy. */
  private readonly partitions = new Map<string, { owner: string; unownedAt: number | null; moves: number }>()
  private hasBegun = false

  constructor(private readonly sim: World<Pod>) {}

  get isRunning() {
    return this.current !== null
  }

  /** Replaces the members of other versions. A later deploy takes the place of this one, as a rollback does. */
  begin(step: Rollout, start: (spec: PodSpec) => void) {
    const { sim } = this
    const { version, maxSurge, maxUnavailable, startMs, hasProbe, topics, weights, pausesAfter = Infinity } = step
    const random = createRandom(mix(sim.seed, step.as))
    const pods = () => sim.working().filter(member => !member.isHandingOver)
    const isCurrent = (member: Pod) => member.spec.version === version
    // Each new pod has the rack and the topics of an old one, but not necessarily of the one that is stopped next.
    const specs = pods().map(({ spec }) => spec)
    const replicas = specs.length
    // The controller takes one action at a time, and is quicker for a large group.
    const tickMs = Math.min(200, 1000 / replicas)
    let [created, starting, next] = [0, 0, random.int(0, 99)]
    this.current = step
    this.hasBegun = true
    sim.log(`version ${version} is deployed`)
    const tick = () => {
      if (this.current !== step) return
      const old = pods().filter(member => !isCurrent(member))
      const fresh = pods().length - old.length + starting
      const available = pods().filter(member => member.ran || !hasProbe).length
      if (fresh < replicas && old.length + fresh < replicas + maxSurge && created < pausesAfter) {
        const spec = {
          ...specs[next++ % replicas]!,
          who: step.as + created++,
          version,
          ...(topics && { topics }),
          ...(weights && { weights }),
        }
        starting++
        sim.clock.at(sim.clock.now + random.between(0.5, 1.5) * startMs, null, 3, () => {
          starting--
          start(spec)
        })
      } else if (old.length > 0 && available > replicas - maxUnavailable) random.pick(old).terminate()
      else if (starting === 0 && (created >= pausesAfter || (old.length === 0 && fresh >= replicas)))
        this.current = null
      sim.changed()
      sim.clock.at(sim.clock.now + random.between(0, tickMs), null, 3, tick)
    }
    tick()
  }

  /** Called whenever the coordinator has stored an assignment. */
  assigned() {
    const { group, clock, config } = this.sim
    if (!config.movesOnce || !this.sim.working().length) return
    const owners = new Map(group.all.flatMap(({ id, assignment }) => partitionsOf(assignment).map(key => [key, id])))
    for (const [key, owner] of owners) {
      const known = this.partitions.get(key) ?? { owner, unownedAt: null, moves: 0 }
      const pause = { from: known.unownedAt ?? clock.now, until: clock.now }
      if (this.hasBegun && pause.until - pause.from > maxPauseMs) {
        const unless = { turn: uncoveredMs(pause, this.sim.memberOf(known.owner).inCallback.all) <= maxPauseMs }
        this.sim.fail('hand-over pauses', `${key} since ${Math.round(pause.from)}`, { level: 'timing', unless })
      }
      const hasMoved = this.hasBegun && owner !== known.owner
      const member = hasMoved ? this.sim.memberOf(owner) : undefined
      if (member && config.warmUpMs !== null && !member.warm.has(key))
        this.sim.fail('cold move', `${key} to ${member.name}`)
      this.partitions.set(key, { owner, unownedAt: null, moves: known.moves + Number(hasMoved) })
    }
    for (const [key, known] of this.partitions) if (!owners.has(key)) known.unownedAt ??= clock.now
  }

  /** Checks, once the group has converged, that each partition has moved exactly once. */
  checkMoves() {
    if (!this.sim.config.movesOnce) return
    const all = this.sim.cluster.partitions.map(({ key }) => ({ key, moves: this.partitions.get(key)?.moves ?? 0 }))
    this.sim.log(`the deploy has made ${all.reduce((sum, { moves }) => sum + moves, 0)} moves`)
    const wrong = all.find(({ moves }) => moves !== 1)
    if (wrong)
      this.sim.fail('a deploy does not move each partition once', `${wrong.key} has moved ${wrong.moves} times`)
  }
}
