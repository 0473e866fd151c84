/**
 * A model of kafkajs' default assigner, which is tested against that function. It is not Kafka's `roundrobin`: it deals
 * out only the leader's topics, in the order of the leader's subscription, and ignores what the others subscribe to.
 */

import { planBy } from '../planner'
import { nobody } from '../planner/input/claims'
import { finderOf, type NumberedGroup } from '../planner/input/numbered-group'
import { namesOf } from '../planner/partition-lists'
import type { Plan, PlanRequest } from '../planner/types'
import { runAtOnce } from '../planner/work'

/** The first member of the request is the leader. */
export interface KafkaJSRequest extends Omit<PlanRequest, 'strategy'> {
  /** By topic, the partition ids as Metadata responses list them. By default ascending, as in a cluster with KRaft. */
  readonly partitionOrder?: Readonly<Record<string, readonly number[]>> | undefined
}

export const kafkajsReason = 'kafkajs deals all partitions out anew, whoever owned them'
export const unreadReason =
  'kafkajs deals out only the leader’s topics, and also to members that do not subscribe to them'

/** The plan has what the members read. A partition that nobody reads is in no assignment, and is no move. */
export function planAsKafkaJS(request: KafkaJSRequest): Plan {
  let [unread, dropped] = [0, 0]
  const plan = runAtOnce(
    planBy({ ...request, strategy: 'kafkajs' }, function* (group, claims) {
      const owners = deal(group, request)
      yield
      unread = owners.filter(owner => owner === nobody).length
      dropped = owners.filter((owner, p) => owner === nobody && claims.owner[p] !== nobody).length
      return owners
    }),
  )
  const ownersBy = (listsOf: Plan['assignment']) =>
    new Map(plan.memberIds.flatMap(id => namesOf(listsOf(id)).map(name => [name, id])))
  const moved = plan.report.moved - unread
  const transferred = plan.report.transferred - dropped
  return {
    report: { ...plan.report, moved, transferred, unclaimed: moved - transferred },
    memberIds: plan.memberIds,
    assignment: id => plan.assignment(id),
    revoked: id => plan.revoked(id),
    withheld: () => [],
    incoming: () => [],
    reasons() {
      const had = new Map(
        request.members.flatMap(({ memberId, owned = [], released = [] }) =>
          [...namesOf(owned), ...namesOf(released)].map(name => [name, memberId]),
        ),
      )
      const [has, revoked] = [ownersBy(this.assignment), ownersBy(this.revoked)]
      return [...new Set([...has.keys(), ...revoked.keys()])].flatMap(name => {
        const [from, to] = [had.get(name), has.get(name)]
        const move = `${name}: ${from === undefined ? '' : `${from} `}→ ${to ?? 'nobody'}`
        return from === to ? [] : `${move}, ${to === undefined ? unreadReason : kafkajsReason}`
      })
    },
  }
}

function deal({ members, topics, start, classes }: NumberedGroup, request: KafkaJSRequest): Int32Array {
  const subscriptions: Set<number>[] = []
  for (const each of classes) {
    const subscribed = new Set(each.topics)
    for (const m of each.members) subscriptions[m] = subscribed
  }
  const orders = new Map(Object.entries(request.partitionOrder ?? {}))
  const owners = new Int32Array(start.at(-1)!).fill(nobody)
  let turn = 0
  for (const t of [...new Set(request.members[0]?.topics)].map(finderOf(topics))) {
    if (t < 0) continue
    const ids = [...Array(start[t + 1]! - start[t]!).keys()]
    // Partitions that a prediction adds come last.
    for (const id of new Set([...(orders.get(topics[t]!) ?? []).filter(id => id in ids), ...ids])) {
      const m = turn++ % members.length
      if (subscriptions[m]!.has(t)) owners[start[t]! + id] = m
    }
  }
  return owners
}
