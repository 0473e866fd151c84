import { isFenced, isInconsistentProtocol, isUnknownMember } from '../cluster/failures'
import type { GroupProtocol } from '../cluster/requests'
import { describeError } from '../errors'
import { stockName } from '../report/rebalance-report'
import { now, within } from '../timing'
import { probeId } from './coordinator'
import type { Group, Membership } from './membership'
import type { Round } from './reporter'
import { cooperativeName } from './subscription'

/** A protocol that no member offers. A broker that does not reject it as inconsistent cannot be trusted. */
const controlProtocol = 'no-such-protocol'
/** Apache Kafka rejects a probe (see `ProtocolProbe`) at once. A slower broker is down, or takes it for a real join. */
const timeoutMs = 2000
/** After this many failed probes in a row the member gives up and to be safe revokes all partitions in each round. */
const maxFailures = 3

/**
 * Finds out whether all members of the group offer a given protocol. Kafka has no request for that, so this class sends
 * a probe: a JoinGroup that has an unknown member id and offers only that protocol. Apache Kafka rejects the probe
 * without changing the group, and checks the protocol before the id. So INCONSISTENT_GROUP_PROTOCOL means that some
 * member lacks the protocol, and UNKNOWN_MEMBER_ID means that all offer it. If a broker responds in any other way, the
 * member rebalances eagerly, which is always safe.
 */
export class ProtocolProbe {
  /** Whether the broker answers probes as Apache Kafka does, so that they can be trusted. Null until that is tested. */
  private isSupported: boolean | null = null
  /** The last probe's result for stock kafkajs' protocol. It is valid until a newer round than `round` ends. */
  private lastStockProbe: { readonly round: Round | null; readonly isOffered: boolean } | null = null
  /** When `checkAfterReload` last ended, by `now()`. */
  private checkedAt = 0

  constructor(
    private readonly membership: Membership,
    private readonly group: Pick<Group, 'coordinator' | 'subscription' | 'partitions' | 'reporter'>,
  ) {}

  /**
   * Whether this member may keep consuming in the next round. That needs all members to offer `cooperative-sticky`.
   * Otherwise the round is eager and the leader may reassign any partition at once. Throws if the coordinator is down.
   */
  async mayKeepPartitions(): Promise<boolean> {
    const { subscription, partitions } = this.group
    return subscription.isCooperative && (partitions.held.length === 0 || this.allOffer(cooperativeName))
  }

  /** Whether this member leads, has had a heartbeat accepted since its last check, and has something to check. */
  get isReloadCheckDue(): boolean {
    const { isLeader, stableAt, syncedAt, lastRound } = this.membership
    if (!isLeader || stableAt <= Math.max(syncedAt, this.checkedAt) || this.isSupported === false) return false
    return this.lastStockProbe?.round !== lastRound || this.group.coordinator.mayHaveReloaded
  }

  /**
   * Keeps a rollback to stock kafkajs possible. After a restart or failover, the coordinator reloads only the group's
   * chosen protocol. It forgets that the members also offer stock kafkajs' protocol, and would reject a stock member.
   * So the leader calls this method between rounds, to probe for the stock protocol. If the coordinator has forgotten
   * it, the leader starts a rebalance, in which the members send all their protocols again. Never rejects.
   */
  async checkAfterReload(): Promise<void> {
    const { lastRound: round } = this.membership
    const { coordinator } = this.group
    const wasOffered = this.lastStockProbe?.round === round ? this.lastStockProbe.isOffered : null
    const isOffered = await this.allOffer(stockName).catch(() => null)
    this.checkedAt = now()
    if (isOffered === null) return
    if (this.isSupported && !isOffered && (wasOffered ?? coordinator.mayHaveReloaded))
      this.membership.rejoin('the coordinator has forgotten which protocols members offer')
    this.lastStockProbe = { round, isOffered }
    coordinator.mayHaveReloaded = false
  }

  private async allOffer(protocol: string): Promise<boolean> {
    let limitMs = timeoutMs
    for (let failures = 1; this.isSupported !== false; failures++) {
      const result = await within(this.probe(protocol), limitMs)
      if (typeof result === 'boolean') return result
      if (result === undefined) this.group.coordinator.abortJoin()
      const checkedAt = now()
      // The probe timed out or got an unexpected response. That also happens with Apache Kafka, if it is unavailable or
      // the group is empty. So the failure counts only if the coordinator responds and still lists this member.
      if (!(await this.isStillMember())) return false
      // The broker may just be slow, so the next probe gets extra time: four times what `isStillMember()` just took.
      limitMs = timeoutMs + 4 * (now() - checkedAt)
      if (failures >= maxFailures) this.giveUp(result ?? 'no response')
    }
    return false
  }

  /** Returns whether all members offer `protocol`, or a string that describes an unexpected response. */
  private async probe(protocol: string): Promise<boolean | string> {
    const { lastRound } = this.membership
    const { subscription } = this.group
    // First test the broker, once, with two probes whose correct results are known. Skip the test if the last round had
    // no leader. Then the broker assigned the partitions itself (KIP-848), and is assumed to be Apache Kafka.
    if (this.isSupported === null && lastRound?.leaderId !== '') {
      const no = await this.send([subscription.under(controlProtocol)])
      if (no !== false) return no === true ? 'checks ids before protocols' : no
      const yes = await this.send(subscription.protocols())
      if (yes !== true) return yes || 'refuses every protocol'
    }
    this.isSupported = true
    return this.send([subscription.under(protocol)])
  }

  private send(groupProtocols: GroupProtocol[]): Promise<boolean | string> {
    const { config } = this.membership
    return this.group.coordinator
      .send(broker => broker.joinGroup({ ...config, memberId: probeId, groupProtocols }), 'join')
      .then(
        () => 'accepts unknown ids',
        error =>
          isInconsistentProtocol(error) ? false : isUnknownMember(error) || isFenced(error) || describeError(error),
      )
  }

  /**
   * Whether DescribeGroups lists this member. Throws if the coordinator is unavailable. If it also lists a probe, the
   * broker has mistaken it for a real member. Then the probe is removed from the group and probing is turned off.
   */
  private async isStillMember(): Promise<boolean> {
    const { coordinator } = this.group
    const ids = (await coordinator.describeGroup())?.members.map(({ memberId }) => memberId) ?? []
    for (const memberId of ids.filter(id => id.startsWith(probeId))) {
      this.giveUp('accepts unknown ids')
      await coordinator.send(broker => broker.leaveGroup({ groupId: coordinator.groupId, memberId })).catch(() => {})
    }
    return ids.includes(coordinator.memberId)
  }

  private giveUp(response: string): void {
    this.isSupported = false
    if (this.group.subscription.isCooperative)
      this.group.reporter.warnOnce(
        'not-cooperative',
        { response },
        'This broker does not reveal which protocols the members offer. The assignment is sticky, but all partitions pause during a rebalance',
      )
  }
}
