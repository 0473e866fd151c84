// A member whose hand-over times out exits next, before its metrics are scraped. So the leader has a member that stays
// watch it. That witness counts each watched member that is gone from the group while it still had partitions.

import type { PlanMember, PlanReport } from '../planner/types'
import type { AssignmentExtension, SubscriptionExtension } from '../protocol'

type Candidate = PlanMember & Partial<Pick<SubscriptionExtension, 'watched'>>
type Orders = Pick<AssignmentExtension, 'watch' | 'stillThere'>

/** Chooses the witness for a plan. The returned function gives what the leader tells a member. */
export function appointWitness(members: readonly Candidate[], { handOver, changes }: PlanReport) {
  const leaving = new Set(handOver?.leaving)
  const unfinished = changes.filter(each => leaving.has(each.memberId) && each.assigned > 0).map(each => each.memberId)
  const endingVersions = new Set(members.filter(({ leaving }) => leaving).map(({ version }) => version))
  // A member of another version outlives the deploy. Among equals the witness stays the same.
  const rank = ({ version, watched }: Candidate) => (endingVersions.has(version) ? 0 : 2) + (watched?.length ? 1 : 0)
  const [witness] = members.filter(each => each.watched && !each.leaving).sort((a, b) => rank(b) - rank(a))
  const watchedBy = new Map(members.map(({ memberId, watched }) => [memberId, watched]))
  return (memberId: string): Orders => ({
    watch: memberId === witness?.memberId ? unfinished : [],
    stillThere: watchedBy.get(memberId)?.filter(id => watchedBy.has(id)).length ?? 0,
  })
}

/** A member's part as the witness. It repeats `watched` in each JoinGroup, so that the leader can change. */
export class Witness {
  watched: readonly string[] = []

  /** Takes the leader's orders of a round. Returns how many of the members watched until now are gone. */
  update({ watch, stillThere }: Orders): number {
    const gone = this.watched.length - stillThere
    this.watched = watch
    return Math.max(0, gone)
  }
}
