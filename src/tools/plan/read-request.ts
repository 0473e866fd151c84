import type { PlanMember } from '../../planner/types'
import { claimsOf, decodeSubscription, describeProblem, NameTable } from '../../protocol'
import { firstDuplicate } from '../../support/lists'
import * as json from '../fields'
import { strategies } from '../strategies'

/** The most partitions in a request. The limit only keeps a mistyped count from exhausting the memory. */
const maxPartitions = 10_000_000

const name = json.optional(json.text('a string or null'))
const flag = json.optional(json.checked('true or false', value => typeof value === 'boolean'))
const topicNames = json.listOf('a list of topic names', json.text('a name'))
const racks = json.listOf('a list of replica racks', (rack, field) => name(rack, field) ?? null)
const count = json.integer('a partition count, or a list of replica racks for each partition', 0)

const partitions = json.checked<number[]>('a list of partition ids', Array.isArray)
const partitionList = json.objectOf('a topic and its partitions', { topic: json.text('a topic name'), partitions })
const claims = json.optional(json.listOr(partitionList, json.recordOf('an object of topics', partitions)))

const coPartitioned = json.optional((value, field) => {
  const lists = json.listOf('lists of topic names', topicNames)(value, field)
  const twice = firstDuplicate(lists.flat())
  if (twice !== undefined) throw json.invalid(field, 'each topic at most once', twice)
  return lists
})

const base64 = /^(?:[\w+/-]{4})*(?:[\w+/-]{2}(?:==)?|[\w+/-]{3}=?)?$/
const isBase64 = (value: unknown): value is string => typeof value === 'string' && base64.test(value)

const member = json.objectOf('a member', {
  memberId: json.text('a member id'),
  metadata: json.optional(json.checked('the base64 of subscription bytes', isBase64)),
  topics: json.optional(topicNames),
  owned: claims,
  released: claims,
  revoked: claims,
  generation: json.optional(json.integer('an integer or null')),
  instanceId: name,
  rackId: name,
  coPartitioned,
  version: name,
  waiting: flag,
  leaving: flag,
  waitingSince: json.optional(json.integer('an integer or null')),
  warmsUp: flag,
  incoming: claims,
  warming: claims,
})

const request = json.objectOf('a JSON object', {
  strategy: json.wordOf(strategies),
  reasons: flag,
  topics: json.recordOf('an object of topics', json.listOr(racks, count)),
  coPartitioned,
  evenTopics: flag,
  members: json.listOf('a list of members', member),
})

/** The validated input of the `plan` command, which computes an assignment without touching a cluster (a dry run). */
export type DryRunRequest = ReturnType<typeof readRequest>

/**
 * Validates the structure of a parsed JSON request, and decodes the members' metadata. Two kinds of flaw are accepted,
 * as they are in a live group:
 * - An invalid claim, such as one on a partition that does not exist. The planner lists it in `rejectedClaims`.
 * - Malformed metadata. The member is planned without claims, and also without topics if its topic list is unreadable.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST, naming the field.
 */
export function readRequest(value: unknown) {
  const given = request(value, '')
  let total = 0
  for (const [topic, spec] of Object.entries(given.topics)) {
    total += typeof spec === 'number' ? spec : spec.length
    if (total > maxPartitions)
      throw json.invalid(json.fieldOf('topics', topic), `at most ${maxPartitions} partitions in all`, spec)
  }
  const names = new NameTable()
  const ids = new Set<string>()
  const members = given.members.map((member, i): PlanMember & { metadataProblem?: string | null } => {
    const { memberId, metadata, topics, instanceId, rackId } = member
    if (ids.has(memberId)) throw json.invalid(`members[${i}].memberId`, 'an id that no other member has', memberId)
    ids.add(memberId)
    if (metadata === undefined) return { ...member, topics: topicNames(topics, `members[${i}].topics`) }
    const other = (['topics', 'owned', 'released', 'generation'] as const).find(field => member[field] !== undefined)
    if (other) throw json.invalid(`members[${i}].${other}`, 'no value, because metadata is given', member[other])
    const subscription = decodeSubscription(Buffer.from(metadata, 'base64'), names)
    const { problem, ...claims } = claimsOf(subscription, given.strategy, names)
    const own = { topics: subscription.topics, rackId: subscription.rackId || rackId }
    return { memberId, instanceId, ...own, ...claims, metadataProblem: problem && describeProblem(problem) }
  })
  return { ...given, members }
}
