import { weightsProblem } from '../../planner/input/weights'
import type { PlanMember, PlanRequest, Weights } from '../../planner/types'
import { claimsOf, decodeSubscription, describeProblem, NameTable } from '../../protocol'
import { StickyAssignorError } from '../../support/errors'
import { firstDuplicate } from '../../support/lists'
import * as json from '../fields'
import { strategies } from '../strategies'

/**
 * The format of the requests that `inspect --save` writes. A request without `formatVersion` has format 1. Raise it with
 * each new field, so that an older release says why it refuses the file.
 */
export const formatVersion = 2

/** The most partitions in a request. The limit only keeps a mistyped count from exhausting the memory. */
const maxPartitions = 10_000_000

const name = json.optional(json.text('a string or null'))
const flag = json.optional(json.checked('true or false', value => typeof value === 'boolean'))
const topicNames = json.listOf('a list of topic names', json.text('a name'))
const racks = json.listOf('a list of replica racks', (rack, field) => name(rack, field) ?? null)
const count = json.integer('a partition count, or a list of replica racks for each partition', 0)

const partitions = json.checked<number[]>('a list of partition ids', Array.isArray)
const partitionList = json.exactly('a topic and its partitions', { topic: json.text('a topic name'), partitions })
const claims = json.optional(json.listOr(partitionList, json.recordOf('an object of topics', partitions)))

const coPartitioned = json.optional((value, field) => {
  const lists = json.listOf('lists of topic names', topicNames)(value, field)
  const twice = firstDuplicate(lists.flat())
  if (twice !== undefined) throw json.invalid(field, 'each topic at most once', twice)
  return lists
})

const weights = json.optional((value, field) => {
  const problem = weightsProblem(value)
  if (problem) throw new StickyAssignorError('STICKY_ERR_INVALID_REQUEST', field, problem)
  return value as Weights
})

// A pattern that repeats a group of four characters would overflow the stack on a few megabytes.
function isBase64(value: unknown): value is string {
  const [, digits, padding] = (typeof value === 'string' && /^([\w+/-]*)(={0,2})$/.exec(value)) || []
  if (digits === undefined) return false
  return digits.length % 4 !== 1 && (!padding || (digits.length + padding.length) % 4 === 0)
}

/** The fields that a member's `metadata` stands for. */
const subscriptionFields = {
  topics: json.optional(topicNames),
  owned: claims,
  released: claims,
  revoked: claims,
  generation: json.optional(json.integer('an integer or null')),
  coPartitioned,
  version: name,
  waiting: flag,
  leaving: flag,
  waitingSince: json.optional(json.integer('an integer or null')),
  hasSought: flag,
  warmsUp: flag,
  incoming: claims,
  warming: claims,
}
const subscriptionFieldNames = Object.keys(subscriptionFields) as (keyof typeof subscriptionFields)[]

const member = json.exactly('a member', {
  memberId: json.text('a member id'),
  metadata: json.optional(json.checked('the base64 of subscription bytes', isBase64)),
  instanceId: name,
  rackId: name,
  ...subscriptionFields,
})

const request = json.exactly('a JSON object', {
  formatVersion: json.optional(json.integer('a whole number from 1', 1)),
  strategy: json.wordOf(strategies),
  reasons: flag,
  topics: json.recordOf('an object of topics', json.listOr(racks, count)),
  coPartitioned,
  evenTopics: flag,
  partitionOrder: json.optional(json.recordOf('an object of topics', json.listOf('ids', json.integer('an id', 0)))),
  weights,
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
  refuseNewerFormat(value)
  const { formatVersion: _, ...given } = request(value, '')
  checkPartitionCount(given.topics)
  const names = new NameTable()
  const ids = new Set<string>()
  const members = given.members.map((member, i): PlanMember & { metadataProblem?: string | null } => {
    const { memberId, metadata, topics, instanceId, rackId } = member
    if (ids.has(memberId)) throw json.invalid(`members[${i}].memberId`, 'an id that no other member has', memberId)
    ids.add(memberId)
    if (metadata === undefined) return { ...member, topics: topicNames(topics, `members[${i}].topics`) }
    const other = subscriptionFieldNames.find(field => member[field] !== undefined)
    if (other) throw json.invalid(`members[${i}].${other}`, 'no value, because metadata is given', member[other])
    const subscription = decodeSubscription(Buffer.from(metadata, 'base64'), names)
    const { problem, ...claims } = claimsOf(subscription, given.strategy, names)
    const own = { topics: subscription.topics, rackId: subscription.rackId || rackId }
    return { memberId, instanceId, ...own, ...claims, metadataProblem: problem && describeProblem(problem) }
  })
  return { ...given, members }
}

/** Comes before all other checks, because a newer format can have other fields. */
function refuseNewerFormat(value: unknown): void {
  const found = json.isObject(value) && value.formatVersion
  if (typeof found !== 'number' || found <= formatVersion) return
  const problem = `the request has format ${found}, and this release reads formats up to ${formatVersion}`
  throw json.fieldError('formatVersion', `${problem}; upgrade kafkajs-sticky-assignor`)
}

export function checkPartitionCount(topics: PlanRequest['topics']): void {
  let total = 0
  for (const [topic, spec] of Object.entries(topics)) {
    total += typeof spec === 'number' ? spec : spec.length
    if (total > maxPartitions)
      throw json.invalid(json.fieldOf('topics', topic), `at most ${maxPartitions} partitions in all`, spec)
  }
}
