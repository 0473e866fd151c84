/** Groups of 20,000 partitions, planned with a weight for each partition and without weights. */
import { plan } from '../../src/planner'
import { requestOf, type Shape } from '../../src/planner/testing/shapes'
import type { Plan, PlanRequest, Weights } from '../../src/planner/types'
import { createRandom } from '../../test/simulation/runtime/random'
import { percentile } from '../../test/support/figures'
import { say } from '../../test/support/wait'
import { figure, table, whole } from '../live/page'

/** With `hasGiants`, one partition in 44 weighs 1,000, and the others 1. */
const shapes: readonly (Shape & { hasGiants?: boolean })[] = [
  { topics: 100, perTopic: 200, members: 100 },
  { topics: 1, perTopic: 20_000, members: 3 },
  { topics: 1, perTopic: 20_000, members: 500 },
  { topics: 10, perTopic: 2000, members: 4000 },
  { topics: 100, perTopic: 200, members: 500, isNested: true },
  { topics: 100, perTopic: 200, members: 330, isNested: true, hasGiants: true },
  { topics: 100, perTopic: 200, members: 2000, isNested: true, hasGiants: true },
]

/** Each event turns a group whose members are balanced by count, and one of which is new, into a request. */
const events: Record<string, (group: PlanRequest) => PlanRequest> = {
  'weights are new, one joins': group => group,
  'one joins': group => ({
    ...group,
    members: [...settled({ ...group, members: group.members.slice(0, -1) }), group.members.at(-1)!],
  }),
  'one leaves': group => ({ ...group, members: settled(group).slice(1) }),
  'a tenth join': group => joinedBy(group, m => m % 11 === 0),
  'half are new': group => joinedBy(group, m => m % 2 === 0),
  'all are new': group => ({ ...group, members: group.members.map(({ owned, ...member }) => member) }),
}

function joinedBy(group: PlanRequest, isNew: (m: number) => boolean): PlanRequest {
  const joining = group.members.filter((_, m) => isNew(m)).map(({ owned, ...member }) => member)
  return {
    ...group,
    members: [...settled({ ...group, members: group.members.filter((_, m) => !isNew(m)) }), ...joining],
  }
}

const ownersIn = ({ members }: PlanRequest, result: Plan) =>
  members.map(member => ({ ...member, owned: result.assignment(member.memberId) }))
const settled = (group: PlanRequest) => ownersIn(group, plan(group))

/** Most partitions are light, and a few are up to a hundred times as busy. */
function weightsOf({ topics }: PlanRequest, hasGiants = false): Weights {
  const { next } = createRandom(1)
  const usual = () => Math.min(100, Math.round(10 / (1 - next()) ** 0.7) / 10)
  const draw = hasGiants ? () => (next() < 450 / 20_000 ? 1000 : 1) : usual
  const ofTopic = (length: unknown) => ({ ...Array.from({ length: Number(length) }, draw) })
  return Object.fromEntries(Object.entries(topics).map(([topic, count]) => [topic, ofTopic(count)]))
}

/** The median CPU time of a plan, after as many plans have warmed up the JIT compiler. */
function measure(group: PlanRequest, plans: number) {
  const request = { ...group, strategy: 'cooperative-sticky' } as const
  const times = Array.from({ length: 2 * plans }, () => {
    const before = process.cpuUsage()
    plan(request)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1000
  })
  let result = plan(request)
  const { moved, withheld, load } = result.report
  let rounds = 1
  for (; result.report.withheld > 0 && rounds < 20; rounds++)
    result = plan({ ...request, members: ownersIn(request, result) })
  return { ms: percentile(times.slice(plans), 0.5)!, moves: moved + withheld, rounds, load }
}

export function weightedTable(plans: number): string {
  const rows = shapes.flatMap(shape => {
    const name = `${shape.topics} × ${whole(shape.perTopic)}, ${whole(shape.members)} members${shape.isNested ? ', nested topics' : ''}${shape.hasGiants ? ', 450 heavy' : ''}`
    say(name)
    const group = requestOf(shape)
    return Object.entries(events).map(([event, requestFor]) => {
      const plain = measure(requestFor(group), plans)
      const { ms, moves, rounds, load } = measure(
        requestFor({ ...group, weights: weightsOf(group, shape.hasGiants) }),
        plans,
      )
      const times = [ms, plain.ms, ms / plain.ms].map(figure)
      return [
        name,
        event,
        ...times,
        whole(moves),
        whole(plain.moves),
        whole(rounds),
        (load!.heaviest / load!.mean).toFixed(2),
      ]
    })
  })
  return table(['group', 'event', 'CPU, ms', 'without', '×', 'moves', 'without', 'rounds', 'heaviest / mean'], rows)
}
