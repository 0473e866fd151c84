import { isFenced, isInconsistentProtocol, isUnknownMember } from '../cluster/failures'
import type { GroupProtocol } from '../cluster/requests'
import { describeError } from '../errors'
import { stockName } from '../report/rebalance-report'
import { now, within } from '../timing'
import { probeId } from './coordinator'
import type { Membership } from './membership'
import type { Round } from './reporter'
import { cooperativeName } from './subscription'

/** A protocol that no member offers. A broker that supports the probe rejects it with INCONSISTENT_GROUP_PROTOCOL. */
const controlProtocol = 'no-such-protocol'
/** A broker that holds a probe for longer has taken it for a real JoinGroup, or is down. */
const timeoutMs = 2000
/** After this many failed probes at a coordinator that serves other requests, probing counts as unsupported. */
const maxFailures = 3

/**
 * Finds out whether all members of the group offer a protocol, which no request tells. The probe is a JoinGroup with unknown ids.
 * Apache Kafka checks its protocols before its ids, and changes nothing: INCONSISTENT_GROUP_PROTOCOL means no, UNKNOWN_MEMBER_ID
 * means yes. With a broker that responds otherwise the member is eager, which is always safe.
 */
export class ProtocolProbe {
  /** Whether the broker responds as Apache Kafka does; null until that is known. */
  private isSupported: boolean | null = null
  /** Whether all members offered stock kafkajs' protocol when the leader probed after `round`. */
  private lastStockProbe: { readonly round: Round | null; readonly isOffered: boolean } | null = null

  constructor(private readonly membership: Membership) {}

  /**
   * Whether this member may keep its partitions during the next round. It may not while a member with stock kafkajs is in the
   * group, because the stock protocol has no claims. Throws if the coordinator is unavailable.
   */
  async mayKeepPartitions(): Promise<boolean> {
    return this.isCooperative && (this.membership.group.partitions.held.length === 0 || this.allOffer(cooperativeName))
  }

  /**
   * Runs on the leader. A coordinator that reloads the group from its log remembers only the chosen protocol of each member,
   * and would refuse members that are rolled back to stock kafkajs. In that case this method requests a rebalance, in which
   * the members send all their protocols again.
   */
  async checkAfterReload(): Promise<void> {
    const { group, lastRound: round } = this.membership
    const { coordinator } = group
    const wasOffered = this.lastStockProbe?.round === round ? this.lastStockProbe.isOffered : null
    if (this.isSupported === false || (wasOffered !== null && !coordinator.mayHaveReloaded)) return
    const isOffered = await this.allOffer(stockName)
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
      if (result === undefined) this.membership.group.coordinator.abortJoin()
      const checkedAt = now()
      // Apache Kafka gives no usable response either while it is unavailable, or when the group is empty.
      if (!(await this.isStillMember())) return false
      // The broker may just be slow, so the next timeout grows with the time that `isStillMember()` took.
      limitMs = timeoutMs + 4 * (now() - checkedAt)
      if (failures >= maxFailures) this.giveUp(result ?? 'no response')
    }
    return false
  }

  /**
   * Whether all members offer the protocol; a string describes an unexpected response. The first call tests the broker
   * with two probes whose results are known.
   */
  private async probe(protocol: string): Promise<boolean | string> {
    const { group, lastRound } = this.membership
    const { subscription } = group
    // A group without a leader is one that Apache Kafka assigns itself (KIP-848).
    if (this.isSupported === null && lastRound?.leaderId !== '') {
      const no = await this.send([subscription.under(controlProtocol)])
      if (no !== false) return no === true ? 'checks ids before protocols' : no
      const yes = await this.send(subscription.protocols)
      if (yes !== true) return yes || 'refuses every protocol'
    }
    this.isSupported = true
    return this.send([subscription.under(protocol)])
  }

  private send(groupProtocols: GroupProtocol[]): Promise<boolean | string> {
    const { group, config } = this.membership
    return group.coordinator
      .send(broker => broker.joinGroup({ ...config, memberId: probeId, groupProtocols }), 'join')
      .then(
        () => 'accepts unknown ids',
        error =>
          isInconsistentProtocol(error) ? false : isUnknownMember(error) || isFenced(error) || describeError(error),
      )
  }

  /** Throws if the coordinator is unavailable. If the broker has accepted a probe as a member, removes that member. */
  private async isStillMember(): Promise<boolean> {
    const { coordinator } = this.membership.group
    const ids = (await coordinator.describeGroup())?.members.map(({ memberId }) => memberId) ?? []
    for (const memberId of ids.filter(id => id.startsWith(probeId))) {
      this.giveUp('accepts unknown ids')
      await coordinator.send(broker => broker.leaveGroup({ groupId: coordinator.groupId, memberId })).catch(() => {})
    }
    return ids.includes(coordinator.memberId)
  }

  private giveUp(response: string): void {
    this.isSupported = false
    if (this.isCooperative)
      this.membership.group.reporter.warnOnce(
        'not-cooperative',
        { response },
        'This broker does not tell which protocols the members offer. The assignment is sticky, but all partitions pause during a rebalance',
      )
  }

  private get isCooperative(): boolean {
    return this.membership.group.subscription.strategies.every(name => name === cooperativeName)
  }
}
