import type { PlanMember, RejectedClaimReason, RejectedClaims } from '../types'

const exampleLimit = 5

type Found = Pick<RejectedClaims, 'topic' | 'reason'> & { readonly member: number; readonly claims: Set<unknown> }

/** Collects the partitions that members claim but the planner does not accept as theirs, for the plan's report. */
export class Rejections {
  /**
   * The rejected claims by topic name, then by member and reason. The maps are nested to save memory: a flat map would
   * have a copy of the topic name in each key.
   */
  private readonly found = new Map<string, Map<string, Found>>()

  constructor(private readonly members: readonly PlanMember[]) {}

  /** Records a rejected claim. `claim` is the partition id as the member sent it. An id recorded twice counts once. */
  add(member: number, topic: string, reason: RejectedClaimReason, claim: unknown): void {
    const ofTopic = this.found.get(topic) ?? new Map<string, Found>()
    this.found.set(topic, ofTopic)
    const key = `${member} ${reason}`
    if (!ofTopic.has(key)) ofTopic.set(key, { member, topic, reason, claims: new Set() })
    ofTopic.get(key)!.claims.add(claim)
  }

  /** Returns the rejections sorted, so that the result is the same in whatever order they were added. */
  list(): RejectedClaims[] {
    return [...this.found.values()]
      .flatMap(ofTopic => [...ofTopic.values()])
      .sort((a, b) => a.member - b.member || compare(a.topic, b.topic) || compare(a.reason, b.reason))
      .map(({ member, topic, reason, claims }) => ({
        memberId: this.members[member]!.memberId,
        topic,
        reason,
        count: claims.size,
        examples: [...claims].sort((a, b) => rank(a) - rank(b)).slice(0, exampleLimit),
      }))
  }
}

/** The sort key of a partition id, which may be any value. Non-numbers sort last, as arithmetic on them can throw. */
const rank = (claim: unknown): number =>
  typeof claim === 'number' && !Number.isNaN(claim)
    ? Math.max(-Number.MAX_VALUE, Math.min(claim, Number.MAX_VALUE))
    : Number.MAX_VALUE

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)
