// Checks each member's membership from the coordinator's side:
// - No record starts later than the lease after the last heartbeat that the coordinator has acknowledged.
//   Nor does one start once the coordinator has waited for its member in vain, which that member can tell by its clock.
// - A member is removed only if faults cover the time for which the coordinator has waited for it.
// - A cooperative member joins a round at once, on a connection that it has open.
import { recordKey } from '../../../support/history'
import { type Interval, Intervals, uncoveredMs } from '../../driver/intervals'
import type { Call } from '../../driver/recorder'
import type { Exchange } from '../../kafka/cluster'
import { errors } from '../../kafka/protocol'
import type { Link, Loss } from '../../runtime/network'
import type { Member } from './member'
import type { World } from './world'

/** How long a member may take to notice that an outage is over: its longest back-off. */
const backoffMs = 1000
/** How long members may take to find a new coordinator. */
const lookupMs = 5000
/** How long a connection may be silent while a commit waits on it (docs/maintainers/failures.md). */
const commitMs = 6000
const membershipApis = ['JoinGroup', 'SyncGroup', 'Heartbeat']

class Session {
  /** The latest generation that the coordinator has told the member. */
  generation = -1
  /** The id under which it has got its latest assignment. */
  memberId = ''
  leaseEndsAt = -1
  /** When a heartbeat first told it of the round that ends `generation`. */
  toldToJoin = { at: -1, generation: -1 }
  /** The connections on which it has sent requests of its membership, and how long the last of them has taken. */
  readonly sockets = new Map<Link, Interval>()
  /** How long a JoinGroup or SyncGroup may be unanswered before it is repeated. */
  repeatAfterMs = Infinity
}

export class Sessions {
  private readonly sessions = new Map<Member, Session>()
  /** When the coordinator was down or loading, or may not have been found yet. */
  private readonly coordinatorOutages = new Intervals()

  constructor(private readonly sim: World) {
    sim.recorder.onStarted.push(call => this.checkLease(call))
  }

  private of(member: Member) {
    if (!this.sessions.has(member)) this.sessions.set(member, new Session())
    return this.sessions.get(member)!
  }

  private get leaseMs() {
    return Math.min(this.sim.config.sessionTimeout, this.sim.config.rebalanceTimeout)
  }

  /** Called when a request has reached a broker. */
  requested(member: Member, exchange: Exchange) {
    const { clock, recorder } = this.sim
    if (this.sim.judges('timing') && membershipApis.includes(exchange.api) && !member.usesStockLoop)
      this.checkSocket(member, exchange)
    if (exchange.api !== 'JoinGroup') return
    if (member.gone) member.wasActiveAfterStop = true
    if (member.joinedAt < 0) member.joinedAt = clock.now
    member.lastJoinAt = clock.now
    if (exchange.request.memberId) return
    // A request shows what its member knew when it sent it. The fraction puts that after all else of the same instant.
    const at = exchange.sentAt + 0.01
    member.newAt = Math.max(member.newAt, at)
    recorder.log.push({ type: 'noticed', member: member.name, at })
  }

  /** Called when a broker has sent a response, which may yet get lost. */
  responded(member: Member, { api, link, request, response }: Required<Exchange>) {
    const { clock, group } = this.sim
    const session = this.of(member)
    if (membershipApis.includes(api) && session.sockets.has(link)) session.sockets.get(link)!.until = clock.now
    if (api === 'JoinGroup' && !response.error) session.generation = response.generation!
    if (api !== 'Heartbeat' && api !== 'SyncGroup') return
    const isRebalancing = response.error === errors.rebalanceInProgress
    if (response.error && !isRebalancing) return
    // A member that hands over asks for a shorter session.
    const sessionMs = group.members.get(request.memberId)?.sessionTimeout ?? Infinity
    session.leaseEndsAt = clock.now + Math.min(this.leaseMs, sessionMs)
    if (api === 'SyncGroup' && !response.error) {
      session.memberId = request.memberId
      member.out.end(clock.now)
    }
    if (isRebalancing && session.toldToJoin.generation !== group.generation)
      session.toldToJoin = { at: clock.now, generation: group.generation }
  }

  private checkLease(call: Call) {
    const member = this.sim.named(call.member)!
    // The package's clock counts whole milliseconds.
    const lateMs = Math.floor(call.start - this.of(member).leaseEndsAt) - 1
    if (lateMs > 0)
      this.sim.fail('record after the lease', `${recordKey(call)} by ${member.name}, ${lateMs} ms`, { member })
  }

  /** A member has two connections to the coordinator. It opens them when it starts, and never for a later round. */
  private checkSocket(member: Member, { api, link, request }: Exchange) {
    const { clock, config, noiseMs } = this.sim
    const session = this.of(member)
    const { sockets } = session
    if (api === 'JoinGroup') session.repeatAfterMs = Math.min(request.sessionTimeout, config.rebalanceTimeout) / 2
    const isFirst = sockets.size < 2 && (session.leaseEndsAt < 0 || api === 'Heartbeat')
    if (!sockets.has(link) && !isFirst) {
      const since = Math.min(...[...sockets.values()].slice(-2).map(({ from }) => from))
      const isOverdue = ({ from, until }: Interval) =>
        Math.min(until, clock.now) - from > session.repeatAfterMs - noiseMs
      const [replaced] = [...sockets].find(([, request]) => isOverdue(request)) ?? []
      if (replaced) sockets.delete(replaced)
      const unless = { 'new socket': member.isDisturbed(since), 'long round': replaced }
      this.sim.fail('new socket to the coordinator', `${member.name} sends ${api} on it`, { unless })
    }
    sockets.set(link, { from: clock.now, until: Infinity })
  }

