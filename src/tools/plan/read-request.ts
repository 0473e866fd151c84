import type { PlanMember, TopicSpec } from '../../planner/types'
import { claimsOf, decodeSubscription, describeProblem, NameTable } from '../../protocol'
import { fieldOf, invalid, isObject, readNames } from '../fields'
import { strategies, type ToolRequest, type ToolStrategy } from '../strategies'

/**
 * Names a member whose `metadata` bytes could not be fully decoded, and says why. The request does not fail: as in a
 * live group, the member is planned without claims, and also without topics if its topic list is unreadable.
 */
export interface MetadataProblem {
  readonly memberId: string
  readonly message: string
}

/** The validated input of the `plan` command, which computes an assignment without touching a cluster (a dry run). */
export interface DryRunRequest {
  readonly request: ToolRequest
  /** True if the response should explain why each partition moved. */
  readonly reasons: boolean
  readonly metadataProblems: readonly MetadataProblem[]
}

/** The most partitions in a request. The limit only keeps a mistyped count from exhausting the memory. */
const maxPartitions = 10_000_000

/**
 * Validates the structure of a parsed JSON request, and decodes the members' metadata. Invalid claims, such as one on a
 * partition that does not exist, pass this check: the planner lists them in `rejectedClaims`.
 *
 * @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST, naming the field.
 */
export function readRequest(value: unknown): DryRunRequest {
  if (!isObject(value)) throw invalid('request', 'a JSON object', value)
  const { strategy, topics, members, coPartitioned, reasons = false } = value
  if (!strategies.includes(strategy as ToolStrategy))
    throw invalid('strategy', `one of ${strategies.join(', ')}`, strategy)
  if (typeof reasons !== 'boolean') throw invalid('reasons', 'true or false', reasons)
  checkTopics(topics)
  checkTopicLists(coPartitioned, 'coPartitioned')
  if (!Array.isArray(members)) throw invalid('members', 'a list of members', members)
  const names = new NameTable()
  const ids = new Set<string>()
  const metadataProblems: MetadataProblem[] = []
  const read = members.map((member: unknown, i): PlanMember => {
    const field = `members[${i}]`
    checkMember(member, field)
    const { memberId, instanceId, rackId, metadata } = member
    if (ids.has(memberId)) throw invalid(`${field}.memberId`, 'an id that no other member has', memberId)
    ids.add(memberId)
    if (isNone(metadata)) return member
    const bytes = decodeBase64(metadata)
    if (!bytes) throw invalid(`${field}.metadata`, 'the base64 of subscription bytes', metadata)
    const subscription = decodeSubscription(bytes, names)
    const { problem, ...claims } = claimsOf(subscription, strategy as ToolStrategy, names)
    if (problem) metadataProblems.push({ memberId, message: describeProblem(problem) })
    return { memberId, topics: subscription.topics, ...claims, instanceId, rackId: subscription.rackId || rackId }
  })
  return {
    request: { strategy: strategy as ToolStrategy, topics, members: read, coPartitioned },
    reasons,
    metadataProblems,
  }
}

function checkTopics(topics: unknown): asserts topics is Record<string, TopicSpec> {
  if (!isObject(topics)) throw invalid('topics', 'an object of topics', topics)
  let partitions = 0
  for (const name of Object.keys(topics)) {
    const spec = topics[name]
    const field = fieldOf('topics', name)
    if (Array.isArray(spec)) checkRacks(spec, field)
    else if (!isCount(spec))
      throw invalid(field, 'a partition count, or a list of replica racks for each partition', spec)
    partitions += typeof spec === 'number' ? spec : (spec as unknown[]).length
    if (partitions > maxPartitions) throw invalid(field, `at most ${maxPartitions} partitions in all`, spec)
  }
}

const isCount = (value: unknown): value is number => Number.isInteger(value) && (value as number) >= 0

function checkRacks(partitions: readonly unknown[], field: string): void {
  partitions.forEach((racks, p) => {
    if (!Array.isArray(racks)) throw invalid(`${field}[${p}]`, 'a list of replica racks', racks)
    racks.forEach((rack, i) => {
      if (rack !== null && typeof rack !== 'string') throw invalid(`${field}[${p}][${i}]`, 'a rack or null', rack)
    })
  })
}

const isNone = (value: unknown): boolean => value === undefined || value === null

function checkMember(member: unknown, field: string): asserts member is PlanMember & { readonly metadata?: unknown } {
  if (!isObject(member)) throw invalid(field, 'a member', member)
  const { memberId, topics, owned, released, generation, metadata } = member
  if (typeof memberId !== 'string') throw invalid(`${field}.memberId`, 'a member id', memberId)
  for (const name of ['instanceId', 'rackId', 'version']) {
    const value = member[name]
    if (!isNone(value) && typeof value !== 'string') throw invalid(`${field}.${name}`, 'a string or null', value)
  }
  if (!isNone(metadata)) {
    const [other] = Object.entries({ topics, owned, released, generation }).filter(([, value]) => !isNone(value))
    if (other) throw invalid(`${field}.${other[0]}`, 'no value, because metadata is given', other[1])
    return
  }
  readNames(topics, `${field}.topics`, 'a list of topic names (or give metadata)')
  for (const name of ['owned', 'released', 'incoming', 'warming']) checkClaims(member[name], `${field}.${name}`)
  for (const name of ['waiting', 'leaving', 'warmsUp'])
    if (!isNone(member[name]) && typeof member[name] !== 'boolean')
      throw invalid(`${field}.${name}`, 'true or false', member[name])
  checkTopicLists(member.coPartitioned, `${field}.coPartitioned`)
  if (!isNone(generation) && !Number.isSafeInteger(generation)) {
    throw invalid(`${field}.generation`, 'an integer or null', generation)
  }
}

function checkTopicLists(lists: unknown, field: string): asserts lists is string[][] | undefined {
  if (isNone(lists)) return
  if (!Array.isArray(lists)) throw invalid(field, 'lists of topic names', lists)
  const named = lists.flatMap((list, i) => readNames(list, `${field}[${i}]`, 'a list of topic names'))
  const twice = named.find((topic, i) => named.indexOf(topic) < i)
  if (twice !== undefined) throw invalid(field, 'each topic at most once', twice)
}

/** Checks only the shape of a member's claims. The planner reports invalid partition ids itself, in `rejectedClaims`. */
function checkClaims(claims: unknown, field: string): void {
  if (isNone(claims)) return
  if (isObject(claims)) {
    const wrong = Object.keys(claims).find(topic => !Array.isArray(claims[topic]))
    if (wrong !== undefined) throw invalid(fieldOf(field, wrong), 'a list of partition ids', claims[wrong])
    return
  }
  if (!Array.isArray(claims)) throw invalid(field, 'an object of topics', claims)
  claims.forEach((item, i) => {
    const place = `${field}[${i}]`
    if (!isObject(item)) throw invalid(place, 'a topic and its partitions', item)
    if (typeof item.topic !== 'string') throw invalid(`${place}.topic`, 'a topic name', item.topic)
    if (!Array.isArray(item.partitions))
      throw invalid(`${place}.partitions`, 'a list of partition ids', item.partitions)
  })
}

/** Decodes base64 or base64url; returns null for invalid text. Avoids Buffer, so that it also runs in browsers. */
function decodeBase64(text: unknown): Uint8Array | null {
  if (typeof text !== 'string' || /\s/.test(text)) return null
  try {
    return Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), byte => byte.charCodeAt(0))
  } catch {
    return null
  }
}
