import { type Action, apply, type Scenario, type Start, startOf } from '../../src/tools/scenario/scenario'

/**
 * Returns the scenario with its initial topics and consumers changed by `actions`. Actions of later steps that become impossible
 * are dropped, such as the crash of a consumer that was removed. A step without any remaining action is dropped too.
 */
export function editStart({ start: before, steps }: Scenario, actions: readonly Action[]): Scenario {
  const start = withoutStrayClaims(actions.reduce(applyToStart, before))
  let group = startOf(start)
  const possible = steps.map(step =>
    step.filter(action => {
      try {
        group = apply(group, action)
        return true
      } catch {
        return false
      }
    }),
  )
  return { start, steps: possible.filter(({ length }) => length > 0) }
}

/** Applies one action to the initial topics and consumers. Adding an existing name replaces it: that is how the forms edit. */
function applyToStart(start: Start, action: Action): Start {
  if (action.do === 'topic') return { ...start, topics: upsert(start.topics, action.topic, 'topic') }
  if (action.do === 'join') return { ...start, consumers: upsert(start.consumers, action.consumer, 'id') }
  return { ...start, ...apply(startOf(start), action) }
}

function upsert<T>(list: readonly T[], item: T, key: keyof T): T[] {
  const index = list.findIndex(other => other[key] === item[key])
  return index < 0 ? [...list, item] : list.with(index, item)
}

/** Removes consumers and partitions that no longer exist from the initial assignment. */
function withoutStrayClaims({ topics, consumers, owned }: Start): Start {
  if (!owned) return { topics, consumers }
  const sizes = new Map(topics.map(({ topic, partitions }) => [topic, partitions]))
  const left = Object.entries(owned).flatMap(([id, byTopic]) => {
    if (!consumers.some(consumer => consumer.id === id)) return []
    const lists = Object.entries(byTopic).map(
      ([topic, list]) => [topic, list.filter(partition => partition < (sizes.get(topic) ?? 0))] as const,
    )
    return [[id, Object.fromEntries(lists.filter(([, list]) => list.length > 0))] as const]
  })
  return { topics, consumers, owned: Object.fromEntries(left) }
}

/** Generates `count` unused consumer names by continuing the numbering of the last name in `taken`: c3 is followed by c4, c5, … */
export function nextNames(taken: readonly string[], count: number): string[] {
  const stem = taken.at(-1)?.replace(/\d+$/, '') ?? 'c'
  const numbers = taken.filter(name => name.startsWith(stem)).map(name => Number(name.slice(stem.length)) || 0)
  return Array.from({ length: count }, (_, i) => `${stem}${Math.max(0, ...numbers) + 1 + i}`)
}
