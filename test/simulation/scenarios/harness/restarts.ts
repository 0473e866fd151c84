// The hosts that the members of a scenario share, and the checks of members that remove other members.
import { Intervals } from '../../driver/intervals'
import { Host, Volume } from '../../runtime/host'
import type { PodSpec } from './config'
import type { Member } from './member'
import type { World } from './world'

/** How long after its first JoinGroup a member must have removed the dead of its host, apart from round trips. */
const removalMs = 2000

export class Restarts {
  /** How many dead members other members have removed. */
  removals = 0
  private readonly hosts = new Map<string, Host>()
  private readonly volumes = new Map<string, Volume>()
  private readonly diskFaults = new Map<Volume, Intervals>()

  constructor(private readonly sim: World) {}

  hostOf({ who, host = `host of m${who}`, volume = host }: PodSpec): Host {
    if (!this.volumes.has(volume)) this.volumes.set(volume, new Volume())
    if (!this.hosts.has(host)) this.hosts.set(host, new Host(host, this.volumes.get(volume)))
    return this.hosts.get(host)!
  }

  /** For `ms`, every operation on the files of the member's host fails, or does not return. */
  failDisk({ name, spec }: Member, ms: number, hangs: boolean) {
    const { volume } = this.hostOf(spec)
    this.sim.log(`the disk of ${name} ${hangs ? 'hangs' : 'fails'} for ${Math.round(ms)} ms`)
    volume[hangs ? 'hangsUntil' : 'failsUntil'] = Date.now() + ms
    if (!this.diskFaults.has(volume)) this.diskFaults.set(volume, new Intervals())
    this.diskFaults.get(volume)!.add(this.sim.clock.now, this.sim.clock.now + ms)
  }

  /** Called when `sender` has sent LeaveGroup with an id of `member`, and the coordinator has or has not `accepted`. */
  leaveRequested(member: Member | undefined, sender: string, accepted: boolean) {
    // A member that gets stuck during its first JoinGroup has no id to send.
    if (!member || member.name === sender) return
    if (!member.killed) this.sim.fail('a living member is removed', `${member.name} by ${sender}`)
    if (!accepted) return
    this.removals++
    this.sim.log(`${sender} has removed ${member.name}`)
  }

  /** Called when the coordinator has given up on a killed member. No member that started on its host may have waited. */
  expired(dead: Member) {
    const { clock, config } = this.sim
    const host = this.hostOf(dead.spec)
    const keepsStateFile = (member: Member) => !member.usesStockLoop && !member.instance
    if (!keepsStateFile(dead) || !dead.ran || config.options.stateDirectory === false) return
    const dueAt = clock.now - removalMs - 50 * config.latency[1] - 4 * (config.cost?.[1] ?? 0)
    for (const successor of this.sim.working()) {
      const { name, spec, startedAt, joinedAt } = successor
      if (!keepsStateFile(successor) || this.hostOf(spec) !== host) continue
      if (startedAt <= dead.killedAt || joinedAt < 0 || joinedAt >= dueAt) continue
      const hasDiskFailed = this.diskFaults.get(host.volume)?.overlaps(dead.startedAt, clock.now)
      const isDisturbed = dead.isDisturbed(dead.lastJoinAt, dead.killedAt - 0.001) || successor.isDisturbed(startedAt)
      const unless = { 'no state file': hasDiskFailed || isDisturbed }
      this.sim.fail('a restart waits for the session timeout', `${name} for ${dead.name}`, { unless })
    }
  }
}
