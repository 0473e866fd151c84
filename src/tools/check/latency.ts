/** Keeps `check` from blaming a broker for the time that requests spend on a slow network link. */

import { setTimeout as sleep } from 'node:timers/promises'
import { unguarded } from '../../background'
import type { Cluster } from '../../cluster/cluster'
import { coordinatorTypes } from '../../cluster/requests'
import { Coordinator } from '../../group/coordinator'
import { now } from '../../timing'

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

/**
 * Measures the round-trip time to the group's coordinator throughout the check. It has a socket of its own, which a
 * request that the broker ignores cannot block.
 */
export class Latency {
  /** The round-trip time for which the time limits are made. */
  private assumedMs = nearMs
  private readonly pings: { sentAt: number; endedAt?: number }[] = []
  private readonly coordinator: Coordinator
  private isStopped = false

  constructor(cluster: Cluster, groupId: string) {
    this.coordinator = new Coordinator(cluster, groupId, unguarded)
    this.coordinator.open(null)
  }

  /** The ms to add to each time limit, and to the members' timeouts. */
  get allowanceMs(): number {
    return roundTripsPerStep * (this.assumedMs - nearMs)
  }

  /** Sets `allowanceMs` by the quickest of three requests, of which the first also connects. */
  async start(): Promise<void> {
    const ms = Math.round(Math.min(await this.ping(), await this.ping(), await this.ping()))
    this.assumedMs = Math.min(Math.max(nearMs, ms), farMs)
    void this.keepPinging()
  }

  stop(): void {
    this.isStopped = true
    this.coordinator.close()
  }

  /** The mean round-trip time in ms since `time`, if that is more than the time limits allow for. */
  tooSlowSince(time: number): number | undefined {
    const times = this.pings.flatMap(({ sentAt, endedAt = now() }) => (endedAt > time ? endedAt - sentAt : []))
    const totalMs = times.reduce((sum, ms) => sum + ms, 0)
    const isTooSlow = totalMs > times.length * (this.assumedMs + toleranceMs) + hiccupMs
    return isTooSlow ? Math.round(totalMs / times.length) : undefined
  }

  private async keepPinging(): Promise<void> {
    while (!this.isStopped) {
      const ping: (typeof this.pings)[number] = { sentAt: now() }
      this.pings.push(ping)
      // An error response has made the round trip too.
      await this.ping().catch(() => {})
      ping.endedAt = now()
      await sleep(pingGapMs, undefined, { ref: false })
    }
  }

  private async ping(): Promise<number> {
    const sentAt = now()
    const request = { groupId: this.coordinator.groupId, coordinatorType: coordinatorTypes.group }
    await this.coordinator.sendWithRetries(broker => broker.findGroupCoordinator(request))
    return now() - sentAt
  }
}
