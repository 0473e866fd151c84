/** Groups of 20,000 partitions, planned with a weight for each partition and without weights. */
import { plan } from '../../src/planner'
import { requestOf, type Shape } from '../../src/planner/testing/shapes'
import type { PlanRequest, Weights } from '../../src/planner/types'
import { createRandom } from '../../test/simulation/runtime/random'
import { percentile } from '../../test/support/figures'
import { say } from '../../test/support/wait'
import { figure, table, whole } from '../live/page'

const shapes: readonly Shape[] = [
  { topics: 100, perTopic: 200, members: 100 },
  { topics: 1, perTopic: 20_000, members: 3 },
  { topics: 1, perTopic: 20_000, members: 500 },
  { topics: 10, perTopic: 2000, members: 4000 },
  { topics: 100, perTopic: 200, members: 500, isNested: true },
]

/** Each event turns a group whose members are balanced by count, and one of which is new, into a request. */
const events: Record<string, (group: PlanRequest) => PlanRequest> = {
  'weights are new, one joins': group => group,
  'one joins': group => ({
    ...group,
    members: [...settled({ ...group, members: group.members.slice(0, -1) }), group.members.at(-1)!],
  }),
  'one leaves': group => ({ ...group, members: settled(group).slice(1) }),
  'all are new': group => ({ ...group, members: group.members.map(({ owned, ...member }) => member) }),
}

function settled(group: PlanRequest) {
  const result = plan(group)
  return group.members.map(member => ({ ...member, owned: result.assignment(member.memberId) }))
}

/** Most partitions are light, and a few are up to a hundred times as busy. */
function weightsOf({ topics }: PlanRequest): Weights {
  const { next } = createRandom(1)
  const draw = () => Math.min(100, Math.round(10 / (1 - next()) ** 0.7) / 10)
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
  const { moved, withheld, load } = plan(request).report
  return { ms: percentile(times.slice(plans), 0.5)!, moves: moved + withheld, load }
}

export function weightedTable(plans: number): string {
  const rows = shapes.flatMap(shape => {
    const name = `${shape.topics} × ${whole(shape.perTopic)}, ${whole(shape.members)} members${shape.isNested ? ', nested topics' : ''}`
    say(name)
    const group = requestOf(shape)
    return Object.entries(events).map(([event, requestFor]) => {
      const plain = measure(requestFor(group), plans)
      const { ms, moves, load } = measure(requestFor({ ...group, weights: weightsOf(group) }), plans)
      const times = [ms, plain.ms, ms / plain.ms].map(figure)
      return [name, event, ...times, whole(moves), whole(plain.moves), (load!.heaviest / load!.mean).toFixed(2)]
    })
  })
  return table(['group', 'event', 'CPU, ms', 'without', '×', 'moves', 'without', 'heaviest / mean'], rows)
}
