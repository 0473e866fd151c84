// The hosts that the members of a scenario share, and the checks of members that remove other members.
import { Host, Volume } from '../../runtime/host'
import type { PodSpec } from './config'
import type { PodFacts, World } from './world'

/** How long after its first JoinGroup a member must have removed the dead of its host, apart from round trips. */
const removalMs = 2000

export class Restarts {
  /** How many dead members other members have removed. */
  removals = 0
  private readonly hosts = new Map<string, Host>()
  private readonly volumes = new Map<string, Volume>()
  private readonly failedVolumes = new Set<Volume>()

  constructor(private readonly sim: World) {}

  hostOf({ who, host = `host of m${who}`, volume = host }: PodSpec): Host {
    if (!this.volumes.has(volume)) this.volumes.set(volume, new Volume())
    if (!this.hosts.has(host)) this.hosts.set(host, new Host(host, this.volumes.get(volume)))
    return this.hosts.get(host)!
  }

  /** For `ms`, every operation on the files of the member's host fails, or does not return. */
  failDisk({ name, spec }: PodFacts, ms: number, hangs: boolean) {
    const { volume } = this.hostOf(spec)
    this.sim.log(`the disk of ${name} ${hangs ? 'hangs' : 'fails'} for ${Math.round(ms)} ms`)
    volume[hangs ? 'hangsUntil' : 'failsUntil'] = Date.now() + ms
    this.failedVolumes.add(volume)
  }

  /** Called when `sender` has sent LeaveGroup with an id of `member`, and the coordinator has or has not `accepted`. */
  leaveRequested(member: PodFacts, sender: string, accepted: boolean) {
    if (member.name === sender) return
    if (!member.killed) this.sim.fail('a living member is removed', `${member.name} by ${sender}`)
    if (!accepted) return
    this.removals++
    this.sim.log(`${sender} has removed ${member.name}`)
  }

  /** Called when the coordinator has given up on a killed member. No member that started on its host may have waited. */
  expired(dead: PodFacts) {
    const { clock, config, cluster } = this.sim
    const host = this.hostOf(dead.spec)
    const keepsNotes = (member: PodFacts) => !member.usesStockLoop && !member.instance
    const hasNote = keepsNotes(dead) && dead.ran && dead.troubledUntil < 0 && !this.failedVolumes.has(host.volume)
    // A coordinator that takes over knows nothing of a LeaveGroup since the last round.
    const isBrokerDown = cluster.liveBrokers().length < cluster.brokers.length
    const hadBrokerFault = isBrokerDown || cluster.hasBrokerReturned || cluster.movedAt !== undefined
    if (!hasNote || config.options.stateDirectory === false || hadBrokerFault) return
    const dueAt = clock.now - removalMs - 50 * config.latency[1] - 4 * (config.cost?.[1] ?? 0)
    const successor = this.sim
      .working()
      .filter(member => keepsNotes(member) && this.hostOf(member.spec) === host && member.troubledUntil < 0)
      .find(({ startedAt, joinedAt }) => startedAt > dead.killedAt && joinedAt >= 0 && joinedAt < dueAt)
    if (successor) this.sim.fail('a restart waits for the session timeout', `${successor.name} for ${dead.name}`)
  }
}
