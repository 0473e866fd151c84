/** Keeps `check` from blaming a broker for the time that requests spend on a slow network link. */
import { coordinatorTypes } from '../../cluster/requests'
import { now } from '../../timing'
import type { GroupConnection } from '../cluster/connection'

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

/** The ms to add to each time limit, and to the members' timeouts, on a link with this round-trip time. */
export const allowanceFor = (roundTripMs: number): number =>
  roundTripsPerStep * Math.max(0, Math.min(roundTripMs, farMs) - nearMs)

/** Whether a feature that works also passes its check, on a link with this round-trip time. */
export const isEnough = (allowanceMs: number, roundTripMs: number): boolean =>
  roundTripMs <= nearMs + allowanceMs / roundTripsPerStep + toleranceMs

/** The round-trip time to the group's coordinator, in whole ms. It is the best of three, which ignores a hiccup. */
export function measureRoundTrip({ coordinator }: GroupConnection): Promise<number> {
  return coordinator.sendWithRetries(async broker => {
    const measure = async () => {
      const start = now()
      await broker.findGroupCoordinator({ groupId: coordinator.groupId, coordinatorType: coordinatorTypes.group })
      return now() - start
    }
    return Math.round(Math.min(await measure(), await measure(), await measure()))
  })
}
