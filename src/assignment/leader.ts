import { tracingChannel } from 'node:diagnostics_channel'
import type { AddedPartitions } from '../cluster/added-partitions'
import { errorCodes } from '../cluster/codes'
import { kindOf } from '../cluster/failures'
import type { GroupMember, MemberAssignment } from '../cluster/requests'
import type { AssignorOptions } from '../options'
import { isSticky, planBy, planInSlices } from '../planner'
import { partitionsWhere } from '../planner/partition-lists'
import { roundRobin } from '../planner/roundrobin'
import type { Plan, PlanMember, PlanRequest, Strategy, TopicSpec } from '../planner/types'
import { runInSlices, type Work } from '../planner/work'
import {
  claimsOf,
  decodeSubscription,
  describeProblem,
  encodeAssignment,
  type MemberClaims,
  NameTable,
} from '../protocol'
import { list } from '../report/log-lines'
import type { GroupPlanReport, UnreadableMember } from '../report/rebalance-report'
import type { Reporter } from '../report/reporter'
import type { Holders } from '../report/withheld-watch'
import { describeError } from '../support/errors'
import { now, timers, yieldToEventLoop } from '../support/timing'
import { changesSince, type PlannedGroup, plannedGroup } from './changes'
import { consoleConsumersOf } from './console-consumers'
import { allHolders, holdersOf } from './holders'
import { keepersOf, type MeasuredGroup, weightsByLoad } from './measured-weights'
import { MemberWarnings } from './member-warnings'
import { LastOwners, type MemberHistory } from './moves/owners'
import { type Subscription, toBuffer } from './subscription'
import { type TopicRacks, type TopicStates, withoutRacks } from './topics'
import { UnitWarnings } from './units'
import { statementOf, warnOfUnusedWeights } from './weights'

/** Publishes the start and end of each plan, from which a tracer can build a span. */
const planChannel = tracingChannel('kafkajs-sticky-assignor:plan')

/** For how long the leader remembers the assignment of a static member that has left the group. */
export const maxAbsenceMs = 3_600_000

const topicProblems: Readonly<Record<number, string>> = {
  [errorCodes.UNKNOWN_TOPIC_OR_PARTITION]: 'does not exist',
  [errorCodes.INVALID_TOPIC_EXCEPTION]: 'invalid name',
  [errorCodes.TOPIC_AUTHORIZATION_FAILED]: 'not authorized',
  [errorCodes.LEADER_NOT_AVAILABLE]: 'being created',
}

export interface GroupPlan {
  readonly assignments: MemberAssignment[]
  /** Statistics for logs and metrics. Null if the plan comes from `noPlan`. */
  readonly report: GroupPlanReport | null
  /** The topic metadata that the plan used, so that `TopicWatch` can detect changes. Null for an unavailable topic. */
  readonly topics: ReadonlyMap<string, TopicRacks | null>
  readonly holders: Holders
  /** Makes the leader remember this plan. Call it after a successful SyncGroup, as only then is the plan in effect. */
  accepted(): void
}

export const noPlan = (members: readonly GroupMember[]): GroupPlan => ({
  assignments: members.map(({ memberId }) => entryOf(memberId, { partitions: [], isOwed: true })),
  report: null,
  topics: new Map(),
  holders: allHolders(members),
  accepted() {},
})

type JoinedMember = MemberHistory & Pick<MemberClaims, 'load' | 'isPlain'>

interface Remembered {
  readonly claims: Pick<PlanMember, 'released' | 'generation'>
  /** When the first plan without this static member took effect, by `now()`. */
  absentSince?: number
}

/** Plans for the whole group while this consumer is its leader. */
export class Leader {
  private options: AssignorOptions = {}
  /** The members and topics of the last plan that took effect; null if none has since this member became the leader. */
  private last: PlannedGroup | null = null
  private owners = new LastOwners()
  /**
   * The topic metadata of the previous plan. If a Metadata response has an error for a topic, other than "unknown
   * topic", the leader plans with these older metadata, so that its partitions stay assigned. Null for a missing topic.
   */
  private knownTopics: GroupPlan['topics'] = new Map()
  readonly unitWarnings: UnitWarnings
  private readonly memberWarnings: MemberWarnings
  /**
   * The last assignment of members that may rejoin without saying what they owned: static members (they forget it in a
   * restart), and all members under `range` and `roundrobin`. The key is the instance id, or else the member id.
   */
  private readonly remembered = new Map<string, Remembered>()

  constructor(
    private readonly topics: { read(topics: Iterable<string>): Promise<TopicStates> },
    private readonly round: { readonly generation: number; readonly memberId: string },
    private readonly reporter: Pick<Reporter, 'groupId' | 'warn' | 'warnOnce' | 'forget' | 'error'>,
    private readonly added: AddedPartitions,
    private readonly subscription: Pick<Subscription, 'strategies'>,
  ) {
    this.unitWarnings = new UnitWarnings(reporter)
    this.memberWarnings = new MemberWarnings(reporter)
  }

