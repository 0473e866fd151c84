/** Keeps `check` from blaming a feature for a slow network link, or for a broker that has stopped answering. */

import { typeOf } from '../../cluster/failures'
import type { Broker } from '../../cluster/requests'
import type { Coordinator } from '../../loop/group/coordinator'
import { now, within } from '../../support/timing'
import { type Finding, untested } from './findings'

export const moveCloser = 'run check closer to the cluster'
const outage = 'the broker or the link stopped answering: look at the broker, and run check again'

/** The time limits need no allowance up to this round-trip time. */
const nearMs = 100
/**
 * The allowance grows only up to this round-trip time. Well beyond it, the consumers miss limits that no option raises,
 * such as the short session timeout of a member that hands over.
 */
const farMs = 1000
/** By how much the round-trip time may exceed the one that the allowance is made for. */
const toleranceMs = 150
/**
 * More round trips than any step needs. Most are those of a new member, which opens several connections one after
 * another, each with TCP, TLS and SASL handshakes.
 */
const roundTripsPerStep = 60

const pingGapMs = 250
/** Every step has this much time to spare for one slow response. */
const hiccupMs = 1000
/** After this time a ping counts as unanswered. The members close a silent connection just as soon. */
const pingTimeoutMs = 5000

/** Measures the round-trip time to the group's coordinator throughout the check. */
export class Latency {
  /** The round-trip time at the start. */
  private startMs = 0
  private readonly pings: { ms: number; endedAt: number; isAnswered: boolean }[] = []
  private isStopped = false

  /** @param coordinator must not be shared, so that a request that the broker ignores cannot block the pings */
  constructor(
    private readonly coordinator: Pick<
      Coordinator,
      'groupId' | 'open' | 'close' | 'send' | 'sendWithRetries' | 'sleep'
    >,
  ) {
    coordinator.open(null)
  }

  /** The ms to add to each time limit, and to the members' timeouts. */
  get allowanceMs(): number {
    return roundTripsPerStep * (this.assumedMs - nearMs)
  }

  /** What the user has to know if there is an allowance. */
  get notice(): string | undefined {
    if (this.allowanceMs === 0) return undefined
    const seconds = (this.allowanceMs / 1000).toFixed(1)
    return `A round trip takes ${this.startMs} ms, so check adds ${seconds} s to its timeouts. A service as far away needs longer timeouts too, such as the timeoutMs of handOver().`
  }

  /** Sets `allowanceMs` by the quickest of three requests, of which the first also connects. */
  async start(): Promise<void> {
    const measure = async () => {
      const sentAt = now()
      await this.coordinator.sendWithRetries(this.request)
      return now() - sentAt
    }
    this.startMs = Math.min(await measure(), await measure(), await measure())
    void this.keepPinging()
  }

  stop(): void {
    this.isStopped = true
    this.coordinator.close()
  }

  /**
   * Makes the failure of a step `untested` if a ping has got no answer during that step. Answers that were slower than
   * the time limits allow for excuse only what a delay can cause. Nothing excuses a conclusive failure.
   */
  async excuse(finding: Finding, { startedAt }: { startedAt: number }): Promise<Finding> {
    if (finding.verdict !== 'fails' || finding.isConclusive) return finding
    // The step may have met a dead broker before any ping has.
    await this.ping()
    const pings = this.pings.filter(({ endedAt }) => endedAt >= startedAt)
    if (pings.some(({ isAnswered }) => !isAnswered)) return untested(`${finding.seen}; ${outage}`)
    const totalMs = pings.reduce((sum, { ms }) => sum + ms, 0)
    const isTooSlow = totalMs > pings.length * (this.assumedMs + toleranceMs) + hiccupMs
    if (!isTooSlow || !finding.mayBeDelay) return finding
    return untested(`${finding.seen}, but a round trip took ${Math.round(totalMs / pings.length)} ms: ${moveCloser}`)
  }

  /** The round-trip time for which the time limits are made. */
  private get assumedMs(): number {
    return Math.min(Math.max(nearMs, this.startMs), farMs)
  }

  private async keepPinging(): Promise<void> {
    while (!this.isStopped) {
      await this.ping()
      await this.coordinator.sleep(pingGapMs)
    }
  }

  private async ping(): Promise<void> {
    const sentAt = now()
    const answer = this.coordinator.send(this.request).then(
      () => true,
      // An error response has made the round trip too.
      error => typeOf(error) !== undefined,
    )
    const isAnswered = (await within(answer, pingTimeoutMs)) ?? false
    this.pings.push({ ms: now() - sentAt, endedAt: now(), isAnswered })
  }

  private readonly request = (broker: Broker) => broker.findGroupCoordinator(this.coordinator.groupId)
}