  /** Notes that a request or its response is lost. That holds the member up until it has given the connection up. */
  lostRequest(member: Member, api: string, { silently }: Loss) {
    // docs/maintainers/failures.md has these limits.
    const limits: Record<string, number> = {
      JoinGroup: this.leaseMs / 2,
      SyncGroup: this.leaseMs / 2,
      OffsetCommit: commitMs,
    }
    const ms = silently ? (limits[api] ?? Math.min(5000, this.sim.config.sessionTimeout / 3)) : 0
    if (api === 'Fetch' || api === 'ListOffsets') this.sim.fault(member, ms)
    else this.sim.outage(member, ms)
  }

  /** Called when the coordinator gives up on a member id, for which it has waited in vain `since` then. */
  gaveUp(id: string, since: number | undefined) {
    const { sim } = this
    const { clock, config, recorder } = sim
    const member = sim.memberOf(id)
    const session = this.of(member)
    if (member.gone) return
    if (id === session.memberId && since !== undefined) session.leaseEndsAt = Math.min(session.leaseEndsAt, clock.now)
    const isAbandoned = !this.isLatestId(id) && member.isDisturbed(since)
    if (id === session.memberId || !isAbandoned) this.mayLose(member)
    if (!sim.judges('strict') || recorder.excuse('abandoned id', isAbandoned)) return
    const gap = { from: since ?? clock.now, until: clock.now }
    const heartbeatMs = config.options.heartbeatIntervalMs ?? Math.min(1000, config.heartbeatInterval)
    const isInRound = this.of(member).toldToJoin.at >= gap.from
    const slackMs = heartbeatMs + (isInRound ? this.drainMs : 0) + sim.noiseMs / 2
    const covers = (intervals: Interval[]) => uncoveredMs(gap, intervals) < Math.min(slackMs, gap.until - gap.from)
    sim.fail('removed without a cause', `${member.name}, awaited since ${Math.round(gap.from)}`, {
      member,
      unless: {
        'second process': since === undefined,
        'removal in an outage': covers(this.outagesOf(member)),
      },
    })
  }

  isLatestId(id: string) {
    const { clientIds } = this.sim.group
    return [...clientIds].findLast(([, name]) => name === clientIds.get(id))?.[0] === id
  }

  /** Called when a new coordinator has loaded an older generation than some members know. */
  generationLost(loaded: number) {
    for (const member of this.sim.members) if (!member.gone && this.of(member).generation > loaded) this.mayLose(member)
  }

  /** Notes that the member's partitions may go to others from now on, without its consent. */
  mayLose(member: Member) {
    member.out.add(this.sim.clock.now)
    this.sim.recorder.note('expelled', member)
    // This is no `World.fault`, which would extend the time for recovery: members could then remove each other for ever.
    member.faults.add(this.sim.clock.now, this.sim.clock.now)
  }

  /** Called when the coordinator fails, and when a new one has loaded the group. */
  coordinatorChanged(isUp: boolean) {
    const { now } = this.sim.clock
    if (isUp) this.coordinatorOutages.end(now + lookupMs)
    else this.coordinatorOutages.add(now)
  }

  /** The times at which faults have kept the member from the coordinator. */
  private outagesOf(member: Member): Interval[] {
    const { coordinator } = this.sim.cluster
    const own = member.outages.filter(
      ({ broker = coordinator, from, until }) =>
        broker === coordinator || this.coordinatorOutages.overlaps(from, until),
    )
    return [...own, ...this.coordinatorOutages.all].map(({ from, until }) => ({ from, until: until + backoffMs }))
  }

  /** A cooperative member waits `drainTimeoutMs` for its handlers, and as long again for its commits and callbacks. */
  private get drainMs() {
    return 2 * (this.sim.config.options.drainTimeoutMs ?? 500)
  }

  /** Runs the checks of timing, which repeat. */
  check() {
    const { sim } = this
    const { clock, group } = sim
    for (const member of sim.live().filter(({ isCooperative }) => isCooperative)) {
      const [entry, { toldToJoin }] = [sim.inGroup(member), this.of(member)]
      if (group.protocol !== 'cooperative-sticky' || toldToJoin.generation !== group.generation) continue
      // A new coordinator may have loaded an older generation, and then uses the same numbers again.
      if (toldToJoin.at < (sim.cluster.movedAt ?? 0)) continue
      const ms = Math.round(clock.now - toldToJoin.at)
      if (entry && group.waitsFor(entry) && ms > this.drainMs + sim.noiseMs)
        sim.fail('late join', `${member.name} for ${ms} ms`, { unless: { 'late join': member.isDisturbed() } })
    }
  }
}
