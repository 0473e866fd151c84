/** A set of partition ids, as inclusive ranges in ascending order. */
export type Ranges = readonly (readonly [first: number, last: number])[]

/** How many ranges of one topic a commit lists, or are read from one. */
export const maxRanges = 32

export const includes = (ranges: Ranges, id: number): boolean =>
  ranges.some(([first, last]) => first <= id && id <= last)

/** The given ranges may overlap and come in any order. */
export function union(ranges: Ranges, more: Ranges = []): Ranges {
  const merged: [number, number][] = []
  for (const [first, last] of [...ranges, ...more].sort(([a], [b]) => a - b)) {
    const previous = merged.at(-1)
    if (previous && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last)
    else if (first <= last) merged.push([first, last])
  }
  return merged
}

/** Formats ranges as `0-3,7`. */
export const formatRanges = (ranges: Ranges): string =>
  ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(',')
