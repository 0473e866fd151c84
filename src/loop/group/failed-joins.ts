import { logIfTooLarge } from '../../assignment/group-size'
import { adviceFor } from '../../assignment/subscription'
import { isInconsistentProtocol } from '../../cluster/failures'
import { describeError } from '../../support/errors'
import type { Group } from './group'

/** A failed join is logged after this many consecutive failures, and each time the count doubles: at 4, 8, 16, ... */
const failuresToLog = 4

/** Logs why a member cannot join its group, and what to do about it. Never rejects. */
export async function logFailedJoin(
  { coordinator, subscription, reporter }: Pick<Group, 'coordinator' | 'subscription' | 'reporter'>,
  error: unknown,
  failures: number,
): Promise<void> {
  if (failures < failuresToLog || !Number.isInteger(Math.log2(failures))) return
  if (isInconsistentProtocol(error)) {
    const groupProtocol = (await coordinator.describeGroup().catch(() => undefined))?.protocol ?? 'something else'
    const memberProtocols = subscription.strategies.join(', ')
    reporter.error(
      'protocol-refused',
      { groupProtocol, memberProtocols },
      `The group uses the protocol ${groupProtocol}, and this member offers ${memberProtocols}: ${adviceFor(groupProtocol)}; retrying`,
    )
  } else if (!logIfTooLarge(error, failures, reporter))
    reporter.warn(
      'coordinator-unreachable',
      { failures, error: describeError(error) },
      `${failures} attempts to join the group have failed (${describeError(error)}); retrying`,
    )
}