  configure(options: AssignorOptions): void {
    this.options = options
  }

  /** The options that a group takes from whichever member leads it. */
  get goals(): Pick<AssignorOptions, 'evenTopics' | 'weights'> {
    const { evenTopics, weights } = this.options
    return { evenTopics, weights }
  }

  /**
   * Computes all members' assignments. Throws only if the topics' metadata cannot be requested. A malformed
   * subscription never causes an exception, because the same bytes would crash each new leader in turn. After any other
   * error the result is null, and the caller has to start another round.
   *
   * @param previous the leader and the protocol of this member's previous round, as far as they are known
   */
  async plan(
    strategy: Strategy,
    members: readonly GroupMember[],
    previous: { readonly leaderId?: string; readonly protocol: string | null } = { protocol: strategy },
  ): Promise<GroupPlan | null> {
    const start = timers.now()
    const logFailure = (error: unknown, consequence: string) =>
      this.reporter.error(
        'plan-failed',
        { strategy, error: describeError(error) },
        `Computing the assignment failed; ${consequence}`,
      )
    try {
      const group = await runInSlices(this.readGroup(members, strategy), yieldToEventLoop)
      this.memberWarnings.ofUnreadable(group.unreadable)
      this.memberWarnings.ofTools(group.tools)
      const topics = new Map(await this.readTopics(group.topics))
      const racksMatter = group.members.some(({ rackId }) => rackId)
      const specs = Object.create(null) as Record<string, TopicSpec>
      for (const [topic, racks] of topics) {
        if (racks) specs[topic] = racksMatter ? racks : racks.length
        // If no member has a rack id, drop the racks of the replicas. The plan then depends only on partition counts,
        // and a replica that moves to another rack causes no rebalance.
        if (racks && !racksMatter) topics.set(topic, withoutRacks(racks.length))
      }
      const { weights, loadChanged } = this.weightsFor({ topics: specs, members: group.members }, topics)
      const request = { strategy, topics: specs, members: group.members, evenTopics: this.options.evenTopics, weights }
      const trace = { groupId: this.reporter.groupId, strategy, members: members.length }
      const current = plannedGroup(request)
      let planFailed = false
      const planning = planChannel.tracePromise(() => planInSlices(request, yieldToEventLoop), trace)
      const plan = await planning.catch(error => {
        planFailed = true
        logFailure(error, 'round robin is used instead')
        return runInSlices(planBy(request, roundRobin), yieldToEventLoop)
      })
      // Under kafkajs' protocol, even an assignor that rejects `coPartitioned` makes sticky plans.
      if (isSticky(strategy) && this.subscription.strategies.some(isSticky))
        this.unitWarnings.check(request, previous.protocol)
      const { generation } = this.round
      const counting = this.owners.after(plan, generation, group.members, current.topics, this.added.isSinceLastRound)
      const { owners, ...ownerChanges } = await runInSlices(counting, yieldToEventLoop)
      const { moved: _, ...planReport } = plan.report
      return {
        assignments: await runInSlices(this.encode(plan, request, group.members), yieldToEventLoop),
        report: {
          ...planReport,
          ...ownerChanges,
          planMs: timers.now() - start,
          planFailed,
          unreadableMembers: group.unreadable,
          loadChanged,
          overloaded: group.members.flatMap(({ memberId, load }) => (load?.isOverloaded ? memberId : [])),
          ...changesSince(this.last, current, previous.leaderId),
        },
        topics,
        holders: await runInSlices(holdersOf(plan, group.members), yieldToEventLoop),
        accepted: () => {
          this.last = current
          this.owners = owners
          this.remember(strategy, plan, generation, group.members)
        },
      }
    } catch (error) {
      if (kindOf(error) !== 'fatal') throw error
      logFailure(error, 'the leader starts another rebalance')
      return null
    }
  }

  private weightsFor(group: MeasuredGroup, topics: GroupPlan['topics']) {
    const { weights } = this.options
    if (weights !== 'measured') warnOfUnusedWeights(this.reporter, topics, weights)
    return weights === 'measured' ? weightsByLoad(this.reporter, group) : { weights, loadChanged: [] }
  }

  private remember(strategy: Strategy, plan: Plan, generation: number, members: readonly PlanMember[]): void {
    // Under `range` and `roundrobin`, other Kafka clients do not say which partitions they owned. So the leader
    // remembers every member's assignment, to count the moves of the next plan.
    const remembersAll = strategy === 'range' || strategy === 'roundrobin'
    if (remembersAll) this.remembered.clear()
    // The members that are present get a new entry below.
    for (const [id, entry] of this.remembered) {
      entry.absentSince ??= now()
      if (now() - entry.absentSince > maxAbsenceMs) this.remembered.delete(id)
    }
    for (const { instanceId, memberId } of members)
      if (remembersAll || instanceId)
        this.remembered.set(instanceId ?? memberId, { claims: { released: plan.assignment(memberId), generation } })
      else this.remembered.delete(memberId)
  }

