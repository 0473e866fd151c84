import type { RebalanceReport } from '../../report/rebalance-report'
import type { Round } from '../../report/reporter'
import { StickyAssignorError } from '../../support/errors'
import type { Group } from './group'
import { secondRoundMs } from './member'
import type { Membership } from './membership'

const hasStopped = 'enforceRebalance: the consumer has stopped or crashed before the rebalance ended'

/** Starts a rebalance, unless one is under way, and returns this member's report of each of its rounds. */
export async function enforceRebalance(
  membership: Membership,
  { partitions, reporter }: Pick<Group, 'partitions' | 'reporter'>,
): Promise<RebalanceReport[]> {
  const isUnderWay = () =>
    membership.state !== 'consuming' ||
    membership.rejoinReason !== null ||
    partitions.draining.length + partitions.owed.length > 0 ||
    Boolean(membership.lastRound?.plan?.withheld)
  // A follower is not told whether others have to give partitions up, so it waits a little for a second round.
  const mayGoOn = ({ isCooperative, plan }: Round) =>
    isCooperative && !plan && membership.stableAt < membership.syncedAt + secondRoundMs
  if (!isUnderWay()) membership.rejoin('the application has called enforceRebalance()')
  const reports: RebalanceReport[] = []
  let last = membership.lastRound
  while (isUnderWay() || (last && mayGoOn(last))) {
    await membership.changed.wait()
    if (!membership.isActive) throw new StickyAssignorError('STICKY_ERR_NOT_RUNNING', 'enforceRebalance', hasStopped)
    if (membership.lastRound !== last) reports.push(reporter.reportOf((last = membership.lastRound!)))
  }
  return reports
}
