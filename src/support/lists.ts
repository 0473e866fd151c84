// Helpers for lists of any length. Spreading a list into `Math.max()` overflows the stack at about 125,000 entries.

/** The highest of the values, and at least `floor`. */
export function maxOf(values: Iterable<number>, floor = Number.NEGATIVE_INFINITY): number {
  let max = floor
  for (const value of values) max = Math.max(max, value)
  return max
}

/** The lowest of the values, and at most `ceiling`. */
export function minOf(values: Iterable<number>, ceiling = Number.POSITIVE_INFINITY): number {
  let min = ceiling
  for (const value of values) min = Math.min(min, value)
  return min
}

export function sumOf(values: ArrayLike<number>): number {
  let sum = 0
  for (let i = 0; i < values.length; i++) sum += values[i]!
  return sum
}

/** The first name that occurs for a second time, if any. */
export function firstDuplicate(names: readonly string[]): string | undefined {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) return name
    seen.add(name)
  }
  return undefined
}

/** Groups items by key, like `Map.groupBy`, which Node 20 does not have. */
export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group) group.push(item)
    else groups.set(key, [item])
  }
  return groups
}

/** Removes an item from a short list. */
export function remove<Item>(items: Item[], item: Item): void {
  if (items.at(-1) === item) items.pop()
  else if (items.includes(item)) items.splice(items.indexOf(item), 1)
}