  /** Called when another member is the leader. Forgets this member's last plan, which is outdated from then on. */
  follow(): void {
    this.last = null
    this.owners = new LastOwners()
    this.remembered.clear()
  }

  /**
   * Decodes the subscriptions. A malformed subscription affects only the member that sent it: that member counts as
   * owning no partitions, or, if even its topics are unreadable, gets none.
   */
  private *readGroup(joined: readonly GroupMember[], strategy: Strategy) {
    const names = new NameTable()
    const unreadable: UnreadableMember[] = []
    const members: JoinedMember[] = []
    const allTopics = new Set<string>()
    const tools = consoleConsumersOf(joined)
    for (const { memberId, memberMetadata, groupInstanceId: instanceId = null } of joined) {
      const subscription = decodeSubscription(memberMetadata, names)
      const { rackId } = subscription
      const topics = tools.has(memberId) ? [] : subscription.topics
      const { problem, ...claims } = claimsOf(subscription, strategy, names)
      // Skip the loop if the topics are the previous member's. The decoder returns the same array in that case.
      if (topics !== members.at(-1)?.topics) for (const topic of topics) allTopics.add(topic)
      if (problem) unreadable.push({ memberId, reason: describeProblem(problem), topicsKnown: topics.length > 0 })
      // A member that sent no generation has not said what it owned, so the planner gets its `remembered` assignment.
      const remembered = (claims.generation ?? -1) < 0 && this.remembered.get(instanceId ?? memberId)?.claims
      const lastGeneration = subscription.generationId ?? claims.generation
      const history = { lastGeneration, ...(remembered && { ...remembered, isRemembered: true }) }
      members.push({ memberId, topics, ...claims, instanceId, rackId, ...history })
      yield
    }
    return { members, unreadable, tools, topics: allTopics }
  }

  private *encode(plan: Plan, request: PlanRequest, members: readonly JoinedMember[]): Work<MemberAssignment[]> {
    const keepers = keepersOf(members)
    const statement = statementOf(request.weights)
    const entries: MemberAssignment[] = []
    const waiting = new Set(plan.report.handOver?.waiting)
    const leaving = new Set(plan.report.handOver?.leaving)
    const warmingFor = (plan.report.handOver?.warming ?? []).flatMap(memberId => plan.incoming(memberId))
    const succeeded = new Set(
      warmingFor.filter(each => !each.isRevoked && leaving.has(each.from)).map(each => each.from),
    )
    // While the emergency switch is rolled out, the new pods cannot take over, and the old ones must not wait for them.
    const isInVain = waiting.size + warmingFor.length === 0 && members.some(({ isPlain }) => isPlain)
    const unaided = new Set(isInVain ? members.flatMap(({ memberId, version }) => (version ? memberId : [])) : [])
    for (const memberId of plan.memberIds) {
      const assigned = plan.assignment(memberId)
      // The assignment's userData tells the member which partitions are new in their topic, so that it reads them from
      // the start. Under `sticky` the list stays empty, as some clients would mistake it for their own partitions.
      const added = partitionsWhere(request.strategy === 'sticky' ? [] : assigned, (topic, id) =>
        this.added.isListed(topic, id),
      )
      const roles = {
        waiting: waiting.has(memberId),
        leaving: leaving.has(memberId),
        hasSuccessor: succeeded.has(memberId),
        expectsNoSuccessor: unaided.has(memberId),
        isOwed: assigned.length === 0 && plan.withheld(memberId).length > 0,
      }
      const weights = memberId === this.round.memberId || keepers.has(memberId) ? statement : undefined
      const incoming = plan.incoming(memberId)
      entries.push(entryOf(memberId, { partitions: assigned, added, ...roles, incoming, weights }))
      yield
    }
    return entries
  }

  private async readTopics(names: ReadonlySet<string>): Promise<GroupPlan['topics']> {
    const { found, failed } = await this.topics.read(names)
    const before = this.knownTopics
    const olderOf = (topic: string) =>
      failed.get(topic) === errorCodes.UNKNOWN_TOPIC_OR_PARTITION ? null : before.get(topic)
    this.knownTopics = new Map([...names].map(topic => [topic, found.get(topic) ?? olderOf(topic) ?? null]))
    const newlyMissing = [...failed]
      .filter(([topic]) => !this.knownTopics.get(topic) && before.get(topic) !== null)
      .map(([topic, code]) => `${topic.slice(0, 249)} (${topicProblems[code] ?? `error code ${code}`})`)
    const message = 'Some subscribed topics are unavailable; only the other topics are assigned'
    if (newlyMissing.length > 0) this.reporter.warn('topics-missing', { topics: list(newlyMissing) }, message)
    return this.knownTopics
  }
}

/** Encodes one member's assignment. An empty one is encoded too, because Java consumers throw on zero bytes. */
function entryOf(memberId: string, assignment: Parameters<typeof encodeAssignment>[0]): MemberAssignment {
  return { memberId, memberAssignment: toBuffer(encodeAssignment(assignment)) }
}
